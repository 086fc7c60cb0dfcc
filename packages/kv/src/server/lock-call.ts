// One call of Lock or Campaign. A contender has the key `NAME/LEASE`, and the oldest key under `NAME/` wins.
//
// A key that outlives its call would win a lock that nobody knows of. So from the moment that the key may exist, the
// call outlasts every outage. If it must end all the same, it first withdraws the key, or says that it could not.
import { status } from '@grpc/grpc-js';
import { SynodError } from '@synod/kernel';
import { rightsOf } from '@synod/rpc/server';
import { after, sleep } from '../common/clock.js';
import { hasCode, isTransient, StatusError } from '../protocol/errors.js';
import type { KvNode } from '../node/kv-node.js';
import { noBytes, pb, type KeyValue } from '../protocol/protocol.js';
import type { Change } from '../store/revisions.js';
import { deletion, equal, guarded, oldest, type ElectionCall } from './election-call.js';
import { demandKeys } from './rights.js';
import { callOptions, type Port } from './serve-request.js';

/** The TTL of a contender that brings no lease. */
const defaultTtl = 60n;
/** The pause before a request is repeated. */
const retryMs = 250;
/** How long a failure waits for the withdrawal of the key. It must fit into the time that a stop gives to calls. */
const withdrawalMs = 700;
/** A write that timed out could still take effect later, when nobody is left to undo it. */
const untilDecided = { timeoutMs: Infinity };

const mayBeQueued = new StatusError(
  status.UNAVAILABLE,
  'the call was interrupted, and its key may still win: repeat the call with the same lease, or revoke the lease',
);

/** What the requests of Lock and Campaign have in common. */
export interface LockCallRequest {
  readonly name: Buffer;
  readonly lease: bigint;
  readonly value?: Buffer;
}

/** What the responses of Lock and Campaign are made of. */
export type Victory = pb.LeaderKey & Pick<pb.PutResponse, 'header'>;

/** The key as this call has written it. */
interface Place {
  readonly createRevision: bigint;
  readonly modRevision: bigint;
  /** Whether an earlier call with the same lease had created the key. */
  readonly isAdopted: boolean;
  /** Whether the call had already ended when the write was decided. */
  readonly isLate: boolean;
}

/** Joins the queue of a name, and resolves once it is the first. */
export async function contend(port: Port, call: ElectionCall, request: LockCallRequest): Promise<Victory> {
  const { name, value = noBytes } = request;
  const { node } = port;
  // Whatever can refuse the call is asked before the key is written.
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
  /** Whether a put has ended with an unknown outcome. */
  #hasDoubtfulPut = false;

  constructor(node: KvNode, call: ElectionCall, name: Buffer, lease: bigint) {
    this.#node = node;
    this.#call = call;
    this.#name = name;
    this.#lease = lease;
    this.#key = Buffer.concat([name, Buffer.from(`/${lease.toString(16)}`)]);
  }

  async run(value: Buffer): Promise<Victory> {
    const placed = this.#enqueue(value);
    try {
      return await this.#call.unlessEnded(placed.then((place) => this.#waitForTurn(place)));
    } catch (error) {
      const withdrawal = placed.then(
        (place) => this.#withdraw(place).catch(() => false),
        () => !this.#hasDoubtfulPut,
      );
      // Nobody waits for a cancelled call, but its memory counts until it is over.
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
        // The key ends with its lease, whatever became of an earlier put.
        if (hasCode(error, 'unknown_lease')) this.#hasDoubtfulPut = false;
        if (!(error instanceof SynodError) || error.definite) throw error;
        // The result is lost if the put arrives here in a snapshot. A second put keeps the place of the first.
        this.#hasDoubtfulPut = true;
        await this.#pause();
      }
    }
  }

  async #waitForTurn(place: Place): Promise<Victory> {
    const own = { key: this.#key, createRevision: place.createRevision };
    for (;;) {
      const { header, kvs } = await this.#readAhead(place);
      if (await this.#isGone(place)) throw new StatusError(status.UNKNOWN, 'mutex: session is expired');
      if (!kvs[0]) return { header, name: this.#name, key: this.#key, rev: place.createRevision, lease: this.#lease };
      this.#call.hold(undefined);
      await this.#call.untilOneIsGone([own, kvs[0]]);
    }
  }

  /** Reads the key directly ahead, for as long as it takes to reach a majority. */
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
   * Deletes the key, and resolves to whether it is gone. Another call with this lease must not lose the lock: a later
   * one has written the key again, and an earlier one cannot have won while a key is ahead.
   */
  async #withdraw(place: Place): Promise<boolean> {
    const key = this.#key;
    // A late put may have landed on the key of a repeated call, which still waits at another server.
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

  /** Resolves to false if the withdrawal takes too long. It then goes on by itself. */
  #inTime(withdrawal: Promise<boolean>): Promise<boolean> {
    return new Promise((resolve) => {
      const cancelTimer = after(this.#node.clock, withdrawalMs, () => resolve(false));
      void withdrawal.then(resolve).finally(cancelTimer);
    });
  }

  /** Throws if the call has ended meanwhile. */
  async #pause(): Promise<void> {
    await sleep(this.#node.clock, retryMs, { background: true });
    this.#call.signal.throwIfAborted();
  }
}
