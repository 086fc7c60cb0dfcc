// An operator takes one cluster of real servers through many runbooks, while one client writes.
// A seed or a stored case fixes the cluster's start and the steps, but not the races between the servers.
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { buildRelease } from '../build.mjs';
import { newestRelease } from '../releases.mjs';
import { Checks } from './checks.mjs';
import { DrawnChoices, StoredChoices } from './choices.mjs';
import { Cluster } from './cluster.mjs';
import { Dice } from './dice.mjs';
import { bootstrap } from './runbooks.mjs';
import { candidatesFor, kinds } from './steps.mjs';

/** @typedef {import('./cluster.mjs').System} System */
/** @typedef {import('./cluster.mjs').Traits & { beginsOnRelease: boolean }} Start */
/** @typedef {{ number: number, name: string, id: string }} SeededStep `number` names the stream of the step's choices */
/** @typedef {{ name: string, id: string, choices: import('./choices.mjs').Answers }} StoredStep */
/** @typedef {{ title: string, start: Start, steps: StoredStep[] }} StoredCase */
/** @typedef {(name: string, id: string, choices: import('./choices.mjs').Choices) => Promise<void>} Take takes one step */
/** @typedef {(cluster: Cluster, take: Take) => Promise<void>} Course takes all steps of a run */

const stepsPerSeed = 14;

/** How many steps a sleeper misses at least. */
const shortestSleep = 2;

/** A bound for one seed, with room for building the last release. */
export const longestSeedMs = 20 * 60_000;

/**
 * Runs one seed. What a seed draws changes whenever a kind of step, a weight or a choice does.
 *
 * @param {System} system
 * @param {number} seed
 * @param {string} [script] steps as a failure prints them, to take in place of the seed's
 */
export async function age(system, seed, script) {
  const start = drawStart(system, seed);
  const given = script?.match(/\S+/g)?.map(parseStep);
  if (given) start.beginsOnRelease = given[0]?.name === 'upgrade';
  /** @type {SeededStep[]} */
  const begun = [];

  /** @type {Course} */
  async function takeSteps(cluster, take) {
    for (const step of given ?? drawSteps(cluster, seed, start.beginsOnRelease)) {
      begun.push(step);
      const dice = new Dice(seed, `step ${step.number}`);
      await take(step.name, step.id, new DrawnChoices(dice));
    }
  }

  function howToRepeat() {
    const variables = `SYSTEM=${system} SEED=${seed} STEPS='${begun.map(formatStep).join(' ')}'`;
    return `To repeat the steps, or only some of them:\n  ${variables} node tools/jest/run.mjs releases/aging`;
  }

  await run(start, takeSteps, howToRepeat);
}

/** Runs a stored case, for which nothing is drawn. @param {StoredCase} storedCase */
export async function replay({ title, start, steps }) {
  /** @type {Course} */
  async function takeSteps(_cluster, take) {
    for (const { name, id, choices: answers } of steps) {
      const choices = new StoredChoices(answers);
      await take(name, id, choices);
      choices.assertAllAsked();
    }
  }

  await run(start, takeSteps, () => `To repeat the steps:\n  node tools/jest/run.mjs releases/aging -t '${title}'`);
}

/**
 * Starts a cluster, and checks it after each step. A failure keeps the servers' directories, and lists the start and
 * the steps in the form of a stored case.
 *
 * @param {Start} start
 * @param {Course} takeSteps
 * @param {() => string} howToRepeat
 */
async function run(start, takeSteps, howToRepeat) {
  const { beginsOnRelease } = start;
  const release = beginsOnRelease ? buildRelease(newestRelease) : undefined;
  const cluster = new Cluster(mkdtempSync(join(tmpdir(), `synod-aging-${start.system}-`)), start);
  if (release) cluster.operator.installed = release;
  const checks = new Checks(cluster);
  /** @type {StoredStep[]} */
  const taken = [];

  /** @type {Take} */
  async function take(name, id, choices) {
    const kind = kindOf(name);
    taken.push({ name, id, choices: choices.answers });
    assert.ok(candidatesFor(kind, cluster).includes(id), `the manual does not allow ${name} for ${id} now`);
    await kind.runbook(cluster, id, choices);
    await checks.run();
  }

  try {
    await bootstrap(cluster);
    await cluster.writer.start();
    await checks.run();
    await takeSteps(cluster, take);
  } catch (error) {
    throw new Error(`${describeFailure(error, cluster, start, taken)} ${howToRepeat()}`, { cause: error });
  } finally {
    await cluster.operator.close();
    await cluster.writer.stop();
  }
  rmSync(cluster.folder, { recursive: true });
}

