import { invariant, SynodError, type Clock, type NodeId, type Random } from '@synod/kernel';
import type { ReplicaNode } from '../node/replica-node.js';
import type { Position } from '../options.js';
import type { StateMachine } from '../ports/state-machine.js';

type Replica = ReplicaNode<string, number>;

interface Turn {
  readonly place: number;
  readonly order: number;
}

/** Lets a simulated program start with saved words, and add its own data to the snapshots of the word list. */
interface Extras {
  /** How many words the state has at its start. */
  readonly words: number;
  /** Returns the program's own part of a snapshot, as one line of text. */
  save(): string;
  load(saved: string): void;
}

type Done = (isAnswered: boolean, error?: SynodError) => void;

/**
 * The application of a simulated run. Each command is a unique string, called a *word*, and the state is the list of
 * applied words. This class also makes the clients' calls, and checks the guarantees: one order and one position
 * everywhere, each command at most once, definite failures without effect, and current reads.
 */
export class History {
  /** All words that any server has applied, in the order of the log. */
  readonly words: string[] = [];
  readonly answers: Record<string, number> = {};
  readonly #fail: (problem: string) => void;
  readonly #positions: Position[] = [];
  readonly #applied = new Set<string>();
  readonly #refused = new Set<string>();
  readonly #states = new Map<NodeId, { words: string[] }>();
  /**
   * For each `ReplicaNode`, its last answered command without an id: the place in `words`, counted from 1, and the
   * order of submission. Commands with a `sufficientVersion` are tracked apart, in `#lastSufficient`.
   */
  readonly #last = new WeakMap<Replica, Turn>();
  readonly #lastSufficient = new WeakMap<Replica, Turn>();
  /** The size of each word that is submitted with padding. */
  readonly #sizes = new Map<string, number>();
  #submitted = 0;

  /** `fail` reports a violated guarantee, which ends the simulation. */
  constructor(fail: (problem: string) => void) {
    this.#fail = fail;
  }

  /** The words that a node holds. */
  stateOf(node: NodeId): readonly string[] {
    return this.#states.get(node)!.words;
  }

  count(answer: string): void {
    this.answers[answer] = (this.answers[answer] ?? 0) + 1;
  }

  /** Makes a word a large command. It is submitted with trailing spaces, which the program must remove. */
  pad(word: string, bytes: number): void {
    this.#sizes.set(word, bytes);
  }

  /** The state machine of a new process. Its restores, and half of its snapshots, take time. */
  machine(node: NodeId, clock: Clock, random: Random, extras?: Extras): StateMachine<string> {
    const state = { words: this.words.slice(0, extras?.words ?? 0) };
    this.#states.set(node, state);
    const later = (task: () => void): void => void clock.at(clock.now() + random() * 30, task);
    return {
      apply: (word, position) => this.#apply(state.words, word, position),
      snapshot() {
        const bytes = Buffer.from(state.words.join(' ') + (extras ? `\n${extras.save()}` : ''));
        const pieces = [bytes.subarray(0, 9), bytes.subarray(9)];
        if (random() < 0.5) return pieces;
        // A thenable on the simulated clock, because a promise would settle only after the run.
        const iterator = pieces.values();
        const next = (): unknown => ({
          then: (resolve: (step: unknown) => void) => later(() => resolve(iterator.next())),
        });
        return { [Symbol.asyncIterator]: () => ({ next }) as AsyncIterator<Uint8Array> };
      },
      restore: (chunks, done) => {
        state.words = [];
        later(() => {
          const [words, saved] = Buffer.concat([...chunks])
            .toString()
            .split('\n');
          state.words = words === '' ? [] : words!.split(' ');
          extras?.load(saved!);
          invariant(
            state.words.every((word, i) => word === this.words[i]),
            `${node} restores a state that the log has had`,
          );
          this.count('restored');
          done();
        });
      },
    };
  }

  /**
   * Submits a word, and checks the answer. `done` receives whether the command got its result, and any error.
   */
  submit(
    replica: Replica,
    word: string,
    id: string | undefined,
    done: Done = () => {},
    sufficientVersion?: number,
  ): void {
    const order = ++this.#submitted;
    const resolve = (place: number): void => {
      invariant(this.words[place - 1] === word, `${word} is answered with its own result`);
      // A command for an older version may overtake those that wait for the new one, so each kind has its own order.
      const lasts = sufficientVersion === undefined ? this.#last : this.#lastSufficient;
      const last = lasts.get(replica) ?? { place: 0, order: 0 };
      invariant(id !== undefined || place > last.place === order > last.order, `${word} is applied in its turn`);
      if (id === undefined) lasts.set(replica, { place, order });
      this.count('applied');
      done(true);
    };
    const reject = (error: unknown): void => {
      // The simulated `apply` throws for some words after adding them. Such an error carries the word's position.
      if (error instanceof Error && 'place' in error) return resolve(error.place as number);
      if (!(error instanceof SynodError) || error.code === 'config') throw error;
      if (error.definite && id === undefined) this.#refused.add(word);
      invariant(!(this.#refused.has(word) && this.#applied.has(word)), `${word} was refused, and is not applied`);
      invariant(!error.wasApplied || this.#applied.has(word), `${word} was applied, as is said`);
      this.count(error.definite ? 'refused' : 'unknown');
      done(false, error);
    };
    const command = word.padEnd(this.#sizes.get(word) ?? 0);
    orReject(reject, () => replica.submit(command, { id, sufficientVersion }, { resolve, reject }));
  }

  /** Calls `sync`, and checks that the node then has every word that any server had applied before the call. */
  sync(
    node: NodeId,
    replica: Replica,
    done: () => void = () => {},
    fail: (error: SynodError) => void = () => {},
  ): void {
    const before = this.words.length;
    const resolve = (): void => {
      invariant(this.stateOf(node).length >= before, `a read at ${node} includes all that was applied before it`);
      this.count('synced');
      done();
    };
    const reject = (error: unknown): void => {
      if (!(error instanceof SynodError)) throw error;
      fail(error);
    };
    orReject(reject, () => replica.sync({}, { resolve, reject }));
  }

  #apply(words: string[], word: string, position: Position): number {
    const at = words.push(word) - 1;
    const problem = at < this.words.length ? this.#differs(at, word, position) : this.#record(word, position);
    // Report through `#fail`. A throw would not end the run, because the replica takes it as the command's outcome.
    if (problem) this.#fail(problem);
    return words.length;
  }

  #differs(at: number, word: string, { index, height, time, origin, last }: Position): string | undefined {
    const first = this.#positions[at]!;
    if (word !== this.words[at]) return `${word} and ${this.words[at]} are applied at one place`;
    const isSame = index === first.index && height === first.height && time === first.time;
    return isSame && origin === first.origin && last === first.last ? undefined : `${word} has two positions`;
  }

  #record(word: string, position: Position): string | undefined {
    const before = this.#positions.at(-1);
    if (this.#applied.has(word)) return `${word} is applied twice`;
    if (this.#refused.has(word)) return `${word} is applied although it was refused`;
    if (before && (position.index <= before.index || position.time < before.time)) return `${word} goes back`;
    if (before && before.last !== position.height > before.height) return `${word} follows a wrong \`last\``;
    this.words.push(word);
    this.#positions.push(position);
    this.#applied.add(word);
    return undefined;
  }
}

/** Runs `call`, and passes a throw to `reject`. A node throws synchronously when it refuses a call at once. */
export function orReject(reject: (error: unknown) => void, call: () => void): void {
  try {
    call();
  } catch (error) {
    reject(error);
  }
}
