import { isUint8Array } from 'node:util/types';
import { restoreFrom } from '../apply/restore-from.js';
import { messageOf } from '../encoding/message-of.js';
import type { FullPosition } from '../options.js';
import { iteratorOf } from '../snapshots/snapshot-writer.js';
import { contentsOf, type Observation } from './contents.js';
import { StateMachineError } from './state-machine-error.js';
import type { StateMachine } from './state-machine.js';

/** What an {@link Instance} needs of the options of `simulateStateMachine`. */
export interface Subject {
  readonly seed: number;
  readonly create: (id: string) => StateMachine<unknown>;
  readonly state: ((machine: StateMachine<unknown>) => unknown) | undefined;
}

export type Outcome = { readonly result: unknown } | { readonly thrown: unknown };

/** One instance of the user's state machine, with its own wall clock. */
export class Instance {
  /** The name of this instance in error messages, such as "S1 after a restart". */
  readonly name: string;
  readonly machine: StateMachine<unknown>;
  /** The index of the last command that this instance's state includes. */
  index = 0;
  /** A sentence for error messages about the last snapshot that this instance has restored, if any. */
  restored: string | undefined;
  readonly #seed: number;
  readonly #state: Subject['state'];
  readonly #clockAheadMs: number;

  constructor({ seed, create, state }: Subject, id: string, name: string, clockAheadMs: number) {
    this.name = name;
    this.#seed = seed;
    this.#state = state;
    this.#clockAheadMs = clockAheadMs;
    this.machine = withClockAhead(clockAheadMs, () => create(id));
  }

  apply(command: unknown, position: FullPosition): Outcome {
    this.index = position.index;
    try {
      return { result: withClockAhead(this.#clockAheadMs, () => this.machine.apply(command, position)) };
    } catch (thrown) {
      return { thrown };
    }
  }

  /** Copies an outcome, and the state if the user gave a way to read it. */
  observe(outcome?: Outcome): Observation {
    const state = this.#state && { state: this.#state(this.machine) };
    return { on: this.name, contents: contentsOf({ ...outcome, ...state }) };
  }

  /**
   * Like `observe`, but without the option `state` it copies a snapshot as the state, if the machine has `snapshot`.
   * Apply nothing until it resolves.
   */
  async observeAtRest(outcome?: Outcome): Promise<Observation> {
    if (this.#state || !this.machine.snapshot) return this.observe(outcome);
    return { on: this.name, contents: contentsOf({ ...outcome, snapshot: await this.snapshot() }) };
  }

  async snapshot(): Promise<Uint8Array> {
    try {
      return await readAll(iteratorOf(this.machine.snapshot!()));
    } catch (cause) {
      throw this.failure('snapshot', this.index, cause);
    }
  }

  async restore(index: number, chunks: readonly Uint8Array[]): Promise<void> {
    const copies = chunks.filter(({ length }) => length > 0).map((chunk) => Buffer.from(chunk));
    const restore = restoreFrom((data) => this.machine.restore!(data))!;
    const failure = await new Promise<{ error: unknown } | undefined>((resolve) => restore(copies, resolve));
    if (failure) throw this.failure('restore', index, failure.error);
    this.index = index;
  }

  /** Wraps an error that the user's `snapshot` or `restore` threw in a `StateMachineError`. */
  failure(name: 'snapshot' | 'restore', index: number, cause: unknown): StateMachineError {
    const line = `\`${name}\` failed on ${this.name}, for the state after command ${index}: ${messageOf(cause)}`;
    return new StateMachineError('snapshot', this.#seed, [line], { cause });
  }
}

type Step = IteratorResult<unknown>;

/** Reads a snapshot to its end, beginning with the step `first`. */
export async function readAll(
  source: ReturnType<typeof iteratorOf>,
  first: Step | Promise<Step> = source.next(),
): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  for (let step = checked(await first); !step.done; step = checked(await source.next())) {
    chunks.push(new Uint8Array(step.value)); // the source may reuse its buffer
  }
  return Buffer.concat(chunks);
}

/** Throws unless a step of a snapshot holds bytes or is its end. */
export function checked(step: Step): IteratorResult<Uint8Array> {
  if (step.done || isUint8Array(step.value)) return step as IteratorResult<Uint8Array>;
  throw new TypeError(`expected a Uint8Array, got ${typeof step.value}`);
}

/**
 * Runs a synchronous task with a `Date` that is `ms` ahead, or behind if `ms` is negative. Simulated servers often
 * apply a command within the same real millisecond, which would hide most uses of the clock.
 */
function withClockAhead<T>(ms: number, task: () => T): T {
  const real = Date;
  const now = () => real.now() + ms;
  globalThis.Date = new Proxy(real, {
    get: (target, key): unknown => (key === 'now' ? now : Reflect.get(target, key)),
    apply: () => new real(now()).toString(),
    construct: (target, args, newTarget) =>
      Reflect.construct(target, args.length > 0 ? args : [now()], newTarget) as Date,
  });
  try {
    return task();
  } finally {
    globalThis.Date = real;
  }
}