/** @param {System} system @param {number} seed @returns {Start} */
function drawStart(system, seed) {
  const dice = new Dice(seed, `${system} traits`);
  return { system, size: dice.pick([3, 5, 5]), usesTls: dice.chance(1 / 3), beginsOnRelease: dice.chance(1 / 3) };
}

/**
 * Draws each step when the one before has been taken, because the cluster's state decides which steps are allowed.
 *
 * @param {Cluster} cluster
 * @param {number} seed
 * @param {boolean} beginsOnRelease
 * @returns {Generator<SeededStep>}
 */
function* drawSteps(cluster, seed, beginsOnRelease) {
  const dice = new Dice(seed, `${cluster.system} steps`);
  if (beginsOnRelease) yield { number: 0, name: 'upgrade', id: 'S1' };
  /** @type {SeededStep[]} */
  const drawn = [];
  while (drawn.length < stepsPerSeed) {
    const step = drawStep(cluster, dice, drawn);
    drawn.push(step);
    yield step;
  }
  if (cluster.sleeper !== undefined) yield { number: stepsPerSeed + 1, name: 'wake', id: cluster.sleeper };
}

/** @param {Cluster} cluster @param {Dice} dice @param {SeededStep[]} earlier @returns {SeededStep} */
function drawStep(cluster, dice, earlier) {
  const mustSleepOn = earlier.slice(-shortestSleep).some(({ name }) => name === 'sleep');
  const choices = Object.entries(kinds).flatMap(([name, kind]) => {
    const ids = candidatesFor(kind, cluster).filter((id) => !(mustSleepOn && id === cluster.sleeper));
    return ids.length === 0 ? [] : Array.from({ length: kind.weight }, () => ({ name, ids }));
  });
  const { name, ids } = dice.pick(choices);
  // Half of the steps hit the server of the step before, because faults hide in repetition.
  const previous = ids.find((id) => id === earlier.at(-1)?.id);
  const id = previous !== undefined && dice.chance(0.5) ? previous : dice.pick(ids);
  return { number: earlier.length + 1, name, id };
}

/** @param {string} name */
function kindOf(name) {
  return kinds[name] ?? assert.fail(`there is no step "${name}"`);
}

/** @param {SeededStep} step */
function formatStep({ number, name, id }) {
  return `${number}:${name}:${id}`;
}

/** @param {string} text @returns {SeededStep} */
function parseStep(text) {
  const [, number, name, id] = /^(\d+):(\w+):(S\d)$/.exec(text) ?? [];
  assert.ok(number && name && id && name in kinds, `"${text}" is not a step such as 3:replace:S1`);
  return { number: Number(number), name, id };
}

/** @param {unknown} value */
function formatAsCode(value) {
  return inspect(value, { breakLength: Infinity, compact: true });
}

/** @param {unknown} error @param {Cluster} cluster @param {Start} start @param {StoredStep[]} taken */
function describeFailure(error, cluster, start, taken) {
  const steps = taken.map((step) => {
    const [page, heading] = kindOf(step.name).follows;
    return `  ${formatAsCode(step)}, // "${heading}" in ${join('docs/operating', page)}.md`;
  });
  const exits = cluster.operator.unexpectedExits();
  const lines = [
    `The cluster began as ${formatAsCode(start)}, and failed after:`,
    ...steps,
    String(error),
    // A command may have failed only because a server had exited.
    String(error).includes(exits) ? '' : exits,
    `The directories and logs are in ${cluster.folder}.`,
  ];
  return lines.filter((line) => line !== '').join('\n');
}
