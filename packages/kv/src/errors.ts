import { status } from '@grpc/grpc-js';
import { InvariantError, SynodError, type ErrorCode } from '@synod/kernel';
import { outcomes, withFields } from '@synod/kernel/internal/error-fields';

type Row = readonly [status: status, text: string, code: ErrorCode, advice?: string];

/** etcd's errors. Its clients match the status and the text, so neither may change. */
const rows = {
  emptyKey: [status.INVALID_ARGUMENT, 'key is not provided', 'invalid_argument'],
  keyNotFound: [status.INVALID_ARGUMENT, 'key not found', 'unknown_key'],
  valueProvided: [status.INVALID_ARGUMENT, 'value is provided', 'invalid_argument'],
  leaseProvided: [status.INVALID_ARGUMENT, 'lease is provided', 'invalid_argument'],
  invalidSort: [status.INVALID_ARGUMENT, 'invalid sort option', 'invalid_argument'],
  duplicateKey: [status.INVALID_ARGUMENT, 'duplicate key given in txn request', 'invalid_argument'],
  tooManyOps: [status.INVALID_ARGUMENT, 'too many operations in txn request', 'invalid_argument', 'the limit is 128'],
  tooLarge: [status.INVALID_ARGUMENT, 'request is too large', 'invalid_argument', "Synod's limit is 1.5 MiB"],
  // These three are Synod's own.
  tooDeep: [status.INVALID_ARGUMENT, 'txn is nested too deeply', 'invalid_argument', 'the limit is 49 levels'],
  tooManyKeys: [status.INVALID_ARGUMENT, 'txn scans too many keys', 'invalid_argument', 'the limit is 10 million'],
  resultTooLarge: [
    status.INVALID_ARGUMENT,
    'txn response is too large',
    'invalid_argument',
    'read less in one transaction',
  ],
  compacted: [status.OUT_OF_RANGE, 'mvcc: required revision has been compacted', 'compacted'],
  futureRevision: [status.OUT_OF_RANGE, 'mvcc: required revision is a future revision', 'invalid_argument'],
  noSpace: [
    status.RESOURCE_EXHAUSTED,
    'mvcc: database space exceeded',
    'resource_exhausted',
    'delete keys and compact, or raise the quota',
  ],
  // These five, about imports, are Synod's own too.
  importing: [status.UNAVAILABLE, 'an import is unfinished', 'not_ready', 'wait for synod kv import, or run it again'],
  oldMember: [
    status.FAILED_PRECONDITION,
    'not all members are known to support imports',
    'refused',
    'upgrade and start all servers',
  ],
  notEmpty: [status.FAILED_PRECONDITION, 'the store has been written to', 'refused', 'import into a new cluster'],
  importReplaced: [status.FAILED_PRECONDITION, 'another import has replaced this one', 'refused'],
  badCopy: [status.FAILED_PRECONDITION, 'the copy does not match its source', 'corrupt'],
  leaseNotFound: [status.NOT_FOUND, 'requested lease not found', 'unknown_lease'],
  leaseExists: [status.FAILED_PRECONDITION, 'lease already exists', 'exists'],
  ttlTooLarge: [status.OUT_OF_RANGE, 'too large lease TTL', 'invalid_argument'],
  permissionDenied: [status.PERMISSION_DENIED, 'permission denied', 'permission_denied'],
  tooManyRequests: [status.RESOURCE_EXHAUSTED, 'too many requests', 'resource_exhausted'],
  authFailed: [status.INVALID_ARGUMENT, 'authentication failed, invalid user ID or password', 'permission_denied'],
  noUser: [
    status.INVALID_ARGUMENT,
    'user name is empty',
    'permission_denied',
    'the server requires a user and a password',
  ],
  noLeader: [status.UNAVAILABLE, 'no leader', 'no_quorum', outcomes.nothingDone],
  timedOut: [status.UNAVAILABLE, 'request timed out', 'unavailable', outcomes.unknown],
} as const satisfies Record<string, Row>;

/** Why the store refuses a request. */
export type Refusal = keyof typeof rows;

/** An error that etcd's protocol has a text for. */
export class EtcdError extends SynodError {
  readonly refusal: Refusal;

  constructor(refusal: Refusal) {
    const [, text, code, advice]: Row = rows[refusal];
    super(code, `etcdserver: ${text}${advice ? `; ${advice}` : ''}`, { definite: refusal !== 'timedOut' });
    this.refusal = refusal;
    const outcome = Object.values(outcomes).find((words) => words === advice);
    if (outcome) withFields(this, { outcome, summary: `etcdserver: ${text}` });
  }
}

/** Ends a call with a status that etcd has no text for. */
export class StatusError extends Error {
  readonly code: status;

  constructor(code: status, details: string) {
    super(details);
    this.code = code;
  }
}

/** Sends a client to another server. `no leader` would not: Go's client ends its watches for good on that text. */
export const stopped: StatusError = new StatusError(status.UNAVAILABLE, 'etcdserver: server stopped');

/** The store no longer has what a watch has seen. */
export class WentBack extends SynodError {
  constructor(seen: bigint) {
    super(
      'refused',
      `the store has gone back behind revision ${seen}, as after a restore: read the keys and watch again`,
    );
  }
}

/** The gRPC status that etcd would send for an error. Rethrows an `InvariantError`, which must stop the server. */
export function statusOf(error: unknown): { code: status; details: string } {
  if (error instanceof InvariantError) throw error;
  if (error instanceof StatusError) return { code: error.code, details: error.message };
  const refusal = error instanceof SynodError ? refusalOf(error) : undefined;
  if (!refusal) return { code: status.INTERNAL, details: String(error) };
  const [code, text] = rows[refusal];
  return { code, details: `etcdserver: ${text}` };
}

/** The refusal of etcd's that a server sends for an error. */
export function refusalOf(error: SynodError): Refusal {
  if (error instanceof EtcdError) return error.refusal;
  if (error.code === 'permission_denied') return 'permissionDenied';
  return error.definite ? 'noLeader' : 'timedOut';
}

/** The error that a server's text stands for, if it is one of etcd's. etcd's protocol tells them apart by text alone. */
export function errorIn(details: string): EtcdError | undefined {
  const refusal = (Object.keys(rows) as Refusal[]).find((name) => details === `etcdserver: ${rows[name][1]}`);
  return refusal && new EtcdError(refusal);
}

/** Whether the cluster was out of reach, so that another attempt may succeed. */
export function isTransient(error: unknown): error is SynodError {
  return error instanceof SynodError && ['unavailable', 'no_quorum', 'not_ready', 'deadline'].includes(error.code);
}

export function hasCode(error: unknown, code: ErrorCode): boolean {
  return error instanceof SynodError && error.code === code;
}

/** A handler for `catch` that throws every error but those with this code. */
export function ignoring(code: ErrorCode): (error: unknown) => void {
  return (error) => {
    if (!hasCode(error, code)) throw error;
  };
}
