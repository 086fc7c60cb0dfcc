// How a contender joins and leaves the queue of a lock. Each is one command if the store is known to support Synod's
// lock calls. Otherwise, as on etcd or in a cluster with a server of 0.4.0 or earlier, the client uses etcd's requests,
// and sends them concurrently so that they can share a commit.
import { EtcdError, hasCode, ignoring, notOffered } from '../../protocol/errors.js';
import { contenderKeyOf, type JoinRequest, type JoinResponse } from '../../protocol/lock-calls.js';
import type { LeaveRequest, LeaveResponse } from '../../protocol/lock-calls.js';
import type { Backend, BackendOptions, pb } from '../../protocol/protocol.js';
import type { ClientContext } from '../context.js';
import { now, requestGrant, type Grant } from '../leases/grant.js';
import { joiningOf } from './queue.js';
import { keysOf, revisionOf } from '../../protocol/requests.js';

type Limits = Omit<BackendOptions, 'onLate'>;

export async function join(backend: Backend, request: JoinRequest, signal: AbortSignal): Promise<JoinResponse> {
  const limits = { signal, isIdempotent: true };
  if (backend.hasLockCalls?.()) {
    try {
      return await backend.call('lockJoin', request, limits);
    } catch (error) {
      if (error !== notOffered) throw error;
    }
  }
  return joinByEtcd(backend, request, limits);
}

/**
 * Tries once to leave the queue of a lock. If `spareTtl` is above 0, it also asks for a new lease, which `SpareLeases`
 * keeps for a later lock of this client.
 */
export async function leave(context: ClientContext, request: LeaveRequest, limits: Limits): Promise<void> {
  const { backend, spareLeases } = context;
  const { spareTtl } = request;
  if (backend.hasLockCalls?.()) {
    const left = leaveAtOnce(context, request, limits);
    if (spareTtl > 0) spareLeases.expect(spareTtl, left);
    try {
      await left;
      return;
    } catch (error) {
      // A client that may not write the key may still revoke its lease.
      const mayWorkInParts = error === notOffered || hasCode(error, 'permission_denied');
      if (!mayWorkInParts) throw error;
    }
  }
  if (spareTtl > 0) spareLeases.expect(spareTtl, requestGrant(context, spareTtl, {}));
  await leaveByEtcd(backend, request, limits);
}

/** Leaves the queue with Synod's single command. Resolves to the spare lease, if one was granted. */
async function leaveAtOnce(context: ClientContext, request: LeaveRequest, limits: Limits): Promise<Grant | undefined> {
  const { backend, cleanups, clock } = context;
  const onLate = ({ spare }: LeaveResponse): void => {
    if (spare !== 0n) void cleanups.revoke(spare);
  };
  const sentAt = now(clock);
  const options = request.spareTtl > 0 ? { timeoutMs: limits.timeoutMs, isIdempotent: true, onLate } : limits;
  const { spare, spareTtl } = await backend.call('lockLeave', request, options);
  return spare === 0n ? undefined : { id: spare, ttl: spareTtl, sentAt };
}

async function joinByEtcd(backend: Backend, request: JoinRequest, limits: Limits): Promise<JoinResponse> {
  const { name, lease, renews, value } = request;
  const [renewal, response] = await Promise.all([
    renews ? backend.call('leaseKeepAlive', { ID: lease }, limits) : undefined,
    backend.call('txn', joiningOf(name, lease, value), limits),
  ]);
  if (renewal && renewal.TTL <= 0) throw new EtcdError('leaseNotFound');
  const { header, succeeded, responses } = response;
  const { kvs, count } = responses.at(-1)!.response!.value as pb.RangeResponse;
  const token = succeeded ? revisionOf(response) : Number(kvs[0]!.createRevision);
  return { header, token, isAlone: succeeded && count === 1n };
}

/**
 * Leaves the queue with etcd's requests. Revoking the lease deletes the key, and keeps a delayed request from putting
 * it again. The explicit delete is needed if somebody has rewritten the key without its lease.
 */
async function leaveByEtcd(backend: Backend, { name, lease }: LeaveRequest, limits: Limits): Promise<void> {
  const deletion = { ...keysOf(contenderKeyOf(name, lease)), prevKv: false };
  const [revoked, deleted] = await Promise.all([
    backend.call('leaseRevoke', { ID: lease }, limits).catch(ignoring('unknown_lease')),
    backend.call('deleteRange', deletion, limits).catch(() => undefined),
  ]);
  // Delete again unless the delete is known to have followed the revocation. etcd may run the two in either order, and
  // a delayed request may have put the key between them.
  const isDeleteFinal = revoked && deleted && revisionOf(deleted) >= revisionOf(revoked);
  if (!isDeleteFinal) await backend.call('deleteRange', deletion, limits);
}
