import { invariant, SynodError } from '@synod/kernel';
import type { FullPosition } from '@synod/replica';
import type { Refusal } from '../protocol/errors.js';
import { contenderKeyOf, type JoinRequest, type JoinResponse } from '../protocol/lock-calls.js';
import type { LeaveRequest, LeaveResponse } from '../protocol/lock-calls.js';
import { headerAt, isTtlLease, spanOf, type KeyValue, type pb, type Response } from '../protocol/protocol.js';
import type { Command, LoggedMethod } from './commands.js';
import { ageEmptied, markEmptied } from './emptied-leases.js';
import { deletionOf } from './history.js';
import { importStep } from './import-steps.js';
import { CompactLease } from './lease.js';
import { holds, maxScannedKeys, range, refuseRange, refuseRanges } from './reads.js';
import { overheadBytes, Revisions, toKeyValue, type Change } from './revisions.js';
import {
  agesOf,
  beginAgeing,
  emptyState,
  readSnapshot,
  record,
  sharedLeaseId,
  writeSnapshot,
  type Lease,
  type State,
} from './state.js';

/**
 * etcd's bounds on the TTL of a lease, in seconds. A shorter TTL is raised to the minimum, and a longer one is refused.
 */
const [minTtl, maxTtl] = [2, 9_000_000_000];

/**
 * Describes a write that exceeded the quota: `bytes` is the store's size at that time, and `cost` is the size of the
 * write.
 */
export type QuotaRefusal = Readonly<Record<'bytes' | 'cost' | 'quotaBytes', number>>;

/**
 * The operations that a transaction will run, once its comparisons and those of its nested transactions have chosen the
 * branches.
 */
interface Plan {
  readonly succeeded: boolean;
  readonly steps: readonly (Step | { readonly $case: 'requestTxn'; readonly value: Plan })[];
}
type Step = Exclude<pb.RequestOp['request'], undefined | { $case: 'requestTxn' }>;

/**
 * etcd's data model as a deterministic state machine for a replica. It has no clock: a lease ends only by a command.
 * Requests must have passed the checks in `validate.ts`. A refused one returns its `Refusal`, and changes nothing.
 */
export class KvMachine {
  /** The replicated state, exposed for reading. `restore` and an import replace the whole object. */
  state: State = emptyState();
  /**
   * @internal The last write that exceeded the quota, for warnings and log messages. It is not part of the replicated
   * state.
   */
  lastQuotaRefusal: QuotaRefusal | undefined;
  /** @internal Called with each lease that a command ends. */
  onLeaseEnded: ((lease: Lease) => void) | undefined;
  /**
   * The leases with `isBound` that have lost a key in the current command. They are checked for emptiness only at its
   * end, because a later operation of the same transaction may attach another key.
   */
  readonly #left = new Set<Lease>();

  /**
   * The size that the quota limits. The leases in `emptied` do not count, because their number has a limit of its own.
   */
  get bytes(): number {
    const { store, leases, emptied } = this.state;
    return store.bytes + (leases.size - (emptied?.size ?? 0)) * overheadBytes;
  }

