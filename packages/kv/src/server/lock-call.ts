// One call of Lock or Campaign. A contender has the key `NAME/LEASE`, and the oldest key under `NAME/` wins.
//
// A key left behind by a failed call would win the lock without its client knowing, and block all others. So from the
// moment that the key may exist, the call keeps waiting through outages. If it must end all the same, it first deletes
// ("withdraws") the key, or tells the client that it could not.
import { SynodError } from '@synod/kernel';
import { rightsOf } from '@synod/rpc/internal/server-parts';
import { status } from '@synod/rpc/internal/grpc/status';
import { after, sleep } from '../common/clock.js';
import { hasCode, isTransient, StatusError } from '../protocol/errors.js';
import type { KvNode } from '../node/kv-node.js';
import { noBytes, pb, type KeyValue } from '../protocol/protocol.js';
import type { Change } from '../store/revisions.js';
import { deletion, equal, guarded, oldest, type ElectionCall } from './election-call.js';
import { demandKeys } from './rights.js';
import { callOptions, type Port } from './serve-request.js';

/** The TTL, in seconds, of the lease that is granted for a caller that names none. */
const defaultTtl = 60n;
/** The pause before a request is repeated. */
const retryMs = 250;
/**
 * How long a failing call waits for the deletion of its key. This must be less than the grace period of a stopping
 * server.
 */
const withdrawalMs = 700;
/**
 * Writes of the contender's key have no timeout. One that timed out could take effect later, with no call left to undo
 * it.
 */
const untilDecided = { timeoutMs: Infinity };

const mayBeQueued = new StatusError(
  status.UNAVAILABLE,
  'the call was interrupted, and its key may still win: repeat the call with the same lease, or revoke the lease',
);

/** The fields of a request of Lock or Campaign. Only Campaign has a `value`. */
export interface LockCallRequest {
  readonly name: Buffer;
  readonly lease: bigint;
  readonly value?: Buffer;
}

/** The result of winning a lock or an election, from which the responses of Lock and Campaign are built. */
export type Acquisition = pb.LeaderKey & Pick<pb.PutResponse, 'header'>;

/** The contender's place in the lock's queue: the revisions of its key just after this call has put it. */
interface Place {
  readonly createRevision: bigint;
  readonly modRevision: bigint;
  /**
   * Whether the key already existed: from an earlier call with the same lease, or from a put of this call whose outcome
   * was unknown.
   */
  readonly isAdopted: boolean;
  /** Whether the call had already ended when the write was decided. */
  readonly isLate: boolean;
}

/** Joins the queue of the lock or election `request.name`, and resolves once the caller's key is the oldest in it. */
export async function contend(port: Port, call: ElectionCall, request: LockCallRequest): Promise<Acquisition> {
  const { name, value = noBytes } = request;
  const { node } = port;
  // Check access rights and the majority before writing the key, so that a refusal leaves no key to clean up.
  const rights = rightsOf(call.call);
  demandKeys(rights, 'write', oldest(name));
  demandKeys(rights, 'read', oldest(name));
  const lease = request.lease || (await call.ask('leaseGrant', { ID: 0n, TTL: defaultTtl })).ID;
  const isRestricted = !rights.allows('write', '*');
  if (isRestricted || !port.hasMajority) await node.replica.sync(callOptions);
  // As for any put, a caller that attaches a key to a lease needs the right to write its other keys.
  const attached = isRestricted ? node.machine.state.leases.get(lease)?.keys : undefined;
  for (const key of attached ?? []) demandKeys(rights, 'write', { key: Buffer.from(key, 'latin1') });
  call.signal.throwIfAborted();
  return new LockCall(node, call, name, lease).run(value);
}

class LockCall {
  readonly #node: KvNode;
  readonly #call: ElectionCall;
  readonly #name: Buffer;
  readonly #lease: bigint;
  readonly #key: Buffer;
  /** Whether a put with an unknown outcome may have left the key in the store. */
  #hasDoubtfulPut = false;

  constructor(node: KvNode, call: ElectionCall, name: Buffer, lease: bigint) {
    this.#node = node;
    this.#call = call;
    this.#name = name;
    this.#lease = lease;
    this.#key = Buffer.concat([name, Buffer.from(`/${lease.toString(16)}`)]);
  }

