import { Entries, type Entry } from './entries.js';
import type { Call, Model, SearchLimits, Verdict } from './model.js';
import { compareInstants } from './operation.js';
import { PlacedSet } from './placed-set.js';

const defaultMaxSteps = 2_000_000;
/** How many steps pass between looks at the clock. */
const stepsPerLook = 1024;

/**
 * Decides whether some order of the calls, one that keeps every call that returned before another started in front of
 * it, is what the object would do: the search of Wing and Gong (*Testing and Verifying Concurrent Objects*, 1993)
 * with the memory of Lowe (*Testing for Linearizability*, 2017), which visits no pair of (operations placed, state)
 * twice. Exponential at worst, hence the limits; histories of independent objects are best decided one by one.
 */
export function search<State, Input, Result>(
  model: Model<State, Input, Result>,
  calls: readonly Call<Input, Result>[],
  limits: SearchLimits = {},
): Verdict {
  return new Search(model, calls).run(limits);
}

/** Calls of unknown outcome with the same input. They are interchangeable, so they are placed in order of their starts. */
interface Pool {
  readonly calls: { readonly start: number | bigint; bit?: bigint }[];
  used: number;
}

/** One run of `search`. */
export class Search<State, Input, Result> {
  /** Attempts to place a call so far. */
  steps = 0;
  /** No order that was tried got past this instant. */
  reached: number | bigint = 0;
  readonly #model: Model<State, Input, Result>;
  /** The calls that returned, in order of their starts. */
  readonly #calls: Call<Input, Result>[] = [];
  readonly #entries: Entries;
  readonly #placed = new PlacedSet();
  readonly #pools = new Map<Input, Pool>();
  /** For each pair of (returned calls placed, state): the sets of calls of unknown outcome that led there, as bits. */
  readonly #visited = new Map<string, bigint[]>();
  #bits = 0n;

  constructor(model: Model<State, Input, Result>, calls: readonly Call<Input, Result>[]) {
    this.#model = model;
    for (const call of calls.toSorted((a, b) => compareInstants(a.start, b.start))) {
      const { input, start, returned } = call;
      if (returned) {
        this.#calls.push(call);
        continue;
      }
      if (!this.#pools.has(input)) this.#pools.set(input, { calls: [], used: 0 });
      this.#pools.get(input)!.calls.push({ start });
    }
    this.#entries = new Entries(this.#calls);
  }

  run({ maxSteps = defaultMaxSteps, maxMs = Infinity }: SearchLimits): Verdict {
    const deadline = performance.now() + maxMs;
    const stack = [this.#moves(this.#model.init(), 0n)];
    // What never returned need not be placed.
    for (let turn = 0; this.#entries.returns > 0; turn++) {
      if (stack.length === 0) return 'violated';
      if (this.steps >= maxSteps || (turn % stepsPerLook === 0 && performance.now() > deadline)) return 'unknown';
      const move = stack.at(-1)!.next();
      if (move.done) stack.pop();
      else if (this.#visit(...move.value)) stack.push(this.#moves(...move.value));
    }
    return 'linearizable';
  }

  /** Places each call that may come next, yields the new state, and takes the call back when it is resumed. */
  *#moves(state: State, used: bigint): Generator<[state: State, used: bigint], void> {
    const { head } = this.#entries;
    let entry: Entry;
    for (const harmless of [true, false]) {
      for (entry = head.next; !entry.isReturn; entry = entry.next) {
        const { input, returned } = this.#calls[entry.operation]!;
        if ((this.#model.isHarmless?.(state, input) ?? false) !== harmless) continue;
        this.steps++;
        const next = this.#model.step(state, input, returned!.result);
        if (!next) continue;
        this.#placed.add(entry.operation);
        this.#entries.lift(entry);
        yield [next.state, used];
        this.#entries.unlift(entry);
        this.#placed.delete(entry.operation);
        // If any order works from here, so does one that begins with this call.
        if (harmless) return;
      }
    }
    const firstEnd = this.#calls[entry!.operation]!.returned!.end;
    if (firstEnd > this.reached) this.reached = firstEnd;
    for (const input of this.#model.candidates?.(state) ?? this.#pools.keys()) {
      const pool = this.#pools.get(input)!;
      const call = pool.calls[pool.used];
      if (!call || call.start > firstEnd) continue;
      this.steps++;
      const next = this.#model.step(state, input, undefined);
      if (!next) continue;
      pool.used++;
      yield [next.state, used | (call.bit ??= 1n << this.#bits++)];
      pool.used--;
    }
  }

  /** False if the search was here before, with at least the same calls of unknown outcome still to spare. */
  #visit(state: State, used: bigint): boolean {
    const visit = this.#placed.identify() + this.#model.identify(state);
    const before = this.#visited.get(visit) ?? [];
    if (before.some((other) => (other & used) === other)) return false;
    this.#visited.set(visit, [used, ...before.filter((other) => (other & used) !== used)]);
    return true;
  }
}
