import type { SessionRequest, SessionResponse } from '../session/session-wire.js';
import { field, FieldReader, type FieldWriter } from './protobuf-fields.js';

/*
 * The layout that all session frames share: a list (field 1) of items, each with a number (1) and a request or an
 * answer (2). Like `FieldReader`, the decoders throw `SynodError` on any unusual form.
 */

type Items<Request> = SessionRequest<Request>['items'];
type Results<Answer> = SessionResponse<Answer>['results'];
/** Reads a request or an answer that extends to `end`. */
type Decode<T> = (reader: FieldReader, end: number) => T;

export function encodeItems<R>(writer: FieldWriter, items: Items<R>, encode: (request: R) => void): Buffer {
  writer.begin();
  for (const { number, request } of items) encodeNumbered(writer, number, request, encode);
  return writer.finish();
}

export function encodeResults<A>(writer: FieldWriter, results: Results<A>, encode: (answer: A) => void): Buffer {
  writer.begin();
  for (const { number, result } of results) encodeNumbered(writer, number, result, encode);
  return writer.finish();
}

export function decodeItems<R>(bytes: Buffer, decode: Decode<R>): Items<R> {
  return decodeNumbered(bytes, decode, (number, request) => ({ number, request }));
}

export function decodeResults<A>(bytes: Buffer, decode: Decode<A>): Results<A> {
  return decodeNumbered(bytes, decode, (number, result) => ({ number, result }));
}

function encodeNumbered<T>(
  writer: FieldWriter,
  number: number,
  content: T | undefined,
  encode: (content: T) => void,
): void {
  const item = writer.openField(field.sized1);
  writer.numberField(field.number1, number);
  if (content) {
    const start = writer.openField(field.sized2);
    encode(content);
    writer.close(start);
  }
  writer.close(item);
}

function decodeNumbered<T, Item>(bytes: Buffer, decode: Decode<T>, item: (number: number, content: T) => Item): Item[] {
  const reader = new FieldReader(bytes);
  const items: Item[] = [];
  while (reader.hasMore) {
    reader.expect(field.sized1);
    const end = reader.end();
    reader.expect(field.number1);
    const number = reader.number();
    reader.expect(field.sized2);
    reader.last(end);
    items.push(item(number, decode(reader, end)));
    reader.endsAt(end);
  }
  return items;
}
