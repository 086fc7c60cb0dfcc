import { SynodError, type NodeId } from '@synod/kernel';
import type { Incarnation, ReplicaReply, Tag } from '@synod/register';
import { Failure } from '@synod/rpc/internal/gen/synod/common/v1/failure';
import * as wire from '@synod/rpc/internal/gen/synod/register/v1/register_service';
import { writeFailure } from '@synod/rpc/internal/errors/failure-wire';
import type { SessionRequest, SessionResponse } from '@synod/rpc/internal/session/session-wire';
import { field, FieldWriter, type FieldReader } from '@synod/rpc/internal/encoding/protobuf-fields';
import { decodeItems, decodeResults, encodeItems, encodeResults } from '@synod/rpc/internal/encoding/session-frames';
import { nonEmpty, positive, reject } from '@synod/rpc/internal/encoding/wire-checks';
import type { OperationAnswer, OperationOutcome, RegisterOperation } from './operation.js';
import { readOperation, readResult } from './register-wire.js';
import { Incarnations } from './incarnations.js';

/*
 * The frames of register sessions, as in synod/register/v1/register_service.proto. They are nearly all the traffic
 * between clients and servers, so they are encoded and decoded by hand: that avoids an object for each nested message,
 * and costs a fraction of the generated code. The bytes are the same, and anything unusual falls back to generated
 * code. A field that is added to these messages must be written here, too.
 */

type Request = Pick<SessionRequest<RegisterOperation>, 'items'>;
type Response = SessionResponse<OperationAnswer>;

export const registerSession = {
  ...wire.RegisterServiceService.session,
  requestSerialize: ({ items }: Request) => encodeItems(writer, items, encodeOperation),
  requestDeserialize: decodeRequest,
  responseSerialize: (response: Response) => encodeResults(writer, response.results, encodeResult),
  responseDeserialize: decodeResponse,
};

const operations = {
  read: field.sized1,
  write: field.sized2,
  delete: field.sized3,
  consult: field.sized4,
} as const;
const results = {
  read: field.sized1,
  written: field.sized2,
  failure: field.sized3,
  consulted: field.sized4,
} as const;

const writer = new FieldWriter();
/** Converts the incarnations of writers, and the `basis` of replies, which has the same form. */
const incarnations = new Incarnations();
const incarnationBytes = 8;
const maxUint32 = 0xffff_ffff;

/** Throws only if the bytes are not Protobuf. The operations are checked later, so that an invalid one fails alone. */
function decodeRequest(bytes: Buffer): Request {
  try {
    return { items: decodeItems(bytes, decodeOperation) };
  } catch {
    const { items } = wire.SessionRequest.decode(bytes);
    return {
      items: items.map(({ number, request }) => {
        const operation = request?.operation;
        return { number, request: operation && readOperation(operation) };
      }),
    };
  }
}

/**
 * Throws only if the bytes are not Protobuf. A malformed result becomes an `internal` error of that operation alone.
 */
function decodeResponse(bytes: Buffer): Response {
  try {
    return { results: decodeResults(bytes, (reader, end) => decodeResult(reader, bytes, end)) };
  } catch {
    const response = wire.SessionResponse.decode(bytes);
    return { results: response.results.map(({ number, result }) => ({ number, result: readResult(result) })) };
  }
}

function encodeOperation(operation: RegisterOperation): void {
  const asked = writer.openField(operations[operation.type]);
  if (operation.type === 'consult') {
    for (const key of operation.keys) writer.listedText(field.sized1, key);
    writer.numberField(field.number2, operation.timestampOnly ? 1 : 0);
  } else {
    writer.textField(field.sized1, operation.key);
    if (operation.type === 'write' && operation.value.length > 0) writer.bytesField(field.sized2, operation.value);
  }
  writer.close(asked);
}

/** `end` is the end of the item, and so of everything in it. */
function decodeOperation(reader: FieldReader, end: number): RegisterOperation {
  const asked = reader.byte();
  reader.last(end);
  if (asked === operations.consult) return decodeConsult(reader, end);
  reader.expect(field.sized1);
  const key = reader.text();
  let operation: RegisterOperation;
  switch (asked) {
    case operations.read:
      operation = { type: 'read', key };
      break;
    case operations.write:
      operation = { type: 'write', key, value: reader.has(field.sized2, end) ? reader.bytes() : Buffer.alloc(0) };
      break;
    case operations.delete:
      operation = { type: 'delete', key };
      break;
    default:
      return reject('operation', 'is unknown');
  }
  return operation;
}

