import { SynodError } from '@synod/kernel';
import {
  initialConfigId,
  type AckMessage,
  type Cell,
  type Incarnation,
  type Item,
  type ConfigId,
  type ReadMessage,
  type ValueItem,
  type ValueMessage,
  type WriteItem,
  type WriteMessage,
} from '@synod/register';
import { checkKey } from '@synod/rpc/internal/encoding/name-checks';
import { asBuffer } from '@synod/rpc/internal/encoding/as-buffer';
import { PackedReader, PackedWriter } from '@synod/rpc/internal/encoding/packed-bytes';
import { nonEmpty, positive, reject } from '@synod/rpc/internal/encoding/wire-checks';
import { Incarnations } from './incarnations.js';

/** The messages of the algorithm itself, which are nearly all the traffic between register nodes. */
export type PackedMessage = ReadMessage | ValueMessage | WriteMessage | AckMessage;

/*
 * A packed message is one byte for the type, and then its fields, as in docs/internals/stored-formats.md. No Protobuf
 * message begins with such a byte, because the lowest three bits of a Protobuf tag are never all set. As Protobuf,
 * these messages cost four times the CPU time.
 */
const types = { read: 0x0f, value: 0x17, write: 0x1f, ack: 0x27, timestamp: 0x2f } as const;

/** The flags before a cell. 0 means that there is no cell. */
const flags = { cell: 1, value: 2, sameLife: 4 } as const;
const allFlags = 7;

const writer = new PackedWriter();
const incarnations = new Incarnations();

export function isPacked(bytes: Uint8Array): boolean {
  return (bytes[0]! & 7) === 7;
}

export function packMessage(message: PackedMessage): Buffer {
  writer.begin(typeOf(message));
  writer.raw(incarnations.bytesOf(message.incarnation));
  switch (message.type) {
    case 'read':
      writeConfigId(message.mark);
      writer.number(message.items.length);
      for (const item of message.items) writeItem(item);
      break;
    case 'value':
      writer.number(message.items.length);
      writeCells(message.items);
      break;
    case 'write':
      writeConfigId(message.mark);
      writer.number(message.items.length);
      writeCells(message.items);
      break;
    case 'ack':
      writer.number(message.items.length);
      for (const item of message.items) writeItem(item);
      break;
  }
  return writer.finish();
}

/** A request for timestamps has its own type, so that it needs no extra byte. */
function typeOf(message: PackedMessage): number {
  return message.type === 'read' && message.timestampOnly ? types.timestamp : types[message.type];
}

/** Throws `SynodError` `invalid_argument`. */
export function unpackMessage(bytes: Uint8Array): PackedMessage {
  const buffer = asBuffer(bytes);
  const reader = new PackedReader(buffer);
  const incarnation = incarnations.read(buffer, reader.skip(8));
  const message = readRest(bytes[0]!, incarnation, reader, buffer);
  reader.done();
  return message;
}

function readRest(type: number, incarnation: Incarnation, reader: PackedReader, bytes: Buffer): PackedMessage {
  switch (type) {
    case types.read:
    case types.timestamp:
      return {
        type: 'read',
        incarnation,
        mark: readConfigId(reader, bytes),
        timestampOnly: type === types.timestamp,
        items: readItems(reader, readItem),
      };
    case types.value:
      return { type: 'value', incarnation, items: readItems(reader, readingValues(bytes)) };
    case types.write:
      return {
        type: 'write',
        incarnation,
        mark: readConfigId(reader, bytes),
        items: readItems(reader, readingWrites(bytes)),
      };
    case types.ack:
      return { type: 'ack', incarnation, items: readItems(reader, () => new Acknowledged(reader, bytes)) };
    default:
      throw new SynodError('invalid_argument', `message has the unknown type ${type}`);
  }
}

/** Reads at least one item. The count is untrusted, so no memory is reserved for it in advance. */
function readItems<I>(reader: PackedReader, read: (reader: PackedReader) => I): I[] {
  const items: I[] = [];
  for (let left = positive(reader.number(), 'items'); left > 0; left--) items.push(read(reader));
  return items;
}

