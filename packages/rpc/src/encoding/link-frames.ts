import { PeerServiceService, type LinkRequest } from '../gen/synod/peer/v1/peer.js';
import { field, FieldReader, FieldWriter } from './protobuf-fields.js';

/*
 * The link method of synod/peer/v1/peer.proto. Nearly all its traffic is frames, which are encoded and decoded by hand:
 * that avoids a copy of each message, and costs a fraction of the generated code. The bytes are the same, and anything
 * unusual falls back to generated code. A field that is added to `Frame` must be written here, too.
 */

const { requestSerialize, requestDeserialize } = PeerServiceService.link;

export const peerLink = {
  ...PeerServiceService.link,
  requestSerialize: encodeRequest,
  requestDeserialize: decodeRequest,
};

const writer = new FieldWriter();

function encodeRequest(request: LinkRequest): Buffer {
  if (request.content?.$case !== 'frame') return requestSerialize(request);
  const { messages, number } = request.content.value;
  writer.begin();
  const frame = writer.openField(field.sized2);
  for (const message of messages) writer.bytesField(field.sized1, message);
  writer.numberField(field.number2, number);
  writer.close(frame);
  return writer.finish();
}

/** The messages are views of `bytes`. Throws only if the bytes are not valid Protobuf. */
function decodeRequest(bytes: Buffer): LinkRequest {
  try {
    return decodeFrame(new FieldReader(bytes), bytes.length);
  } catch {
    return requestDeserialize(bytes);
  }
}

function decodeFrame(reader: FieldReader, end: number): LinkRequest {
  reader.expect(field.sized2);
  reader.last(end);
  const messages: Buffer[] = [];
  while (reader.has(field.sized1, end)) messages.push(reader.view());
  const number = reader.numberField(field.number2, end);
  reader.endsAt(end);
  return { content: { $case: 'frame', value: { messages, number } } };
}
