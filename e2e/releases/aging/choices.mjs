// The choices that a runbook makes within one step, such as whether to kill a server, and which peer gets a command.
// Each choice has a name, so that a stored step keeps its meaning when a runbook gains a choice or reorders two.
import assert from 'node:assert/strict';

/** @typedef {Record<string, boolean | string | string[]>} Answers the outcome of each choice, by its name */
/** @typedef {DrawnChoices | StoredChoices} Choices */

/** Draws each choice, and records it. */
export class DrawnChoices {
  /** @type {Answers} */
  answers = {};
  #dice;

  /** @param {import('./dice.mjs').Dice} dice */
  constructor(dice) {
    this.#dice = dice;
  }

  /** @param {string} name */
  whether(name, probability = 0.5) {
    return this.#record(name, this.#dice.chance(probability));
  }

  /** @param {string} name @param {string[]} candidates */
  oneOf(name, candidates) {
    return this.#record(name, this.#dice.pick(candidates));
  }

  /** @param {string} name @param {string[]} candidates @param {number} count */
  severalOf(name, candidates, count) {
    const picked = this.#record(name, this.#dice.pickSeveral(candidates, count));
    // The runbook gets a copy, because a later step may change a replica set in place.
    return [...picked];
  }

  /** @template {Answers[string]} T @param {string} name @param {T} answer */
  #record(name, answer) {
    assert.ok(!(name in this.answers), `the step has two choices named "${name}"`);
    this.answers[name] = answer;
    return answer;
  }
}

/** Repeats the choices of a stored step. It draws nothing, and fails if an answer does not fit. */
export class StoredChoices {
  /** @type {Set<string>} */
  #asked = new Set();

  /** @param {Answers} answers */
  constructor(answers) {
    this.answers = answers;
  }

  /**
   * A question without a stored answer gets a no. So a new variant of a runbook leaves the stored steps as they are,
   * provided that a yes selects it.
   *
   * @param {string} name
   */
  whether(name) {
    const answer = this.#ask(name) ?? false;
    assert.ok(typeof answer === 'boolean', `the choice "${name}" must be true or false`);
    return answer;
  }

  /** @param {string} name @param {string[]} candidates */
  oneOf(name, candidates) {
    const answer = this.#ask(name);
    const fits = typeof answer === 'string' && candidates.includes(answer);
    assert.ok(fits, `the choice "${name}" must be one of ${candidates.join(', ')}`);
    return answer;
  }

  /** @param {string} name @param {string[]} candidates @param {number} count */
  severalOf(name, candidates, count) {
    const answer = this.#ask(name);
    const problem = `the choice "${name}" must be ${count} of ${candidates.join(', ')}`;
    assert.ok(Array.isArray(answer) && answer.length === count, problem);
    assert.ok(candidates.filter((candidate) => answer.includes(candidate)).length === count, problem);
    return [...answer];
  }

  /** Fails if the runbook has ignored an answer, because the step then differs from the stored one. */
  assertAllAsked() {
    const ignored = Object.keys(this.answers).filter((name) => !this.#asked.has(name));
    assert.ok(ignored.length === 0, `the step has made no choice named "${ignored.join('", "')}"`);
  }

  /** @param {string} name */
  #ask(name) {
    this.#asked.add(name);
    return this.answers[name];
  }
}
