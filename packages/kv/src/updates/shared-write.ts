// Turns the calls that wait for one key into one conditional transaction.
//
// The entry from which the new value is computed may be out of date. So no call gets its result, or the error that its
// `change` function has thrown, until the store has confirmed the condition. All calls then take effect at that moment,
// in their order. Each was made before the transaction was sent, and is answered after it, so they are linearizable.
import { noBytes, pb, type KeyValue } from '../protocol/protocol.js';
import type { UpdateCall } from './update-call.js';

const { Compare_CompareResult: Result, Compare_CompareTarget: Target } = pb;

type Effect =
  | { readonly type: 'none' }
  | { readonly type: 'delete' }
  | { readonly type: 'put'; readonly value: Buffer };

export class SharedWrite {
  readonly calls: UpdateCall[] = [];
  readonly #key: Buffer;
  readonly #stored: KeyValue | undefined;
  readonly #answers: (() => void)[] = [];
  #effect: Effect = { type: 'none' };
  #ttlOfCreator: number | undefined;

  /**
   * Runs the `change` functions of the waiting calls in order, each on the result of the last, as far as they can share
   * one write.
   */
  constructor(key: Buffer, stored: KeyValue | undefined, waiting: readonly UpdateCall[]) {
    this.#key = key;
    this.#stored = stored;
    for (const call of waiting) {
      // The `change` function of an earlier call may have aborted this call's signal.
      if (call.hasEnded) continue;
      this.#add(call);
      // After a delete, the next call creates a new key, which must not inherit the old one's lease.
      if (this.deletes || !call.mayShareWrite) break;
    }
  }

  get deletes(): boolean {
    return this.#effect.type === 'delete';
  }

  /** The TTL, in seconds, of the lease that this write needs if it creates an expiring key. Otherwise undefined. */
  get ttl(): number | undefined {
    return this.#effect.type === 'put' ? this.#ttlOfCreator : undefined;
  }

  request(lease = 0n): pb.TxnRequest {
    const key = this.#key;
    const targetUnion = { $case: 'modRevision', value: this.#stored?.modRevision ?? 0n } as const;
    return {
      compare: [{ key, rangeEnd: noBytes, result: Result.EQUAL, target: Target.MOD, targetUnion }],
      success: [this.#operation(lease)],
      failure: [],
    };
  }

  /**
   * Resolves or rejects each call with the outcome of its `change` function. Call this only after the transaction's
   * condition has held.
   */
  answerCalls(): void {
    for (const answer of this.#answers) answer();
  }

  #add(call: UpdateCall): void {
    const current = this.#current();
    this.calls.push(call);
    call.enter('writing');
    try {
      const { value, result } = call.update.change(current);
      if (!current) this.#ttlOfCreator = call.update.ttl;
      this.#effect = value ? { type: 'put', value } : { type: 'delete' };
      this.#answers.push(() => call.resolve(result));
    } catch (error) {
      this.#answers.push(() => call.reject(error));
    }
  }

  /**
   * Returns the key's entry as the calls added so far have changed it. A value that is not stored yet has 0 for its
   * revisions.
   */
  #current(): KeyValue | undefined {
    if (this.#effect.type !== 'put') return this.#stored;
    const lease = this.#stored?.lease ?? 0n;
    return { key: this.#key, value: this.#effect.value, lease, version: 0n, createRevision: 0n, modRevision: 0n };
  }

  #operation(lease: bigint): pb.RequestOp {
    const key = this.#key;
    if (this.#effect.type === 'put') {
      const ignoreLease = this.#stored !== undefined;
      const put = { key, value: this.#effect.value, lease, ignoreLease, ignoreValue: false, prevKv: false };
      return { request: { $case: 'requestPut', value: put } };
    }
    const deletion: pb.RequestOp = {
      request: { $case: 'requestDeleteRange', value: { key, rangeEnd: noBytes, prevKv: false } },
    };
    if (this.#effect.type === 'delete') return deletion;
    // Every `change` function has thrown, so only the condition needs checking. A read-only transaction could overtake
    // the caller's earlier writes, and confirm an entry from before them. A delete in a branch that is never taken
    // sends the transaction through the log, behind those writes.
    return { request: { $case: 'requestTxn', value: { compare: [], success: [], failure: [deletion] } } };
  }
}

/**
 * Returns a transaction's key if it looks like that of a `SharedWrite`: one comparison of a mod revision, and one
 * operation.
 */
export function keyOfSharedWrite({ compare, success }: pb.TxnRequest): Buffer | undefined {
  const hasOneOfEach = compare.length === 1 && success.length === 1;
  return hasOneOfEach && compare[0]!.target === Target.MOD ? compare[0]!.key : undefined;
}
