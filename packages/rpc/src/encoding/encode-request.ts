// A client encodes its requests before it passes them to gRPC. If an encoder threw inside gRPC, the whole stream would
// end with an unknown outcome, although nothing of that request was sent.
import { SynodError } from '@synod/kernel';

/** Throws `SynodError` `invalid_argument`. */
export function encodeRequest<Request>(serialize: (request: Request) => Buffer, request: Request): Buffer {
  try {
    return serialize(request);
  } catch (error) {
    throw unencodable(error);
  }
}

/** Converts what a check or an encoder has thrown into a `SynodError`. It is definite, because nothing was sent. */
export function unencodable(cause: unknown): SynodError {
  if (cause instanceof SynodError) return cause;
  return new SynodError('invalid_argument', `the request cannot be encoded: ${(cause as Error).message}`, { cause });
}

/** The serializer to give to gRPC for requests that are already encoded. */
export function alreadyEncoded(bytes: Buffer): Buffer {
  return bytes;
}
