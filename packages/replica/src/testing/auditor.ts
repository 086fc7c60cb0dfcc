import { inspect } from 'node:util';
import { SynodError } from '@synod/kernel';
import { messageOf } from '../encoding/message-of.js';
import type { FullPosition } from '../options.js';
import { isPromise } from '../snapshots/snapshot-writer.js';
import { differences, type Observation } from './contents.js';
import { Instance, type Subject } from './instance.js';
import { StateMachineError } from './state-machine-error.js';

/**
 * Describes a snapshot. `index` is that of its last command. `by` names the servers that began a snapshot at that
 * index, as in "S1 or S3", for error messages.
 */
export interface Taken {
  readonly by: string;
  readonly index: number;
}

interface Entry {
  readonly position: FullPosition;
  /** Returns a new copy of the command each time, because `apply` may change or keep its command. */
  readonly command: () => unknown;
  /**
   * The outcome and state on the first server to apply the command. `restored` describes that server's last restore.
   */
  readonly first: Observation;
  readonly restored: string | undefined;
}

/**
 * How far the clocks of S2 and S3 are off. The skew is 400 days plus an hour, a minute, a second and a millisecond, so
 * that an `apply` which reads only a part of the date is caught too.
 */
const skewMs = 400 * 86_400_000 + 3_661_001;
const clockAheadMs: Readonly<Record<string, number>> = { S1: 0, S2: skewMs, S3: -skewMs };
/**
 * The server id, and so the clock, of each instance that `#checkDeterminism` compares with S1 by default. There are
 * many, so that a rare nondeterminism is likely to show again.
 */
const replays = ['S2', 'S3', 'S2', 'S3', 'S2', 'S3', 'S2', 'S3'];

const advice = {
  apply:
    '`apply` must depend only on the state, the command and `position`. Use `position.time` instead of the clock, put ' +
    'random numbers in the command, and share no state between instances.',
  initial: 'Every instance must start with the same state. Create all state inside the `machine` function.',
  incomplete: '`snapshot` must write, and `restore` must read, everything that `apply` depends on.',
  merged: 'The same snapshot restores into a new instance. `restore` must replace the state, not merge into it.',
  live:
    'The snapshot restores if no command is applied while it is read. `apply` continues during an async snapshot, ' +
    'so that must copy the state before its first `await` or `yield`.',
  bytes: 'Snapshots were compared as bytes. If equal states may give different bytes, pass the option `state`.',
};

/**
 * Compares the instances of a state machine in one run. When two differ, it finds the cause by replaying the commands
 * on new instances.
 */
export class Auditor {
  readonly #subject: Subject;
  readonly #copier: (command: unknown) => () => unknown;
  readonly #log = new Map<number, Entry>();
  readonly #thrown: unknown[] = [];
  #initial: Observation | undefined;

  constructor(subject: Subject, copier: (command: unknown) => () => unknown) {
    this.#subject = subject;
    this.#copier = copier;
  }

  /** The number of commands that were applied. */
  get commands(): number {
    return this.#log.size;
  }

  /** The number of commands for which `apply` threw. */
  get thrown(): number {
    return this.#thrown.length;
  }

