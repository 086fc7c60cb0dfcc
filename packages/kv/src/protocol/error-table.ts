// The known `etcdserver:` errors of etcd and Synod, and what each means for the request that gets it.
import type { ErrorCode } from '@synod/kernel';
import { status } from '@synod/rpc/internal/grpc/status';

export interface ErrorMeaning {
  /** Whether a write that fails so may have happened, or may still. */
  readonly effect: 'none' | 'possible';
  /** Whether a client should try another endpoint (`member`), or has nothing to gain from that (`cluster`). */
  readonly scope: 'member' | 'cluster';
  readonly advice?: string | undefined;
}

export interface ErrorRow extends ErrorMeaning {
  readonly status: status;
  /**
   * The message after the prefix `etcdserver: `. etcd's clients match the status and the text, so neither may change.
   */
  readonly text: string;
  readonly code: ErrorCode;
}

type Columns = readonly [status, text: string, ErrorCode, ErrorMeaning['effect'], ErrorMeaning['scope']];

const { CANCELLED, DATA_LOSS, DEADLINE_EXCEEDED, FAILED_PRECONDITION, INVALID_ARGUMENT, NOT_FOUND } = status;
const { OUT_OF_RANGE, PERMISSION_DENIED, RESOURCE_EXHAUSTED, UNAUTHENTICATED, UNAVAILABLE } = status;

/** Most of the errors that Synod's store gives. The others, such as those of an increment, are in `table`. */
// prettier-ignore
const refusals = {
  emptyKey:         [INVALID_ARGUMENT,    'key is not provided',                                'invalid_argument',   'none',     'cluster'],
  keyNotFound:      [INVALID_ARGUMENT,    'key not found',                                      'unknown_key',        'none',     'cluster'],
  valueProvided:    [INVALID_ARGUMENT,    'value is provided',                                  'invalid_argument',   'none',     'cluster'],
  leaseProvided:    [INVALID_ARGUMENT,    'lease is provided',                                  'invalid_argument',   'none',     'cluster'],
  invalidSort:      [INVALID_ARGUMENT,    'invalid sort option',                                'invalid_argument',   'none',     'cluster'],
  duplicateKey:     [INVALID_ARGUMENT,    'duplicate key given in txn request',                 'invalid_argument',   'none',     'cluster'],
  tooManyOps:       [INVALID_ARGUMENT,    'too many operations in txn request',                 'invalid_argument',   'none',     'cluster'],
  tooLarge:         [INVALID_ARGUMENT,    'request is too large',                               'invalid_argument',   'none',     'cluster'],
  compacted:        [OUT_OF_RANGE,        'mvcc: required revision has been compacted',         'compacted',          'none',     'cluster'],
  futureRevision:   [OUT_OF_RANGE,        'mvcc: required revision is a future revision',       'invalid_argument',   'none',     'cluster'],
  // etcd checks its quota again while it applies a write, and stores the write that fails this second check.
  noSpace:          [RESOURCE_EXHAUSTED,  'mvcc: database space exceeded',                      'resource_exhausted', 'possible', 'cluster'],
  leaseNotFound:    [NOT_FOUND,           'requested lease not found',                          'unknown_lease',      'none',     'cluster'],
  leaseExists:      [FAILED_PRECONDITION, 'lease already exists',                               'exists',             'none',     'cluster'],
  ttlTooLarge:      [OUT_OF_RANGE,        'too large lease TTL',                                'invalid_argument',   'none',     'cluster'],
  permissionDenied: [PERMISSION_DENIED,   'permission denied',                                  'permission_denied',  'none',     'cluster'],
  // A member of etcd returns this error while it is far behind in applying its log.
  tooManyRequests:  [RESOURCE_EXHAUSTED,  'too many requests',                                  'resource_exhausted', 'none',     'member'],
  authFailed:       [INVALID_ARGUMENT,    'authentication failed, invalid user ID or password', 'permission_denied',  'none',     'cluster'],
  noUser:           [INVALID_ARGUMENT,    'user name is empty',                                 'permission_denied',  'none',     'cluster'],
  noLeader:         [UNAVAILABLE,         'no leader',                                          'no_quorum',          'none',     'member'],
  timedOut:         [UNAVAILABLE,         'request timed out',                                  'unavailable',        'possible', 'member'],

  // Only Synod has the following errors.
  tooDeep:          [INVALID_ARGUMENT,    'txn is nested too deeply',                           'invalid_argument',   'none',     'cluster'],
  tooManyKeys:      [INVALID_ARGUMENT,    'txn scans too many keys',                            'invalid_argument',   'none',     'cluster'],
  resultTooLarge:   [INVALID_ARGUMENT,    'txn response is too large',                          'invalid_argument',   'none',     'cluster'],
  importing:        [UNAVAILABLE,         'an import is unfinished',                            'not_ready',          'none',     'member'],
  oldMember:        [FAILED_PRECONDITION, 'not all members are known to support imports',       'refused',            'none',     'member'],
  notEmpty:         [FAILED_PRECONDITION, 'the store has been written to',                      'refused',            'none',     'cluster'],
  importReplaced:   [FAILED_PRECONDITION, 'another import has replaced this one',               'refused',            'none',     'cluster'],
  badCopy:          [FAILED_PRECONDITION, 'the copy does not match its source',                 'corrupt',            'none',     'cluster'],
} as const satisfies Record<string, Columns>;

