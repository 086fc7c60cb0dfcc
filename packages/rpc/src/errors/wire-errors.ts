import type { Metadata, ServiceError } from '@grpc/grpc-js';
import { InvariantError, SynodError, type ErrorCode } from '@synod/kernel';
import { outcomes, withFields, type ErrorFields } from '@synod/kernel/internal/error-fields';
import { grpc } from '../grpc/library.js';
import { status } from '../grpc/status.js';
import { connectionErrors, type ConnectionErrorFields } from '../error-fields.js';
import { httpAnswerError } from './http-answers.js';

/** Trailing metadata that carries a `SynodError` unchanged beside the gRPC status. */
const codeKey = 'synod-code';
const definiteKey = 'synod-definite';
/** Present if the error has the field `isAboutTls`. It is for Synod's own clients, and no part of the public protocol. */
const tlsKey = 'synod-tls';

/** The gRPC status for each error code. A client that does not read Synod's metadata sees only this status. */
const statusOf: Readonly<Record<ErrorCode, status>> = {
  invalid_argument: status.INVALID_ARGUMENT,
  unknown_server: status.NOT_FOUND,
  unknown_account: status.NOT_FOUND,
  wrong_home: status.FAILED_PRECONDITION,
  unknown_key: status.NOT_FOUND,
  unknown_token: status.NOT_FOUND,
  unauthorised: status.PERMISSION_DENIED,
  permission_denied: status.PERMISSION_DENIED,
  exists: status.ALREADY_EXISTS,
  dropped: status.NOT_FOUND,
  never_written: status.FAILED_PRECONDITION,
  id_conflict: status.ALREADY_EXISTS,
  unknown_lease: status.NOT_FOUND,
  compacted: status.OUT_OF_RANGE,
  lock_lost: status.ABORTED,
  not_ready: status.UNAVAILABLE,
  no_quorum: status.UNAVAILABLE,
  disk_lost: status.FAILED_PRECONDITION,
  disk_cut: status.FAILED_PRECONDITION,
  replaced: status.FAILED_PRECONDITION,
  removed: status.FAILED_PRECONDITION,
  diverged: status.UNAVAILABLE,
  corrupt: status.DATA_LOSS,
  storage_failed: status.INTERNAL,
  config: status.FAILED_PRECONDITION,
  refused: status.PERMISSION_DENIED,
  resource_exhausted: status.RESOURCE_EXHAUSTED,
  unavailable: status.UNAVAILABLE,
  deadline: status.DEADLINE_EXCEEDED,
  cancelled: status.CANCELLED,
  internal: status.INTERNAL,
};

/** Error codes for statuses that gRPC itself produced. `UNIMPLEMENTED` means that the other end is no Synod server. */
const codeOf: Readonly<Partial<Record<status, ErrorCode>>> = {
  [status.INVALID_ARGUMENT]: 'invalid_argument',
  [status.UNIMPLEMENTED]: 'refused',
  [status.PERMISSION_DENIED]: 'refused',
  [status.UNAUTHENTICATED]: 'refused',
  [status.RESOURCE_EXHAUSTED]: 'resource_exhausted',
  [status.UNAVAILABLE]: 'unavailable',
  [status.DEADLINE_EXCEEDED]: 'deadline',
  [status.CANCELLED]: 'cancelled',
};

/** Unknown codes, such as those of a newer version, read as `internal`. */
export function readCode(code: string): ErrorCode {
  return isCode(code) ? code : 'internal';
}

/** An error as gRPC servers send it. */
export type StatusWithMetadata = Pick<ServiceError, 'code' | 'details' | 'metadata'>;

/** Converts any error. Rethrows an `InvariantError`, which must stop the process instead of becoming a response. */
export function asSynodError(error: unknown): SynodError {
  if (error instanceof InvariantError) throw error;
  if (error instanceof SynodError) return error;
  const message = error instanceof Error ? error.message : String(error);
  return new SynodError('internal', message, { definite: false, cause: error });
}

/** The error for a malformed response. The outcome of the call is unknown. */
export function senseless(error: unknown): SynodError {
  return new SynodError('internal', asSynodError(error).message, { definite: false, cause: error });
}

export function toStatus(error: unknown): StatusWithMetadata {
  const { code, message, definite } = asSynodError(error);
  const metadata = new (grpc().Metadata)();
  metadata.set(codeKey, code);
  metadata.set(definiteKey, String(definite));
  if (connectionErrors.of(error).isAboutTls) metadata.set(tlsKey, 'true');
  // gRPC libraries retry `UNAVAILABLE` automatically, which could apply an operation with an unknown outcome twice.
  const mayRepeat = definite || statusOf[code] !== status.UNAVAILABLE;
  return { code: mayRepeat ? statusOf[code] : status.DEADLINE_EXCEEDED, details: message, metadata };
}

