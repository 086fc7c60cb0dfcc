// A client encodes its requests before gRPC gets them. If an encoder threw within gRPC, the whole stream would end, and with
// an unknown outcome, although nothing of that request was sent.
import { SynodError } from '@synod/kernel';

/** Throws `SynodError` `invalid_argument`. */
export function encodeRequest<Request>(serialize: (request: Request) => Buffer, request: Request): Buffer {
  try {
    return serialize(request);
  } catch (error) {
    throw unencodable(error);
  }
}

/** The definite error for what a check or an encoder has thrown. */
export function unencodable(cause: unknown): SynodError {
  if (cause instanceof SynodError) return cause;
  return new SynodError('invalid_argument', `the request cannot be encoded: ${(cause as Error).message}`, { cause });
}

/** The serializer that gRPC gets instead. */
export function alreadyEncoded(bytes: Buffer): Buffer {
  return bytes;
}