  apply(command: Command, { index }: Pick<FullPosition, 'index'>): Response<LoggedMethod> | Refusal | undefined {
    const { revision, compacted } = this.state.store;
    const result = this.#apply(command, index);
    this.#checkRevisions(command, revision, compacted);
    if (this.#left.size === 0) return result;
    const emptied = [...this.#left].filter(({ id, keys }) => keys.size === 0 && this.state.leases.has(id));
    markEmptied(this.state, emptied, index, this.#endLease);
    this.#left.clear();
    return result;
  }

  /**
   * Asserts that a command has moved the revisions only forwards. Resumed watches and the fencing tokens of locks rely
   * on that.
   */
  #checkRevisions({ type }: Command, revisionBefore: number, compactedBefore: number): void {
    const { revision, compacted } = this.state.store;
    invariant(revision >= revisionBefore, 'the revision never falls');
    invariant(revision <= revisionBefore + 1 || type === 'import', 'a command takes at most one revision');
    invariant(compacted >= compactedBefore, 'the compacted revision never falls');
    invariant(compacted <= revision, 'no revision is compacted before it exists');
  }

  #apply(command: Command, index: number): ReturnType<KvMachine['apply']> {
    const { store, leases, clientUrls } = this.state;
    const next = store.revision + 1;
    if (this.state.import?.copy && 'request' in command && command.type !== 'import') return 'importing';
    switch (command.type) {
      case 'import': {
        const state = importStep(this.state, command.request, command.quotaBytes, index);
        if (typeof state === 'string') return state;
        this.state = state;
        return { header: headerAt(state.store.revision) };
      }
      case 'put': {
        const { request, quotaBytes } = command;
        if (this.#exceeds(quotaBytes, this.#costOf(request))) return 'noSpace';
        if (request.lease !== 0n && !leases.has(request.lease)) return 'leaseNotFound';
        return this.#refusePut(request) ?? this.#put(request, next);
      }
      case 'deleteRange':
        return this.#deleteRange(command.request, next);
      case 'txn':
        return this.txn(command.request, command.quotaBytes);
      case 'compact': {
        const { revision } = command.request;
        if (revision <= store.compacted) return 'compacted';
        if (revision > store.revision) return 'futureRevision';
        store.compact(Number(revision));
        return { header: headerAt(store.revision) };
      }
      case 'leaseGrant': {
        const { ID, TTL } = command.request;
        const lease = this.#grant(ID, Number(TTL), command.quotaBytes, index);
        if (typeof lease === 'string') return lease;
        return { header: headerAt(store.revision), ID, TTL: BigInt(lease.ttl), error: '' };
      }
      case 'leaseKeepAlive': {
        const { ID } = command.request;
        const lease = leases.get(ID);
        if (lease) renew(this.state, lease, index);
        return { header: headerAt(store.revision), ID, TTL: BigInt(lease?.ttl ?? 0) };
      }
      case 'leaseRevoke': {
        const lease = leases.get(command.request.ID);
        return lease ? this.#revoke(lease, next) : 'leaseNotFound';
      }
      case 'lockJoin':
        return this.#join(command.request, command.quotaBytes, index);
      case 'lockLeave':
        return this.#leave(command.request, command.quotaBytes, index);
      case 'expire': {
        const lease = leases.get(command.id);
        return lease?.renewal === command.renewal ? this.#revoke(lease, next) : undefined;
      }
      case 'advertise':
        // An empty URL removes the address. Earlier releases store it instead, which is equivalent, because readers
        // treat it as absent.
        if (command.url === '') clientUrls.delete(command.server);
        else clientUrls.set(command.server, command.url);
        return undefined;
      case 'enable':
        this.state.level = Math.max(this.state.level ?? 1, command.level);
        if (this.state.agedAt === undefined) {
          // Start measuring the ages of leases. The time that the first `age` command reports counts for all leases
          // that exist now.
          agesOf(this.state).endInterval(0);
          this.state.agedAt = index;
        }
        for (const lease of leases.values()) lease.isBound ||= isTtlLease(lease.id);
        return undefined;
      case 'bind': {
        const lease = leases.get(command.id);
        if (lease) lease.isBound = true;
        return undefined;
      }
      case 'age':
        if (command.since !== this.state.agedAt) return undefined;
        agesOf(this.state).endInterval(command.ms);
        ageEmptied(this.state, command.since, command.ms, this.#endLease);
        this.state.agedAt = index;
        return undefined;
      default:
        throw new SynodError('corrupt', 'the log holds a command of another application');
    }
  }

  range(request: pb.RangeRequest): pb.RangeResponse | Refusal {
    return refuseRange(this.state.store, request) ?? range(this.state.store, request);
  }

  /**
   * Runs a transaction. Outside `apply`, call it only for a read-only one, because its writes would not be replicated.
   */
  txn(request: pb.TxnRequest, quotaBytes = Infinity): pb.TxnResponse | Refusal {
    const { store } = this.state;
    const scanLimit = store.scanned + maxScannedKeys;
    const plan = this.#plan(request, scanLimit);
    if (store.scanned > scanLimit) return 'tooManyKeys';
    const steps = stepsOf(plan);
    const puts = steps.filter((step) => step.$case === 'requestPut').map((step) => step.value);
    const cost = puts.reduce((sum, put) => sum + this.#costOf(put), 0);
    let refusal: Refusal | undefined = this.#exceeds(quotaBytes, cost) ? 'noSpace' : undefined;
    for (const put of puts) refusal ??= this.#refusePut(put);
    const ranges = steps.filter((step) => step.$case === 'requestRange').map((step) => step.value);
    for (const each of ranges) refusal ??= refuseRange(store, each, true);
    refusal ??= refuseRanges(store, ranges, cost, scanLimit);
    if (refusal) return refusal;
    const response = this.#run(plan, store.revision + 1);
    response.header = headerAt(store.revision);
    return response;
  }

  /**
   * Returns a summary of the state, which servers compare to detect divergence. The checksum in it is a running one, so
   * the keys are read only by the first call after `Revisions.deferChecksum`.
   */
  digest(): string {
    const { store, leases } = this.state;
    return [store.revision, store.compacted, leases.size, Revisions.checksumOf(store)].join(' ');
  }

  snapshot(): AsyncIterable<Uint8Array> {
    return writeSnapshot(this.state);
  }

  async restore(data: AsyncIterable<Uint8Array>): Promise<void> {
    this.state = await readSnapshot(data);
  }

  /**
   * Chooses the branches of a transaction before anything is written, so that all comparisons, nested ones too, see the
   * state before it. Stops comparing once `store.scanned` exceeds `scanLimit`.
   */
  #plan({ compare, success, failure }: pb.TxnRequest, scanLimit: number): Plan {
    const { store } = this.state;
    const succeeded = compare.every((each) => store.scanned <= scanLimit && holds(store, each));
    const steps = (succeeded ? success : failure).map(({ request }) =>
      request!.$case === 'requestTxn'
        ? { $case: request!.$case, value: this.#plan(request!.value, scanLimit) }
        : request!,
    );
    return { succeeded, steps };
  }

  #run({ succeeded, steps }: Plan, revision: number): pb.TxnResponse {
    const responses = steps.map((step): pb.ResponseOp => {
      switch (step.$case) {
        case 'requestRange':
          return { response: { $case: 'responseRange', value: range(this.state.store, step.value) } };
        case 'requestPut':
          return { response: { $case: 'responsePut', value: this.#put(step.value, revision) } };
        case 'requestDeleteRange':
          return { response: { $case: 'responseDeleteRange', value: this.#deleteRange(step.value, revision) } };
        case 'requestTxn':
          return { response: { $case: 'responseTxn', value: this.#run(step.value, revision) } };
      }
    });
    return { header: headerAt(0), succeeded, responses };
  }

  #costOf({ key, value, ignoreValue }: pb.PutRequest): number {
    const kept = ignoreValue ? this.state.store.get(key.toString('latin1'))?.value : undefined;
    return key.length + (kept ?? value).length + overheadBytes;
  }

  #exceeds(quotaBytes: number, cost: number): boolean {
    const exceeds = cost > 0 && this.bytes + cost > quotaBytes;
    if (exceeds) this.lastQuotaRefusal = { bytes: this.bytes, cost, quotaBytes };
    return exceeds;
  }

  #refusePut({ key, lease, ignoreValue, ignoreLease }: pb.PutRequest): Refusal | undefined {
    if ((ignoreValue || ignoreLease) && !this.state.store.get(key.toString('latin1'))) return 'keyNotFound';
    return lease !== 0n && !this.state.leases.has(lease) ? 'leaseNotFound' : undefined;
  }

  #put(request: pb.PutRequest, mod: number): pb.PutResponse {
    const key = request.key.toString('latin1');
    const previous = this.state.store.get(key);
    const value = request.ignoreValue && previous ? previous.value : request.value.toString('latin1');
    const lease = request.ignoreLease && previous ? previous.lease : sharedLeaseId(this.state, request.lease);
    const [create, version] = previous ? [previous.create, previous.version + 1] : [mod, 1];
    this.#record({ key: previous?.key ?? key, value, create, mod, version, lease }, previous);
    return { header: headerAt(mod), prevKv: request.prevKv && previous ? toKeyValue(previous) : undefined };
  }

  #deleteRange(request: pb.DeleteRangeRequest, revision: number): pb.DeleteRangeResponse {
    const { store } = this.state;
    const prevKvs: KeyValue[] = [];
    const deleted = Revisions.delete(store, spanOf(request), revision, (previous) => {
      this.#leaseLeftBy(previous)?.keys.delete(previous.key);
      if (request.prevKv) prevKvs.push(toKeyValue(previous));
    });
    return { header: headerAt(store.revision), deleted: BigInt(deleted), prevKvs };
  }

  #grant(id: bigint, askedTtl: number, quotaBytes: number, index: number): Lease | Refusal {
    const { leases } = this.state;
    if (this.#exceeds(quotaBytes, overheadBytes)) return 'noSpace';
    if (askedTtl > maxTtl) return 'ttlTooLarge';
    if (leases.has(id)) return 'leaseExists';
    const ttl = Math.max(minTtl, askedTtl);
    const lease = new CompactLease(id, ttl, index);
    beginAgeing(this.state, lease);
    leases.set(id, lease);
    return lease;
  }

  /**
   * Puts a contender's key into a lock's queue unless it exists, and renews its lease if asked to. This stands for a
   * renewal followed by the transaction that `joiningOf` builds, except that a refused join renews nothing.
   */
  #join(request: JoinRequest, quotaBytes: number, index: number): JoinResponse | Refusal {
    const { store, leases } = this.state;
    const key = storedKeyOf(request);
    const existing = store.get(key);
    const lease = leases.get(request.lease);
    if (!existing && this.#exceeds(quotaBytes, key.length + request.value.length + overheadBytes)) return 'noSpace';
    const needsLease = request.renews || !existing;
    if (needsLease && !lease) return 'leaseNotFound';
    if (request.renews) renew(this.state, lease!, index);
    if (existing) return { header: undefined, token: existing.create, isAlone: false };
    const token = store.revision + 1;
    const value = request.value.toString('latin1');
    this.#record({ key, value, create: token, mod: token, version: 1, lease: lease!.id }, undefined);
    const name = key.slice(0, key.lastIndexOf('/'));
    // Count the keys with the prefix `NAME/`. Their range ends at `NAME0`, because "0" follows "/" in ASCII.
    const count = Revisions.indexOf(store).count({ from: `${name}/`, to: `${name}0` }, token);
    return { header: undefined, token, isAlone: count === 1 };
  }

  /**
   * Revokes a contender's lease and deletes its key. May also grant a spare lease for the client's next lock, but only
   * if the old lease still existed, so that a late duplicate of the request leaves no unused lease behind.
   */
  #leave(request: LeaveRequest, quotaBytes: number, index: number): LeaveResponse {
    const { store, leases } = this.state;
    const revision = store.revision + 1;
    const lease = leases.get(request.lease);
    if (lease) this.#revoke(lease, revision);
    const withoutLease = store.get(storedKeyOf(request));
    if (withoutLease) this.#delete(withoutLease, revision);
    const grantsSpare = lease !== undefined && request.spareTtl > 0;
    const spare = grantsSpare ? this.#grant(request.spare, request.spareTtl, quotaBytes, index) : undefined;
    if (typeof spare !== 'object') return { header: undefined, spare: 0n, spareTtl: 0 };
    return { header: undefined, spare: spare.id, spareTtl: spare.ttl };
  }

  #revoke(lease: Lease, revision: number): pb.LeaseRevokeResponse {
    const { store } = this.state;
    for (const key of [...lease.keys].sort()) {
      const current = store.get(key);
      invariant(current?.lease === lease.id, 'a lease ends only the keys that are under it');
      this.#delete(current, revision);
    }
    this.#endLease(lease.id);
    return { header: headerAt(store.revision) };
  }

  readonly #endLease = (id: bigint): void => {
    const { leases, emptied } = this.state;
    const lease = leases.get(id);
    leases.delete(id);
    emptied?.delete(id);
    if (lease) this.onLeaseEnded?.(lease);
  };

  #delete(previous: Change, mod: number): void {
    this.#record(deletionOf(previous, mod), previous);
  }