/**
 * All known errors: the refusals above, a few more of Synod's, and the other errors of etcd 3.4 to 3.7. Where these
 * releases differ in a status, the table has that of 3.7.
 */
// prettier-ignore
const table = {
  ...refusals,

  // The errors of an increment, which only Synod has. The key stays unchanged.
  notACounter:        [INVALID_ARGUMENT,    'value is not a counter',   'invalid_argument', 'none', 'cluster'],
  overflow:           [OUT_OF_RANGE,        'increment would overflow', 'invalid_argument', 'none', 'cluster'],

  // The member that was asked cannot serve the request, but another one may.
  learner:            [FAILED_PRECONDITION, 'rpc not supported for learner',                                  'unavailable', 'none',     'member'],
  notCapable:         [FAILED_PRECONDITION, 'not capable',                                                    'unavailable', 'none',     'member'],
  notLeader:          [FAILED_PRECONDITION, 'not leader',                                                     'unavailable', 'none',     'member'],
  unhealthy:          [UNAVAILABLE,         'unhealthy cluster',                                              'unavailable', 'none',     'member'],
  watchCancelled:     [CANCELLED,           'watch canceled',                                                 'unavailable', 'none',     'member'],
  // Only Synod has this one.
  diverged:           [UNAVAILABLE,         'this member has diverged from the others',                       'unavailable', 'none',     'member'],
  // The member has stopped waiting for a request that it may have proposed.
  leaderChanged:      [UNAVAILABLE,         'leader changed',                                                 'unavailable', 'possible', 'member'],
  stopped:            [UNAVAILABLE,         'server stopped',                                                 'unavailable', 'possible', 'member'],
  leaderFailed:       [UNAVAILABLE,         'request timed out, possibly due to previous leader failure',     'unavailable', 'possible', 'member'],
  connectionLost:     [UNAVAILABLE,         'request timed out, possibly due to connection lost',             'unavailable', 'possible', 'member'],
  appliedTooLate:     [UNAVAILABLE,         'request timed out, waiting for the applied index took too long', 'unavailable', 'possible', 'member'],
  cancelled:          [CANCELLED,           'request canceled',                                               'unavailable', 'possible', 'member'],
  deadlineExceeded:   [DEADLINE_EXCEEDED,   'context deadline exceeded',                                      'deadline',    'possible', 'member'],
  // While etcd's corruption alarm is raised, all members refuse writes before they apply them.
  corrupt:            [DATA_LOSS,           'corrupt cluster',                                                'corrupt',     'none',     'cluster'],

  // A client with a password logs in again after the next two errors, and repeats its request.
  invalidToken:       [UNAUTHENTICATED,     'invalid auth token',                     'permission_denied', 'none', 'member'],
  oldAuthRevision:    [INVALID_ARGUMENT,    'revision of auth store is old',          'permission_denied', 'none', 'member'],
  userNotFound:       [FAILED_PRECONDITION, 'user name not found',                    'permission_denied', 'none', 'cluster'],
  authNotEnabled:     [FAILED_PRECONDITION, 'authentication is not enabled',          'refused',           'none', 'cluster'],
  invalidApiVersion:  [INVALID_ARGUMENT,    'invalid client api version',             'invalid_argument',  'none', 'cluster'],

  // The rest answer requests that Synod's client does not make: about users, members and downgrades.
  noRootUser:         [FAILED_PRECONDITION, 'root user does not exist',               'refused',           'none', 'cluster'],
  noRootRole:         [FAILED_PRECONDITION, 'root user does not have root role',      'refused',           'none', 'cluster'],
  userExists:         [FAILED_PRECONDITION, 'user name already exists',               'exists',            'none', 'cluster'],
  roleExists:         [FAILED_PRECONDITION, 'role name already exists',               'exists',            'none', 'cluster'],
  roleNotFound:       [FAILED_PRECONDITION, 'role name not found',                    'refused',           'none', 'cluster'],
  emptyRole:          [INVALID_ARGUMENT,    'role name is empty',                     'invalid_argument',  'none', 'cluster'],
  noPermissionGiven:  [INVALID_ARGUMENT,    'permission not given',                   'invalid_argument',  'none', 'cluster'],
  roleNotGranted:     [FAILED_PRECONDITION, 'role is not granted to the user',        'refused',           'none', 'cluster'],
  rightNotGranted:    [FAILED_PRECONDITION, 'permission is not granted to the role',  'refused',           'none', 'cluster'],
  invalidAuthChange:  [INVALID_ARGUMENT,    'invalid auth management',                'invalid_argument',  'none', 'cluster'],
  memberExists:       [FAILED_PRECONDITION, 'member ID already exist',                'exists',            'none', 'cluster'],
  peerUrlExists:      [FAILED_PRECONDITION, 'Peer URLs already exists',               'exists',            'none', 'cluster'],
  invalidMemberUrls:  [INVALID_ARGUMENT,    'given member URLs are invalid',          'invalid_argument',  'none', 'cluster'],
  memberNotFound:     [NOT_FOUND,           'member not found',                       'unknown_server',    'none', 'cluster'],
  notLearner:         [FAILED_PRECONDITION, 'can only promote a learner member',      'refused',           'none', 'cluster'],
  tooManyLearners:    [FAILED_PRECONDITION, 'too many learner members in cluster',    'refused',           'none', 'cluster'],
  badTransferee:      [FAILED_PRECONDITION, 'bad leader transferee',                  'refused',           'none', 'cluster'],
  otherCluster:       [FAILED_PRECONDITION, 'cluster ID mismatch',                    'refused',           'none', 'member'],
  tooFewStarted:      [FAILED_PRECONDITION, 're-configuration failed due to not enough started members',      'refused',          'none', 'cluster'],
  learnerBehind:      [FAILED_PRECONDITION, 'can only promote a learner member which is in sync with leader', 'refused',          'none', 'cluster'],
  badDowngradeFormat: [INVALID_ARGUMENT,    'wrong downgrade target version format',                          'invalid_argument', 'none', 'cluster'],
  badDowngradeTarget: [INVALID_ARGUMENT,    'invalid downgrade target version',                               'invalid_argument', 'none', 'cluster'],
  noClusterVersion:   [FAILED_PRECONDITION, 'cluster version not found during downgrade',                     'refused',          'none', 'cluster'],
  downgrading:        [FAILED_PRECONDITION, 'cluster has a downgrade job in progress',                        'refused',          'none', 'cluster'],
  notDowngrading:     [FAILED_PRECONDITION, 'no inflight downgrade job',                                      'refused',          'none', 'cluster'],
} as const satisfies Record<string, Columns>;

