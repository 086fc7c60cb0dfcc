/**
 * Turns one protocol's messages into bytes and back. The links between nodes carry only bytes and know nothing of the
 * protocol, so they can carry the messages of any protocol that has a codec.
 */
export interface MessageCodec<M> {
  encode(message: M): Uint8Array;
  /** Throws `SynodError` `invalid_argument` if the bytes are not a valid message. */
  decode(bytes: Uint8Array): M;
}