  async run(value: Buffer): Promise<Acquisition> {
    const placed = this.#enqueue(value);
    try {
      return await this.#call.unlessEnded(placed.then((place) => this.#waitForTurn(place)));
    } catch (error) {
      const withdrawal = placed.then(
        (place) => this.#withdraw(place).catch(() => false),
        () => !this.#hasDoubtfulPut,
      );
      // A cancelled call has no client to answer, so it waits for the key's deletion without a time limit. That keeps
      // its memory counted until the work is over.
      const isGone = await (this.#call.call.cancelled ? withdrawal : this.#inTime(withdrawal));
      throw isGone ? error : mayBeQueued;
    }
  }

  async #enqueue(value: Buffer): Promise<Place> {
    const request = pb.PutRequest.create({ key: this.#key, value, lease: this.#lease, prevKv: true });
    for (;;) {
      try {
        const { header, prevKv } = await this.#node.call('put', request, untilDecided);
        return {
          createRevision: prevKv?.createRevision ?? header!.revision,
          modRevision: header!.revision,
          isAdopted: prevKv !== undefined,
          isLate: this.#call.signal.aborted,
        };
      } catch (error) {
        // If the lease is gone, so is any key that an earlier put with an unknown outcome has written.
        if (hasCode(error, 'unknown_lease')) this.#hasDoubtfulPut = false;
        if (!(error instanceof SynodError) || error.definite) throw error;
        // The put's outcome is unknown, for example because this server has received its effect in a snapshot. Retrying
        // is safe: a second put keeps the key's create revision, and so its place in the queue.
        this.#hasDoubtfulPut = true;
        await this.#pause();
      }
    }
  }

  async #waitForTurn(place: Place): Promise<Acquisition> {
    const own = { key: this.#key, createRevision: place.createRevision };
    for (;;) {
      const { header, kvs } = await this.#readAhead(place);
      if (await this.#isGone(place)) throw new StatusError(status.UNKNOWN, 'mutex: session is expired');
      if (!kvs[0]) return { header, name: this.#name, key: this.#key, rev: place.createRevision, lease: this.#lease };
      this.#call.hold(undefined);
      await this.#call.untilOneIsGone([own, kvs[0]]);
    }
  }

  /**
   * Reads the key directly ahead of this contender's in the queue. Retries through outages and overload until the call
   * ends.
   */
  async #readAhead(place: Place): Promise<pb.RangeResponse> {
    for (;;) {
      this.#call.signal.throwIfAborted();
      try {
        return await this.#call.ask('range', this.#aheadOf(place));
      } catch (error) {
        if (!isTransient(error) && !hasCode(error, 'resource_exhausted')) throw error;
        await this.#pause();
      }
    }
  }

  /**
   * Deletes the contender's key if that is safe, and resolves to whether the key is gone. Calls with the same lease
   * share the key, and none of the others may lose a lock that it holds. A later call would have rewritten the key, so
   * the delete requires an unchanged mod revision. An earlier call may have won, so a key that it has created is
   * deleted only while another key is ahead in the queue.
   */
  async #withdraw(place: Place): Promise<boolean> {
    const key = this.#key;
    // Say that the client gave up this call at S1 and repeated it at S2, and that the put of S1 was applied after that
    // of S2. The call at S2 still needs the key, so it must not be deleted.
    if (place.isAdopted && place.isLate) return this.#isGone(place);
    while ((await this.#storedKey())?.mod === Number(place.modRevision)) {
      const withdrawal = guarded(key, 'modRevision', place.modRevision, deletion(key));
      if (place.isAdopted) {
        const ahead = await this.#localKeyAhead(place);
        if (!ahead) break;
        withdrawal.compare.push(equal(ahead.key, 'createRevision', ahead.createRevision));
      }
      await this.#node.call('txn', withdrawal, untilDecided);
    }
    return this.#isGone(place);
  }

  async #isGone({ createRevision }: Place): Promise<boolean> {
    const stored = await this.#storedKey();
    return stored?.create !== Number(createRevision);
  }

  /** The key as this server's store has it. */
  async #storedKey(): Promise<Change | undefined> {
    await this.#node.untilReadable(untilDecided);
    return this.#node.machine.state.store.get(this.#key.toString('latin1'));
  }

  async #localKeyAhead(place: Place): Promise<KeyValue | undefined> {
    const { kvs } = await this.#node.call('range', { ...this.#aheadOf(place), serializable: true }, callOptions);
    return kvs[0];
  }

  #aheadOf({ createRevision }: Place): pb.RangeRequest {
    const sortOrder = pb.RangeRequest_SortOrder.DESCEND;
    return { ...oldest(this.#name), sortOrder, maxCreateRevision: createRevision - 1n, keysOnly: true };
  }

  /**
   * Waits up to `withdrawalMs` for the key's deletion. After that, resolves to false while the deletion continues in
   * the background.
   */
  #inTime(withdrawal: Promise<boolean>): Promise<boolean> {
    return new Promise((resolve) => {
      const cancelTimer = after(this.#node.clock, withdrawalMs, () => resolve(false));
      void withdrawal.then(resolve).finally(cancelTimer);
    });
  }

  /** Sleeps before a retry. Throws if the call has ended meanwhile. */
  async #pause(): Promise<void> {
    await sleep(this.#node.clock, retryMs, { background: true });
    this.#call.signal.throwIfAborted();
  }
}
