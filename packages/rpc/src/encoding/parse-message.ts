import { SynodError } from '@synod/kernel';

/** Decodes bytes as a generated message type. Throws `SynodError` `invalid_argument`. */
export function parseMessage<Wire>(type: { decode(bytes: Uint8Array): Wire }, bytes: Uint8Array): Wire {
  try {
    return type.decode(bytes);
  } catch (cause) {
    throw new SynodError('invalid_argument', `message cannot be parsed: ${(cause as Error).message}`, { cause });
  }
}
