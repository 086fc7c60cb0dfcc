// Applies a client's access rules to requests. A missing right throws `SynodError` `permission_denied`.
import type { Rights } from '@synod/rpc/server';
import { contenderKeyOf } from '../protocol/lock-calls.js';
import { noBytes, type Method, type pb, type Request } from '../protocol/protocol.js';

interface Keys {
  readonly key: Buffer;
  readonly rangeEnd?: Buffer;
}

const checks: { readonly [M in Method]?: (rights: Rights, request: Request<M>) => readonly bigint[] | void } = {
  range: (rights, request) => demandKeys(rights, 'read', request),
  put: (rights, request) => {
    demandKeys(rights, 'write', request);
    return [request.lease];
  },
  deleteRange: (rights, request) => demandKeys(rights, 'write', request),
  txn: demandTxn,
  increment: (rights, request) => {
    demandKeys(rights, 'read', request);
    demandKeys(rights, 'write', request);
  },
  leaseRevoke: (_, { ID }) => [ID],
  leaseTimeToLive: (_, { ID, keys }) => (keys ? [ID] : []),
  lockJoin: (rights, { name, lease }) => {
    const key = contenderKeyOf(name, lease);
    rights.demand('read', key);
    rights.demand('write', key);
    rights.demand('read', `${name}/*`);
    return [lease];
  },
  lockLeave: (rights, { name, lease }) => {
    rights.demand('write', contenderKeyOf(name, lease));
    return [lease];
  },
};

/**
 * Checks the caller's rights to the keys that a request names. Returns the ids of the leases whose attached keys still
 * have to be checked. An id of 0 stands for no lease.
 */
export function demandRequest<M extends Method>(rights: Rights, method: M, request: Request<M>): readonly bigint[] {
  return checks[method]?.(rights, request) ?? [];
}

/**
 * Requires a right to a key or a range. A range needs a rule for a prefix that covers all of it, whichever keys exist.
 */
export function demandKeys(rights: Rights, right: 'read' | 'write', { key, rangeEnd = noBytes }: Keys): void {
  if (rangeEnd.length === 0) return rights.demand(right, key.toString());
  let shared = 0;
  while (shared < key.length && key[shared] === rangeEnd[shared]) shared++;
  // The range from "ab" to "ac" holds exactly the keys with the prefix "ab", although its two ends share only "a".
  const endsPrefix = rangeEnd.length === shared + 1 && rangeEnd[shared] === key[shared]! + 1;
  const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0;
  rights.demand(right, `${key.toString('utf8', 0, isOpen ? 0 : shared + Number(endsPrefix))}*`);
}

/** Checks both branches of a transaction. Returns the leases that it may attach keys to. */
function demandTxn(rights: Rights, txn: pb.TxnRequest, leases: bigint[] = []): bigint[] {
  const { compare, success, failure } = txn;
  for (const keys of compare) demandKeys(rights, 'read', keys);
  for (const { request } of [...success, ...failure]) {
    if (request?.$case === 'requestTxn') demandTxn(rights, request.value, leases);
    else if (request) demandKeys(rights, request.$case === 'requestRange' ? 'read' : 'write', request.value);
    if (request?.$case === 'requestPut') leases.push(request.value.lease);
  }
  return leases;
}