function decodeConsult(reader: FieldReader, end: number): RegisterOperation {
  const keys: string[] = [];
  while (reader.has(field.sized1, end)) keys.push(reader.text());
  const timestampOnly = reader.has(field.number2, end) && isTrue(reader);
  return { type: 'consult', keys, timestampOnly };
}

/** Reads `true`, encoded as the byte 1. It throws on any other encoding, which leaves the frame to generated code. */
function isTrue(reader: FieldReader): boolean {
  reader.expect(1);
  return true;
}

function encodeResult(outcome: OperationAnswer): void {
  if (outcome instanceof SynodError) {
    writer.bytesField(results.failure, Failure.encode(writeFailure(outcome)).finish());
  } else if (outcome.type === 'value') {
    const read = writer.openField(results.read);
    if (outcome.value) writer.bytesField(field.sized1, outcome.value);
    if (outcome.tag) encodeTag(field.sized2, ...outcome.tag);
    writer.close(read);
  } else if (outcome.type === 'consulted') {
    const consulted = writer.openField(results.consulted);
    for (const reply of outcome.replies) encodeReply(reply);
    writer.close(consulted);
  } else {
    const written = writer.openField(results.written);
    encodeTag(field.sized1, ...outcome.tag);
    writer.close(written);
  }
}

/** `end` is the end of the item, and so of everything in it. */
function decodeResult(reader: FieldReader, bytes: Buffer, end: number): OperationOutcome {
  const ended = reader.byte();
  reader.last(end);
  let outcome: OperationOutcome;
  switch (ended) {
    case results.read: {
      const value = reader.has(field.sized1, end) ? reader.bytes() : undefined;
      const tag = reader.has(field.sized2, end) ? decodeTag(reader) : undefined;
      outcome = { type: 'value', value, tag };
      break;
    }
    case results.written:
      reader.expect(field.sized1);
      outcome = { type: 'written', tag: decodeTag(reader) };
      break;
    case results.consulted:
      outcome = { type: 'consulted', replies: decodeReplies(reader, bytes, end) };
      break;
    default:
      return reject('result', 'is a failure, or unknown');
  }
  return outcome;
}

function encodeReply(reply: ReplicaReply | undefined): void {
  const start = writer.openField(field.sized1);
  if (reply) {
    const { value, timestamp, replicas, basis } = reply;
    if (value) writer.bytesField(field.sized1, value);
    if (timestamp) {
      encodeTag(field.sized2, timestamp.counter, timestamp.writer);
      writer.bytesField(field.sized3, incarnations.bytesOf(timestamp.incarnation));
    }
    writer.numberField(field.number4, replicas);
    writer.bytesField(field.sized5, incarnations.bytesOf(basis));
  }
  writer.close(start);
}

function decodeReplies(reader: FieldReader, bytes: Buffer, end: number): (ReplicaReply | undefined)[] {
  const replies: (ReplicaReply | undefined)[] = [];
  while (reader.has(field.sized1, end)) {
    const ends = reader.end();
    replies.push(reader.at === ends ? undefined : decodeReply(reader, bytes, ends));
  }
  return replies;
}

function decodeReply(reader: FieldReader, bytes: Buffer, end: number): ReplicaReply {
  const value = reader.has(field.sized1, end) ? reader.bytes() : undefined;
  let timestamp: ReplicaReply['timestamp'];
  if (reader.has(field.sized2, end)) {
    const [counter, name] = decodeTag(reader);
    reader.expect(field.sized3);
    timestamp = { counter, writer: name, incarnation: decodeIncarnation(reader, bytes) };
  }
  reader.expect(field.number4);
  const replicas = positive(reader.number(), 'replicas');
  if (replicas > maxUint32) reject('replicas', 'exceed the range of their field');
  reader.expect(field.sized5);
  const basis = decodeIncarnation(reader, bytes);
  reader.endsAt(end);
  return { value, timestamp, replicas, basis };
}

function decodeIncarnation(reader: FieldReader, bytes: Buffer): Incarnation {
  reader.expect(incarnationBytes);
  return incarnations.read(bytes, reader.skip(incarnationBytes));
}

function encodeTag(at: number, counter: number, name: NodeId): void {
  const tag = writer.openField(at);
  writer.numberField(field.number1, counter);
  writer.textField(field.sized2, name);
  writer.close(tag);
}

function decodeTag(reader: FieldReader): Tag {
  const end = reader.end();
  reader.expect(field.number1);
  const counter = positive(reader.number(), 'tag.counter');
  reader.expect(field.sized2);
  const name = nonEmpty(reader.text(), 'tag.writer');
  reader.endsAt(end);
  return [counter, name];
}
