// Turns the calls that wait for one key into one conditional transaction.
//
// The entry from which it is computed may be out of date. So no result counts, and no error of a function either, until the
// store has confirmed the condition. All calls then take effect at that moment, in their order. Each was made before the
// transaction was sent, and is answered after it, so they are linearizable.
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

  /** Runs the functions of the first calls of `waiting`, as many as can share a write. */
  constructor(key: Buffer, stored: KeyValue | undefined, waiting: readonly UpdateCall[]) {
    this.#key = key;
    this.#stored = stored;
    for (const call of waiting) {
      // An earlier function may have fired its signal.
      if (call.hasEnded) continue;
      this.#add(call);
      // After a delete, the next call creates a new key, which must not inherit the old one's lease.
      if (this.deletes || !call.mayShareWrite) break;
    }
  }

  get deletes(): boolean {
    return this.#effect.type === 'delete';
  }

  /** The TTL of the lease that it needs, if it creates a key that expires. */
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

  /** The condition has held. */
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

  /** The entry after the calls so far. A value that is not stored yet has no revisions. */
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
    // All functions have thrown. A mere read could overtake the caller's earlier writes, and confirm an entry from before
    // them. A write in a branch that is never taken sends the transaction through the log, behind those.
    return { request: { $case: 'requestTxn', value: { compare: [], success: [], failure: [deletion] } } };
  }
}

/** The key of a transaction that has the form of a shared write. */
export function keyOfSharedWrite({ compare, success }: pb.TxnRequest): Buffer | undefined {
  const hasOneOfEach = compare.length === 1 && success.length === 1;
  return hasOneOfEach && compare[0]!.target === Target.MOD ? compare[0]!.key : undefined;
}
