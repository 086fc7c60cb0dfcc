// Counters that several clients raise at once, by `increment` and by `update`.
//
// The n-th call for a counter adds 4 to the power of n. So the digits of a count in base 4 say how often each call has
// taken effect, and a call that is repeated cannot hide behind one that is lost.
import { invariant, SynodError } from '@synod/kernel';
import type { FullKv } from '../protocol/api.js';
import { isTransient } from '../protocol/errors.js';
import { recordTtl, type CountCall } from './operations.js';
import type { Truth } from './truth.js';

const base = 4;
/**
 * The timeout of an impatient call. It is so short that it can expire while the call is queued, or while its write is
 * in flight.
 */
const shortTimeoutMs = 8;
const plannedError = new Error('the function has thrown');

type Outcome = { readonly type: 'unknown' | 'no effect' } | { readonly type: 'counted'; readonly count: number };

export class Counters {
  readonly #truth: Truth;
  readonly #note: (answer: string) => void;
  /** For each key, the outcomes of its calls. The index is the call's digit in the base-4 count. */
  readonly #outcomes = new Map<string, Outcome[]>();

  constructor(truth: Truth, note: (answer: string) => void) {
    this.#truth = truth;
    this.#note = note;
  }

  /**
   * Starts the calls concurrently. Returns a promise for each, which rejects with any error that the simulation has not
   * planned.
   */
  raise(kv: FullKv, key: string, calls: readonly CountCall[]): Promise<void>[] {
    const outcomes = this.#outcomes.get(key) ?? [];
    const first = outcomes.length;
    this.#outcomes.set(key, outcomes);
    return calls.map(async (call) => {
      const digit = outcomes.length;
      const committedBefore = this.#committed(key);
      outcomes.push({ type: 'unknown' });
      try {
        const count = await add(kv, key, base ** digit, call);
        outcomes[digit] = { type: 'counted', count };
        invariant(includes(count, committedBefore + base ** digit), 'a count has its own call and all earlier ones');
        invariant(includes(this.#committed(key), count), 'a count is committed before it is returned');
        const own = countsOf(outcomes.slice(first, first + calls.length));
        invariant(isChain(own), "a client's calls for one key take effect in their order");
        this.#note(call.method === 'increment' ? 'incremented' : 'updated');
      } catch (error) {
        const hadNoEffect = call.method === 'throw' || (error instanceof SynodError && error.definite);
        if (hadNoEffect) outcomes[digit] = { type: 'no effect' };
        else this.#note('count unknown');
        const isPlanned =
          (error === plannedError && call.method === 'throw') || (call.isImpatient && isTransient(error));
        if (!isPlanned) throw error;
      }
    });
  }

  checkCounts(): void {
    for (const [key, outcomes] of this.#outcomes) {
      const last = this.#committed(key);
      for (const [digit, { type }] of outcomes.entries()) {
        const times = digitOf(last, digit);
        const allowed = { counted: [1], 'no effect': [0], unknown: [0, 1] }[type];
        invariant(allowed.includes(times), () => `a call with the outcome "${type}" is not in ${key} ${times} times`);
      }
      const counts = countsOf(outcomes).sort((a, b) => a - b);
      invariant(isChain(counts), () => `the calls for ${key} take effect one after another`);
      const leases = this.#truth.changes.filter((change) => change.key === key).map(({ lease }) => lease);
      invariant(new Set(leases).size <= 1, () => `${key} keeps the lease with which it was created`);
    }
  }

  #committed(key: string): number {
    return Number(this.#truth.keys.get(key)?.value ?? 0);
  }
}

function add(kv: FullKv, key: string, amount: number, { method, isImpatient, hasTtl }: CountCall): Promise<number> {
  const options = { timeoutMs: isImpatient ? shortTimeoutMs : undefined, ttl: hasTtl ? recordTtl : undefined };
  if (method === 'increment') return kv.increment(key, amount, options);
  const change: Parameters<FullKv['update']>[1] = (entry) => {
    if (method === 'throw') throw plannedError;
    return Number(entry?.value ?? 0) + amount;
  };
  return kv.update(key, change, options) as Promise<number>;
}

function countsOf(outcomes: readonly Outcome[]): number[] {
  return outcomes.flatMap((outcome) => (outcome.type === 'counted' ? [outcome.count] : []));
}

/** Whether each count has all calls of the one before it, and more. */
function isChain(counts: readonly number[]): boolean {
  return counts.slice(1).every((count, i) => count > counts[i]! && includes(count, counts[i]!));
}

/** Whether every call that is counted in `part` is also counted in `whole`. Each call sets its own bit. */
function includes(whole: number, part: number): boolean {
  return (BigInt(whole) & BigInt(part)) === BigInt(part);
}

function digitOf(count: number, digit: number): number {
  return Math.floor(count / base ** digit) % base;
}
