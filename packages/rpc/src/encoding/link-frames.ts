import { PeerServiceService, type Fragment, type LinkRequest } from '../gen/synod/peer/v1/peer.js';
import { field, FieldReader, FieldWriter } from './protobuf-fields.js';

/*
 * The link method of synod/peer/v1/peer.proto. Nearly all its traffic is frames and fragments, which are encoded and
 * decoded by hand: that avoids a copy of each message, and costs a fraction of the generated code. The bytes are the same,
 * and anything unusual falls back to generated code. A field that is added to `Frame` or `Fragment` must be written here,
 * too.
 */

const { requestSerialize, requestDeserialize } = PeerServiceService.link;

export const peerLink = {
  ...PeerServiceService.link,
  requestSerialize: encodeRequest,
  requestDeserialize: decodeRequest,
};

const writer = new FieldWriter();

function encodeRequest(request: LinkRequest): Buffer {
  if (request.content?.$case === 'fragment') return encodeFragment(request.content.value);
  if (request.content?.$case !== 'frame') return requestSerialize(request);
  const { messages, number } = request.content.value;
  writer.begin();
  const frame = writer.openField(field.sized2);
  for (const message of messages) writer.bytesField(field.sized1, message);
  writer.numberField(field.number2, number);
  writer.close(frame);
  return writer.finish();
}

/** Copies the data only once. */
function encodeFragment({ data, last, number }: Fragment): Buffer {
  writer.begin();
  writer.numberField(field.number2, Number(last));
  writer.numberField(field.number3, number);
  const trailer = writer.finish();
  writer.begin();
  if (data.length > 0) writer.numberField(field.sized1, data.length);
  const dataHeader = writer.finish();
  writer.begin(field.sized3);
  writer.number(dataHeader.length + data.length + trailer.length);
  return Buffer.concat([writer.finish(), dataHeader, data, trailer]);
}

/** The messages are views of `bytes`. Throws only if the bytes are not valid Protobuf. */
function decodeRequest(bytes: Buffer): LinkRequest {
  // An exception costs more than the generated code, so the other kinds of request, such as heartbeats, must cause none.
  const tag = bytes[0];
  if (tag !== field.sized2 && tag !== field.sized3) return requestDeserialize(bytes);
  const decode = tag === field.sized2 ? decodeFrame : decodeFragment;
  try {
    return decode(new FieldReader(bytes), bytes.length);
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

function decodeFragment(reader: FieldReader, end: number): LinkRequest {
  reader.expect(field.sized3);
  reader.last(end);
  reader.expect(field.sized1);
  const view = reader.view();
  const last = reader.numberField(field.number2, end) !== 0;
  const number = reader.numberField(field.number3, end);
  reader.endsAt(end);
  // A fragment is kept until its message is whole, and only its own bytes count against the limit of a message.
  const keepsMuchMore = 2 * view.length < view.buffer.byteLength;
  return { content: { $case: 'fragment', value: { data: keepsMuchMore ? Buffer.from(view) : view, last, number } } };
}
