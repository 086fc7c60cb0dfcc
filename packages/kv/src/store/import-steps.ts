// Applies the steps of an import in the state machine. The imported data is collected in a separate copy, which
// replaces the empty store at the last step. Until then, no read, watch, expiry or compaction can reach it.
import { createHash } from 'node:crypto';
import type { Refusal } from '../protocol/errors.js';
import { isTtlLease, type KeyValue, type pb } from '../protocol/protocol.js';
import { CompactLease } from './lease.js';
import { overheadBytes, Revisions, sizeOf, type Change } from './revisions.js';
import { beginAgeing, record, type Contents, type Import, type State } from './state.js';

/**
 * The highest revision that can be imported. Revisions are JavaScript numbers, so they need room to grow below 2 ** 53.
 */
const maxRevision = 2 ** 52;

export function toChange({ key, value, createRevision, modRevision, version, lease }: KeyValue): Change {
  return {
    key: key.toString('latin1'),
    value: value.toString('latin1'),
    create: Number(createRevision),
    mod: Number(modRevision),
    version: Number(version),
    lease: lease || 0n, // all keys without a lease share one zero
  };
}

export function checksumOf(changes: readonly Change[]): Buffer {
  const hash = createHash('sha256');
  for (const { key, value, create, mod, version, lease } of changes) {
    hash.update(`${key.length} ${value.length} ${create} ${mod} ${version} ${lease} ${key}${value}`, 'latin1');
  }
  return hash.digest();
}

/**
 * Applies one step of an import, and returns the resulting state. The last step makes the imported copy the state's
 * store. A refused or repeated step changes nothing.
 */
export function importStep(
  state: State,
  request: pb.ImportRequest,
  quotaBytes: number,
  index: number,
): State | Refusal {
  const { id, step, check, totals } = request;
  const current = state.import;
  if (current?.id === id && step <= current.step) return state;
  if (step === 0) {
    if (state.store.revision > 1 || state.leases.size > 0) return 'notEmpty';
    const copy = { store: new Revisions(), leases: new Map() };
    return { ...state, import: { id, step, verifiedKeys: 0, verifiedTo: '', copy } };
  }
  if (!current?.copy || current.id !== id || step !== current.step + 1) return 'importReplaced';
  const { copy } = current;
  if (totals) return finish(state, current, copy, totals);
  const refusal = check ? verify(current, copy, check) : add(copy, request, quotaBytes, index);
  if (refusal) return refusal;
  current.step = step;
  return state;
}

function add(copy: Contents, request: pb.ImportRequest, quotaBytes: number, index: number): Refusal | undefined {
  const { store, leases } = copy;
  const changes = request.kvs.map(toChange);
  let bytes = store.bytes + (leases.size + request.leases.length) * overheadBytes;
  let lastKey = store.log.at(-1)?.key ?? '';
  for (const change of changes) {
    const { key, create, mod, version, lease } = change;
    if (key <= lastKey || ![create, mod, version].every(isInRange)) return 'badCopy';
    if (lease !== 0n && !leases.has(lease)) return 'badCopy';
    bytes += sizeOf(change);
    lastKey = key;
  }
  if (request.leases.some(({ ID, TTL }) => ID === 0n || leases.has(ID) || !isInRange(TTL))) return 'badCopy';
  if (bytes > quotaBytes) return 'noSpace';
  for (const { ID: id, TTL } of request.leases) {
    const lease = new CompactLease(id, Number(TTL), index);
    lease.isBound = isTtlLease(id);
    leases.set(id, lease);
  }
  for (const change of changes) record(copy, change, undefined);
  return undefined;
}

function verify(current: Import, { store }: Contents, { lastKey, checksum }: pb.ImportCheck): Refusal | undefined {
  const span = { from: current.verifiedTo, to: `${lastKey.toString('latin1')}\0` };
  if (span.to <= span.from) return 'badCopy';
  const found: Change[] = [];
  store.forEach(span, store.revision, (change) => found.push(change));
  if (!checksumOf(found).equals(checksum)) return 'badCopy';
  current.verifiedKeys += found.length;
  current.verifiedTo = span.to;
  return undefined;
}

function finish(state: State, current: Import, copy: Contents, totals: pb.ImportTotals): State | Refusal {
  const { store, leases } = copy;
  if (current.verifiedKeys !== totals.keys || store.log.length !== totals.keys) return 'badCopy';
  if (leases.size !== totals.leases || totals.revision < store.revision || !isInRange(totals.revision))
    return 'badCopy';
  // The copy lacks the deletes of the source's last revision, so a watch may begin only after that one.
  store.revision = Number(totals.revision) + 1;
  store.compact(store.revision);
  for (const lease of leases.values()) beginAgeing(state, lease);
  return { ...state, ...copy, import: { ...current, step: current.step + 1, copy: undefined } };
}

function isInRange(value: number | bigint): boolean {
  return value >= 1 && value <= maxRevision;
}