/** Why the store refuses a request. */
export type Refusal = keyof typeof refusals;
export type ErrorName = keyof typeof table;

/**
 * The advice that is appended to an error's message. It must be right for both etcd and Synod, so it names a figure
 * only for errors that etcd does not have.
 */
const advice: Partial<Record<ErrorName, string>> = {
  tooManyOps: 'split the transaction, or on etcd raise --max-txn-ops',
  tooLarge: 'write less at once, or on etcd raise --max-request-bytes',
  noSpace:
    'delete keys and compact, or raise the quota, and on etcd also defragment and disarm the alarm; on Synod, a small heap lowers the default quota',
  noUser: 'the server requires a user and a password',
  tooDeep: 'the limit is 49 levels',
  tooManyKeys: 'the limit is 10 million',
  resultTooLarge: 'read less in one transaction',
  importing: 'wait for synod kv import, or run it again',
  oldMember: 'upgrade and start all servers',
  diverged: 'its log has the remedy',
  notACounter: 'increment needs a safe integer in decimal, such as 42 or -7, or a missing key',
  overflow: 'a counter must stay a safe integer',
  notEmpty: 'import into a new cluster',
};

/** Overrides of the table that apply if the server is known to be Synod. */
const onSynod: Partial<Record<ErrorName, Partial<ErrorMeaning>>> = {
  tooManyOps: { advice: 'the limit is 128' },
  tooLarge: { advice: "Synod's limit is 1.5 MiB" },
  noSpace: {
    effect: 'none',
    advice: 'delete keys and compact, or raise the quota; a small heap lowers the default quota',
  },
  // On Synod, this error means that clients overload the server. Failing over would only overload the next one.
  tooManyRequests: { scope: 'cluster' },
};

/** The kind of server that has given an error. A remote server is `unknown` until it has shown itself to be Synod. */
export type Origin = 'synod' | 'unknown';

export const errorNames = Object.keys(table) as readonly ErrorName[];

export function rowOf(name: ErrorName, origin: Origin): ErrorRow {
  const [grpcStatus, text, code, effect, scope] = table[name];
  const row = { status: grpcStatus, text, code, effect, scope, advice: advice[name] };
  return origin === 'synod' ? { ...row, ...onSynod[name] } : row;
}
