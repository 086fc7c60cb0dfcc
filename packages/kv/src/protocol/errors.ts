import { InvariantError, SynodError, type ErrorCode } from '@synod/kernel';
import { recognizeAcrossCopies } from '@synod/kernel/internal/copies';
import { outcomes, withFields, type Outcome } from '@synod/kernel/internal/error-fields';
import { status } from '@synod/rpc/internal/grpc/status';
import { errorNames, rowOf, type ErrorName, type ErrorRow, type Origin, type Refusal } from './error-table.js';

export type { Refusal };

const prefix = 'etcdserver: ';
const namesByText = new Map(errorNames.map((name) => [prefix + rowOf(name, 'unknown').text, name]));

/** An error from error-table.ts: one of etcd's, or one that Synod has added in the same form. */
export class EtcdError extends SynodError {
  static {
    recognizeAcrossCopies(this, 'EtcdError');
  }

  readonly refusal: ErrorName;
  readonly #row: ErrorRow;
  readonly #origin: Origin;

  /**
   * `definite` and `advice` default to the error table. A caller overrides them if it knows more, for example that its
   * request only reads.
   */
  constructor(
    refusal: ErrorName,
    origin: Origin = 'synod',
    definite = rowOf(refusal, origin).effect === 'none',
    advice = rowOf(refusal, origin).advice,
  ) {
    const row = rowOf(refusal, origin);
    const summary = advice ? `${prefix}${row.text}; ${advice}` : prefix + row.text;
    const outcome = outcomeOf(row, definite);
    super(row.code, outcome ? `${summary}; ${outcome}` : summary, { definite });
    this.refusal = refusal;
    this.#row = row;
    this.#origin = origin;
    if (outcome) withFields(this, { outcome, summary });
  }

  /** Whether another endpoint may serve the request. */
  get isOfMember(): boolean {
    return this.#row.scope === 'member';
  }

  withOutcome(definite: boolean): EtcdError {
    return definite === this.definite ? this : new EtcdError(this.refusal, this.#origin, definite);
  }
}

/**
 * Returns the phrase that tells the user whether the request took effect. A plain refusal needs none. "No leader" does,
 * because it may sound like a timeout.
 */
function outcomeOf({ code }: ErrorRow, definite: boolean): Outcome | undefined {
  if (!definite) return outcomes.unknown;
  return code === 'no_quorum' ? outcomes.nothingDone : undefined;
}

/** Ends a call with exactly this gRPC status and text, without a look-up in the error table. */
export class StatusError extends Error {
  readonly code: status;

  constructor(code: status, details: string) {
    super(details);
    this.code = code;
  }
}

/**
 * The error that makes a client fail over to another server. `no leader` would not do, because etcd's Go client ends
 * its watches permanently on that text.
 */
export const stopped: StatusError = new StatusError(status.UNAVAILABLE, 'etcdserver: server stopped');

/**
 * The error of a server that is still behind the cluster. Its status makes a client fail over. etcd has no such text.
 */
export const catchingUp: StatusError = new StatusError(
  status.UNAVAILABLE,
  'this server has not caught up with the cluster yet',
);

/** A call that only Synod has was not run, and the client must use etcd's methods instead. */
export const notOffered: StatusError = new StatusError(status.UNIMPLEMENTED, "use etcd's methods for this call");

/** Whether the error is one that servers are known to send. Receiving it shows that the connection works. */
export function isFromServer(error: unknown): boolean {
  return error instanceof EtcdError || (error instanceof SynodError && error.message.startsWith(catchingUp.message));
}

/** The error of a watch whose store has lost revisions that the watch has already seen, as after a restore. */
export class WentBack extends SynodError {
  static {
    recognizeAcrossCopies(this, 'WentBack');
  }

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
  const row = rowOf(refusal, 'synod');
  return { code: row.status, details: prefix + row.text };
}

/** Maps an error to the entry of the error table that a server sends to its client. */
export function refusalOf(error: SynodError): ErrorName {
  if (error instanceof EtcdError) return error.refusal;
  if (error.code === 'permission_denied') return 'permissionDenied';
  if (error.code === 'diverged' && error.definite) return 'diverged';
  return error.definite ? 'noLeader' : 'timedOut';
}

/** Looks up a server's error text in the error table. The gRPC status is not enough, because many errors share one. */
export function errorIn(details: string): EtcdError | undefined {
  const name = namesByText.get(details);
  return name && new EtcdError(name, 'unknown');
}

/** Whether the cluster was out of reach, so that another attempt may succeed. */
export function isTransient(error: unknown): error is SynodError {
  return error instanceof SynodError && ['unavailable', 'no_quorum', 'not_ready', 'deadline'].includes(error.code);
}

/** Whether the same request may succeed in a moment. */
export function mayPass(error: unknown): boolean {
  return isTransient(error) || (error instanceof EtcdError && error.refusal === 'tooManyRequests');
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