  create(id: string, name: string): Instance {
    return new Instance(this.#subject, id, name, clockAheadMs[id]!);
  }

  /** Records the state of a new instance. Call it before any command is applied. */
  async begin(): Promise<void> {
    this.#initial = await this.create('S1', 'the first instance').observeAtRest();
    await this.#fresh('S2');
  }

  /**
   * Applies a command. If the outcome or state differs from that of the first instance to apply the command, returns a
   * function that looks for the cause and rejects with a `StateMachineError`. The state is compared here only if the
   * option `state` is given.
   */
  apply(instance: Instance, command: unknown, position: FullPosition): (() => Promise<never>) | undefined {
    const entry = this.#log.get(position.index);
    const copy = entry?.command ?? this.#copier(command);
    const outcome = instance.apply(command, position);
    if ('result' in outcome && isPromise(outcome.result)) {
      outcome.result.then(undefined, () => {});
      throw new SynodError('config', 'apply: returned a promise, but it must be done when it returns');
    }
    if (!entry && 'thrown' in outcome) this.#thrown.push(outcome.thrown);
    const seen = instance.observe(outcome);
    if (!entry) this.#log.set(position.index, { position, command: copy, first: seen, restored: instance.restored });
    const found = entry && differences(entry.first, seen);
    if (!found) return undefined;
    const restored = instance.restored ?? entry.restored;
    return () => this.#explain(position.index, found, restored);
  }

  /** Restores a snapshot, and compares the result with a replay of the commands that it covers. */
  async restore(instance: Instance, taken: Taken, chunks: readonly Uint8Array[]): Promise<void> {
    const restored = `${instance.name} restored the snapshot that ${taken.by} took after command ${taken.index}`;
    await instance.restore(taken.index, chunks);
    instance.restored = restored;
    const original = await this.#replay(taken.index);
    const expected = { ...(await original.observeAtRest()), on: taken.by };
    const found = differences(expected, await instance.observeAtRest());
    if (!found) return;
    await this.#checkDeterminism();
    const restores = async (data: readonly Uint8Array[]) => {
      const fresh = await this.#fresh('S2');
      await fresh.restore(taken.index, data);
      return !differences(expected, await fresh.observeAtRest());
    };
    let cause = advice.incomplete;
    if (await restores(chunks)) cause = advice.merged;
    else if (await restores([await original.snapshot()])) cause = advice.live;
    throw this.#error('snapshot', [`${restored}.`, this.#differAfter(taken.index), found, cause]);
  }

  /** Compares the final state of each server with a replay. */
  async end(instances: readonly Instance[]): Promise<void> {
    if (this.thrown === this.commands) {
      const [cause] = this.#thrown;
      throw new SynodError('config', `apply: threw for every command, so nothing was checked: ${messageOf(cause)}`, {
        cause,
      });
    }
    for (const instance of instances) {
      const expected = await (await this.#replay(instance.index)).observeAtRest();
      const found = differences(expected, await instance.observeAtRest());
      if (found) await this.#explain(instance.index, found, instance.restored);
    }
    // Without the option `state`, states were not compared after each command, so later commands may have overwritten a
    // difference. Replay once more, and compare at every step.
    if (!this.#subject.state) await this.#checkDeterminism(Infinity, ['S2']);
  }

  #error(kind: StateMachineError['kind'], lines: readonly string[]): StateMachineError {
    const comparedBytes = lines.some((line) => line.includes('  snapshot: bytes'));
    const all = comparedBytes ? [...lines, advice.bytes] : lines;
    return new StateMachineError(kind, this.#subject.seed, all);
  }

  async #explain(index: number, found: string, restored: string | undefined): Promise<never> {
    const lines = [this.#differAfter(index), found];
    if (restored === undefined) {
      // If a new instance does not start with the initial state, the instances share state. Otherwise, without the
      // option `state`, only results were compared so far, so look for an earlier command after which the states
      // differ.
      const isShared = await this.#fresh('S2').then(
        () => false,
        () => true,
      );
      if (!isShared && !this.#subject.state) await this.#checkDeterminism(index - 1);
      throw this.#error('apply', [...lines, isShared ? advice.initial : advice.apply]);
    }
    await this.#checkDeterminism();
    const hint = `Replays without a snapshot agree. Before this, ${restored}.`;
    throw this.#error('snapshot', [...lines, hint, advice.incomplete]);
  }

  /** Replays the log on new instances, and rejects at the first command after which two of them differ. */
  async #checkDeterminism(upTo = Infinity, ids = replays): Promise<void> {
    const first = await this.#fresh('S1');
    const others: Instance[] = [];
    for (const id of ids) others.push(await this.#fresh(id));
    for (const { command, position } of this.#entries(upTo)) {
      const seen = (instance: Instance) => instance.observeAtRest(instance.apply(command(), position));
      const expected = await seen(first);
      for (const other of others) {
        const found = differences(expected, await seen(other));
        if (found) throw this.#error('apply', [this.#differAfter(position.index), found, advice.apply]);
      }
    }
  }

  async #replay(upTo: number): Promise<Instance> {
    const instance = await this.#fresh('S1');
    for (const { command, position } of this.#entries(upTo)) instance.apply(command(), position);
    return instance;
  }

  async #fresh(id: string): Promise<Instance> {
    const instance = this.create(id, `a new instance of ${id}`);
    const found = differences(this.#initial!, await instance.observeAtRest());
    if (found) throw this.#error('apply', ['Instances differ before their first command:', found, advice.initial]);
    return instance;
  }

  #entries(upTo: number): Entry[] {
    return [...this.#log.values()].filter(({ position }) => position.index <= upTo);
  }

  #differAfter(index: number): string {
    const command = inspect(this.#log.get(index)?.command(), { depth: 4, breakLength: Infinity, maxStringLength: 200 });
    return `After command ${index}, ${command}:`;
  }
}
