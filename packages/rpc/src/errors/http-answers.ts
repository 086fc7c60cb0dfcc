// An *HTTP answer* is a response that is not gRPC. It comes from a proxy, or from another program at a wrong port.
//
// No HTTP answer proves that a request was unread, because a proxy can replace any status by any other. Say that S1
// runs a write and dies. nginx then looks for its `error_page` for 502, and answers 404 if that file is missing.
import type { IncomingHttpHeaders } from 'node:http2';
import { SynodError, type ErrorCode } from '@synod/kernel';
import { connectionErrors } from '../error-fields.js';

/** The words with which grpc-js reports an HTTP answer, before the status. It has no field for that. */
const statusPrefix = 'Received HTTP status code ';

/** Whether a response with these headers is an HTTP answer. */
export function isHttpAnswer(headers: IncomingHttpHeaders): boolean {
  if (headers['grpc-status'] !== undefined) return false;
  const hasGrpcType = headers['content-type']?.startsWith('application/grpc') ?? false;
  return Number(headers[':status']) !== 200 || !hasGrpcType;
}

/** The text with which to end a call that has got an HTTP answer. */
export function httpAnswerDetails(headers: IncomingHttpHeaders): string {
  return `${statusPrefix}${Number(headers[':status'])}`;
}

/**
 * The error of a call that an HTTP answer has ended, or undefined if it has ended in another way.
 *
 * @param hasServed - Whether the address has answered this client in gRPC before.
 */
export function httpAnswerError(
  cause: { readonly details: string },
  readOnly: boolean,
  hasServed: boolean,
): SynodError | undefined {
  if (!cause.details?.startsWith(statusPrefix)) return undefined;
  const httpStatus = Number.parseInt(cause.details.slice(statusPrefix.length));
  const message = `a proxy or another program has answered: ${cause.details}`;
  const error = new SynodError(codeOf(httpStatus, hasServed), message, { definite: readOnly, cause });
  const isWrongPort = httpStatus === 404 && !hasServed;
  if (isWrongPort) connectionErrors.with(error, { isUnknownMethod: true });
  return connectionErrors.with(error, { isHttpAnswer: true });
}

function codeOf(httpStatus: number, hasServed: boolean): ErrorCode {
  // The proxy denies this client access, which waiting does not change.
  if (httpStatus === 401 || httpStatus === 403) return 'refused';
  // The proxy is overloaded, or cannot reach a server.
  if (httpStatus === 429 || httpStatus >= 500) return 'unavailable';
  // The port is right, so the fault may pass. For example, Traefik answers 404 until it has loaded its routes.
  if (hasServed) return 'unavailable';
  return httpStatus === 404 ? 'refused' : 'internal';
}
