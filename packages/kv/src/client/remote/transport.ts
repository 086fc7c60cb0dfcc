// This file defines the interface and the errors that all connections of the client share. It loads no gRPC.
import type { Metadata, ServiceError, StatusObject } from '@grpc/grpc-js';
import { SynodError } from '@synod/kernel';
import { restate } from '@synod/kernel/internal/error-fields';
import { connectionErrors } from '@synod/rpc/internal/error-fields';
import { fromServiceError, type Failed } from '@synod/rpc/internal/errors/wire-errors';
import { catchingUp, errorIn, EtcdError } from '../../protocol/errors.js';
import type { Method, Request, Response } from '../../protocol/protocol.js';

/** An attempt waits this long for the connection, which goes on connecting afterwards. */
export const connectMs = 1_500;
/** The largest message that Synod takes, and etcd by default. */
const defaultRequestLimit = 2 << 20;

const noMetadata: Pick<Metadata, 'get'> = { get: () => [] };

export interface UnaryOptions {
  readonly signal: AbortSignal | undefined;
  readonly timeoutMs: number;
  /** Called when the first bytes of the response have arrived. */
  readonly onBegin?: (() => void) | undefined;
}

/** The client's end of a stream of encoded messages. */
export interface Stream {
  write(message: Buffer): void;
  /** Half-closes the stream: the client sends no more messages. */
  end(): void;
  cancel(): void;
}

export interface StreamListener {
  received(message: Buffer): void;
  /** Comes after the last message. Without an error, the server has ended the stream with OK. */
  ended(error: SynodError | undefined): void;
}

/** One connection to one endpoint, over gRPC, over frames, or simulated. It rejects with `SynodError`. */
export interface Transport {
  unary<M extends Method>(method: M, request: Request<M>, options: UnaryOptions): Promise<Response<M>>;
  open(path: string, listener: StreamListener): Promise<Stream>;
  /** The URLs at which the voting members serve clients. */
  clientUrls(): Promise<string[]>;
  /** While the connection is idle, its open streams do not keep the process alive. */
  setIdle?(isIdle: boolean): void;
  /** Ends all calls and streams with `cancelled`. */
  close(): void;
}

/** The error that a server's status stands for. */
export function errorOf(
  end: Pick<StatusObject, 'code' | 'details'>,
  readOnly: boolean,
  stream: Omit<Failed, 'readOnly'> = { cancelled: false },
): SynodError {
  const error = Object.assign(new Error(end.details), { metadata: noMetadata as Metadata }, end);
  return translated(fromServiceError(error, { readOnly, ...stream }));
}

/**
 * Whether gRPC's error about a too large message concerns the request. A proxy uses the same text for a response that
 * is too large, and then the write has happened.
 */
function isRequestTooLarge(details: string, sizeOfRequest?: () => number): boolean {
  const [, size, limit] = /received message larger than max\D*(\d+) vs\.? (\d+)/i.exec(details) ?? [];
  if (size === undefined) return false;
  return Number(limit) === defaultRequestLimit || Number(size) === sizeOfRequest?.();
}

/** Turns a generic gRPC error into the error that its status and text mean in etcd's protocol. */
export function translated(error: SynodError, sizeOfRequest?: () => number): SynodError {
  const { details = '' } = (error.cause ?? {}) as Partial<ServiceError>;
  // gRPC's libraries report both a too large request and a reset stream as RESOURCE_EXHAUSTED. Only their texts
  // distinguish the cases.
  if (isRequestTooLarge(details, sizeOfRequest)) return new EtcdError('tooLarge', 'unknown');
  if (details === catchingUp.message)
    return new SynodError('unavailable', details, { definite: error.definite, cause: error });
  const { isUnknownMethod, isHttpAnswer } = connectionErrors.of(error);
  if (isUnknownMethod) {
    const message = `this is not the client port of a key-value server: ${details}`;
    const refusal = new SynodError('refused', message, { definite: error.definite, cause: error });
    return connectionErrors.with(refusal, { unservedService: 'kv', ...(isHttpAnswer && { isHttpAnswer }) });
  }
  // A reset stream, a proposal that etcd has dropped and a response that could not be sent have no status of their own.
  const isLost = error.code === 'internal' || (error.code === 'resource_exhausted' && !error.definite);
  const isReset = isLost || details.startsWith('Bandwidth exhausted');
  const unavailable = isReset && restate(error, 'unavailable', { definite: error.definite, cause: error });
  return errorIn(details) ?? (unavailable || error);
}