  #record(change: Change, previous: Change | undefined): void {
    invariant(change.mod >= this.state.store.revision, 'changes are logged in the order of their revisions');
    this.#leaseLeftBy(previous);
    if (change.lease) this.state.emptied?.delete(change.lease);
    record(this.state, change, previous);
  }

  /**
   * Returns the lease of a key that is being overwritten or deleted. If the lease ends with its last key, notes it in
   * `#left`.
   */
  #leaseLeftBy(previous: Change | undefined): Lease | undefined {
    const lease = previous?.lease ? this.state.leases.get(previous.lease) : undefined;
    if (lease?.isBound) this.#left.add(lease);
    return lease;
  }
}

function renew(state: State, lease: Lease, index: number): void {
  lease.cohort = agesOf(state).current;
  lease.renewal = index;
  lease.ageMs = 0;
}

/** A contender's key in the form that the store keeps: its bytes as a Latin-1 string. */
function storedKeyOf({ name, lease }: JoinRequest | LeaveRequest): string {
  return Buffer.from(contenderKeyOf(name, lease)).toString('latin1');
}

function stepsOf({ steps }: Plan, all: Step[] = []): Step[] {
  for (const step of steps) {
    if (step.$case === 'requestTxn') stepsOf(step.value, all);
    else all.push(step);
  }
  return all;
}