function writeItem({ number, key }: Item): void {
  writer.number(number);
  writer.text(key);
}

function readItem(reader: PackedReader): Item {
  return { number: positive(reader.number(), 'request.number'), key: checkKey(reader.text()) };
}

/** Decodes its key lazily. The requester needs only the number, and the key is used only to trace messages. */
class Acknowledged implements Item {
  readonly number: number;
  readonly #bytes: Buffer;
  readonly #keyAt: number;

  constructor(reader: PackedReader, bytes: Buffer) {
    this.number = positive(reader.number(), 'request.number');
    this.#bytes = bytes;
    this.#keyAt = reader.at;
    reader.skip(reader.number());
  }

  get key(): string {
    return new PackedReader(this.#bytes, this.#keyAt).text();
  }
}

/** Adjacent cells nearly always have the same writer and incarnation, so these are written only when they change. */
function writeCells(items: readonly ValueItem[]): void {
  let before: Cell | undefined;
  for (const item of items) {
    const { cell } = item;
    writeItem(item);
    if (!cell) {
      writer.byte(0);
      continue;
    }
    const isSameLife = before?.writer === cell.writer && before.incarnation === cell.incarnation;
    writer.byte(flags.cell | (cell.value ? flags.value : 0) | (isSameLife ? flags.sameLife : 0));
    writer.number(cell.counter);
    if (!isSameLife) {
      writer.text(cell.writer);
      writer.raw(incarnations.bytesOf(cell.incarnation));
    }
    if (cell.value) {
      writer.number(cell.value.length);
      writer.raw(cell.value);
    }
    before = cell;
  }
}

function readingValues(bytes: Buffer): (reader: PackedReader) => ValueItem {
  let before: Cell | undefined;
  return (reader) => {
    const { number, key } = readItem(reader);
    const cell = readCell(reader, bytes, before);
    before = cell ?? before;
    return { number, key, cell };
  };
}

function readingWrites(bytes: Buffer): (reader: PackedReader) => WriteItem {
  let before: Cell | undefined;
  return (reader) => {
    const { number, key } = readItem(reader);
    const cell = readCell(reader, bytes, before) ?? reject('cell', 'is missing');
    before = cell;
    return { number, key, cell };
  };
}

/** `before` is the previous cell of the message, whose writer and incarnation this one may share. */
function readCell(reader: PackedReader, bytes: Buffer, before: Cell | undefined): Cell | undefined {
  const flag = reader.byte();
  if (flag === 0) return undefined;
  if ((flag & flags.cell) === 0 || flag > allFlags) reject('cell', `has an invalid presence flag: ${flag}`);
  const counter = positive(reader.number(), 'cell.counter');
  const isSameLife = (flag & flags.sameLife) > 0;
  const { writer, incarnation } = isSameLife
    ? (before ?? reject('cell', 'refers to a previous cell, but is the first'))
    : readLife(reader, bytes);
  return { counter, writer, incarnation, value: (flag & flags.value) > 0 ? reader.raw(reader.number()) : undefined };
}

function readLife(reader: PackedReader, bytes: Buffer): Pick<Cell, 'writer' | 'incarnation'> {
  return { writer: nonEmpty(reader.text(), 'cell.writer'), incarnation: incarnations.read(bytes, reader.skip(8)) };
}

/** Writes a configuration's id. It is nearly always that of the initial configuration, which takes only one byte. */
function writeConfigId(mark: ConfigId): void {
  writer.byte(mark === initialConfigId ? 0 : 1);
  if (mark !== initialConfigId) writer.raw(incarnations.bytesOf(mark));
}

function readConfigId(reader: PackedReader, bytes: Buffer): ConfigId {
  const flag = reader.byte();
  if (flag > 1) reject('mark', `has an invalid presence flag: ${flag}`);
  return flag === 1 ? incarnations.read(bytes, reader.skip(8)) : initialConfigId;
}