/** The code of the `SynodError` that a status carries; undefined if it carries none. */
export function codeIn(metadata: Metadata): ErrorCode | undefined {
  const [code] = metadata.get(codeKey);
  return typeof code === 'string' ? readCode(code) : undefined;
}

export interface Failed {
  /** The call changes nothing, so every error is definite. */
  readonly readOnly: boolean;
  /** This side cancelled the call. */
  readonly cancelled: boolean;
  /** @internal It is certain that no server has read the call; see `Delivery`. */
  readonly isUnread?: boolean;
  /** @internal The address has answered this client in gRPC before; see `ServedMethods`. */
  readonly hasServed?: boolean;
}

/** Converts the gRPC error of a call that was sent into a `SynodError`. */
export function fromServiceError(error: ServiceError, failed: Failed): SynodError {
  const ofHttpAnswer = httpAnswerError(error, failed.readOnly, failed.hasServed ?? false);
  if (ofHttpAnswer) return ofHttpAnswer;
  const converted = convert(error, failed);
  const service = unservedService(error);
  if (service !== undefined) connectionErrors.with(converted, { unservedService: service });
  if (error.code === status.UNIMPLEMENTED) connectionErrors.with(converted, { isUnknownMethod: true });
  if (isAboutTls(error)) connectionErrors.with(converted, { isAboutTls: true });
  return withFields(converted, outcomeIn(converted.message));
}

function convert(error: ServiceError, { readOnly, cancelled, isUnread }: Failed): SynodError {
  const code = codeIn(error.metadata);
  if (code !== undefined) {
    const definite = error.metadata.get(definiteKey)[0] === 'true';
    return new SynodError(code, error.details, { definite: definite || readOnly, cause: error });
  }
  if (isUnread) {
    const message = `the server did not accept the call: ${error.details}`;
    return new SynodError('unavailable', message, { definite: true, cause: error });
  }
  const meaning = wasReset(error, cancelled) ? 'unavailable' : (codeOf[error.code] ?? 'internal');
  // A server that does not know the method has done nothing.
  const definite = readOnly || error.code === status.UNIMPLEMENTED;
  const lost = meaning === 'unavailable' ? 'the connection closed before the response arrived: ' : '';
  return new SynodError(meaning, `${lost}${notServed(error) ?? error.details}`, { definite, cause: error });
}

/**
 * Whether the other end has reset the call's stream, or has died. grpc-js turns a reset into a status. Most such
 * statuses differ from those that a server sends only in their text. A reset with `ENHANCE_YOUR_CALM` does not count,
 * because Synod's servers use it to report an overload.
 */
function wasReset({ code, details }: ServiceError, cancelled: boolean): boolean {
  if (code === status.CANCELLED) return !cancelled;
  return /^(Received RST_STREAM with code|Protocol not secure enough)/.test(details);
}

/** Explains the error when a client calls a service that this kind of server lacks, such as registers on a ledger. */
function notServed(error: ServiceError): string | undefined {
  const service = unservedService(error);
  if (service === undefined) return undefined;
  return `this server does not serve ${service === 'ledger' ? service : `${service}s`}: ${error.details}`;
}

/**
 * Returns the Synod service that was called, if the server lacks the method. The server's gRPC library names the method
 * only in the text of its refusal.
 */
function unservedService({ code, details }: ServiceError): ConnectionErrorFields['unservedService'] {
  if (code !== status.UNIMPLEMENTED) return undefined;
  return /method \/synod\.(ledger|register|token)\./.exec(details)?.[1] as ConnectionErrorFields['unservedService'];
}

function isAboutTls({ metadata, details }: ServiceError): boolean {
  if (metadata.get(tlsKey).length > 0) return true;
  // Proxies, and releases up to 0.3.0, send no such metadata. Only their text shows that TLS is the cause.
  return /\bTLS\b|certificate/.test(details);
}

/**
 * Splits an error message into its summary and its outcome. A gRPC status has only one text, so every released server
 * appends the outcome to the message.
 */
function outcomeIn(message: string): ErrorFields {
  const outcome = Object.values(outcomes).find((words) => message.endsWith(`; ${words}`));
  if (outcome === undefined) return {};
  return { outcome, summary: message.slice(0, -`; ${outcome}`.length) };
}

function isCode(code: string): code is ErrorCode {
  return Object.hasOwn(statusOf, code);
}
