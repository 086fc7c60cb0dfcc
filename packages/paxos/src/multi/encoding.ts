import { ByteReader, ByteWriter, SynodError, type ErrorCode, type RecordCodec } from '@synod/kernel';
import type { Ballot } from '../ballot.js';
import { readBallot, writeBallot, type ValueCodec } from '../block.js';
import type { Batch, Block, Config, Head, Manifest, Member, Plan, Watermark } from './model.js';
import type { Body, Change, Message, Sender, Vote } from './protocol.js';
import type { Garbage, MultiRecord } from './records.js';

// Fields and variants are stored and sent in the order in which they stand here. Never reorder them, and add a new
// variant only at the end of its list.

type Fields<T> = { readonly [K in keyof T]-?: ValueCodec<T[K]> };

const number: ValueCodec<number> = { write: (w, value) => void w.number(value), read: (r) => r.number() };
const boolean: ValueCodec<boolean> = { write: (w, value) => void w.boolean(value), read: (r) => r.boolean() };
const text: ValueCodec<string> = { write: (w, value) => void w.text(value), read: (r) => r.text() };
const name: ValueCodec<string> = { ...text, read: (r) => r.name() };
const bytes: ValueCodec<Uint8Array> = { write: (w, value) => void w.bytes(value), read: (r) => r.bytes() };
const ballot: ValueCodec<Ballot> = { write: writeBallot, read: readBallot };

function optional<T>(codec: ValueCodec<T>): ValueCodec<T | undefined> {
  return {
    write(writer, value) {
      writer.boolean(value !== undefined);
      if (value !== undefined) codec.write(writer, value);
    },
    read: (reader) => (reader.boolean() ? codec.read(reader) : undefined),
  };
}

function list<T>(codec: ValueCodec<T>): ValueCodec<readonly T[]> {
  return {
    write(writer, items) {
      writer.number(items.length);
      for (const item of items) codec.write(writer, item);
    },
    read(reader) {
      const items: T[] = [];
      for (let left = reader.number(); left > 0; left--) items.push(codec.read(reader));
      return items;
    },
  };
}

function oneOf<const T extends string>(...values: T[]): ValueCodec<T> {
  return {
    write: (writer, value) => void writer.number(values.indexOf(value)),
    read(reader) {
      const value = values[reader.number()];
      if (value === undefined) throw new SynodError('corrupt', `expected one of ${values.join(', ')}`);
      return value;
    },
  };
}

function struct<T>(fields: Fields<T>): ValueCodec<T> {
  const keys = Object.keys(fields) as (keyof T)[];
  const codecs = keys.map((key) => fields[key]);
  return {
    write(writer, value) {
      for (let i = 0; i < keys.length; i++) codecs[i]!.write(writer, value[keys[i]!]);
    },
    read(reader) {
      const value = {} as T;
      for (let i = 0; i < keys.length; i++) value[keys[i]!] = codecs[i]!.read(reader);
      return value;
    },
  };
}

function union<T extends { readonly type: string }>(variants: {
  readonly [K in T['type']]: Fields<Omit<Extract<T, { type: K }>, 'type'>>;
}): ValueCodec<T> & { readonly types: readonly T['type'][] } {
  const types = Object.keys(variants) as T['type'][];
  const tag = oneOf(...types);
  const codecs = new Map(types.map((type) => [type, struct(variants[type] as unknown as Fields<T>)]));
  return {
    types,
    write(writer, value) {
      tag.write(writer, value.type);
      codecs.get(value.type)!.write(writer, value);
    },
    read(reader) {
      const type = tag.read(reader);
      return Object.assign(codecs.get(type)!.read(reader), { type });
    },
  };
}

const role = oneOf('voter', 'joining', 'learner');
const members = list(struct<Member>({ id: name, address: name, role, disk: name, since: number, replaces: boolean }));
const config = struct<Config>({ height: number, members });
const watermark = { origin: name, session: number, sequence: number };
const batch = struct<Batch>({ ...watermark, count: number, hasIds: boolean, data: bytes });
const position = { height: number, ballot, index: number, time: number };
const block = struct<Block>({ ...position, previous: ballot, batches: list(batch), members: optional(members) });
const head = struct<Head>({ ...position, hasIds: boolean, config, watermarks: list(struct<Watermark>(watermark)) });
const manifest = struct<Manifest>({
  id: number,
  head,
  chunks: number,
  reserved: number,
  bytes: number,
  checksum: text,
});
const garbage = list(struct<Garbage>({ snapshot: number, from: number, to: number }));
const sender = struct<Sender>({ disk: name, since: optional(number), height: number, ballot });
const change = union<Change>({
  add: { id: text, address: text, learner: optional(boolean) },
  remove: { id: text },
  replace: { id: text, address: text, disk: text },
});
const party = struct<Plan['group'][number]>({ id: name, address: name, disk: name, round: number });
const plan = optional(struct<Plan>({ founders: number, group: list(party) }));
const pledge = { round: number, plan, vote: optional(boolean), knowsCluster: boolean };
const phase = oneOf('starting', 'serving', 'stopping');

const body = union<Body>({
  probe: { at: number },
  stance: { at: number, willing: boolean, promised: ballot, leader: optional(ballot) },
  prepare: { ballot },
  promise: { ballot, accepted: optional(struct<Vote>({ ballot, block })) },
  accept: { ballot, block },
  accepted: { ballot, height: number },
  nack: { promised: ballot },
  heartbeat: { ballot, round: number },
  ack: { ballot, round: number, delayMs: optional(number) },
  takeover: { ballot },
  forward: { batch, since: number, previous: number },
  sync: { id: number },
  synced: { id: number, height: number },
  change: { origin: name, id: number, ballot, base: number, change },
  declined: { origin: name, id: number, ballot, code: text as ValueCodec<ErrorCode>, reason: text },
  fetch: { from: number },
  blocks: { blocks: list(block) },
  offer: { manifest },
  pull: { id: number, index: number },
  chunk: { id: number, index: number, data: bytes },
  introduce: { founders: text },
  acquainted: { founders: text, disk: text },
  join: { address: text, learner: boolean },
  members: { disk: text, config },
  echo: { at: number },
  pledge: { ...pledge, address: name, stance: oneOf('waits', 'consents', 'founds') },
  presence: { session: number, address: name, phase },
  cleared: { since: number, session: number, phase },
});

const end = struct<NonNullable<MultiRecord<'identity'>['end']>>({
  code: oneOf('removed', 'replaced', 'disk_lost'),
  reason: text,
});

const record = union<MultiRecord>({
  log: { head, promised: ballot, accepted: optional(ballot), applied: number },
  block: { block },
  note: { text },
  snapshots: { current: optional(manifest), lastId: number, first: number, garbage, drafts: garbage },
  chunk: { data: bytes },
  identity: { disk: text, founders: text, since: optional(number), session: number, end: optional(end) },
  peer: { id: text, disk: text },
  pledge,
});

/** The types of the messages that travel between servers without the option `instance`. */
export const multiMessageTypes: readonly Message['type'][] = body.types.slice(0, body.types.indexOf('echo'));

export const multiMessageCodec = {
  encode(message: Message): Uint8Array {
    const writer = new ByteWriter();
    sender.write(writer, message.sender);
    body.write(writer, message);
    return writer.finish();
  },
  /** Throws `SynodError` `invalid_argument` if the bytes are no message. */
  decode: (encoded: Uint8Array): Message => readMessage(new ByteReader(encoded)),
};

/** @internal The same codec, for a transport that never reuses the bytes of a message. Large data is not copied. */
export const inPlaceMessageCodec: typeof multiMessageCodec = {
  ...multiMessageCodec,
  decode: (encoded) => readMessage(new InPlaceReader(encoded)),
};

/** From this length on, a copy costs more than a view. */
const leastViewBytes = 16 << 10;

class InPlaceReader extends ByteReader {
  /** The limits on memory count only the data, so a view must fill at least half of the buffer that it keeps alive. */
  override bytes(): Uint8Array {
    const view = this.bytesInPlace();
    const isWorthView = view.length >= leastViewBytes && 2 * view.length >= view.buffer.byteLength;
    return isWorthView ? view : Uint8Array.prototype.slice.call(view);
  }
}

function readMessage(reader: ByteReader): Message {
  try {
    const from = { sender: sender.read(reader) };
    const message = Object.assign(body.read(reader), from);
    reader.done();
    return message;
  } catch (cause) {
    throw new SynodError('invalid_argument', 'not a message of the replicated log', { cause });
  }
}

export const multiRecordCodec: RecordCodec<MultiRecord> = {
  encode: (_key, value, writer) => record.write(writer, value),
  decode(_key, encoded) {
    const reader = new ByteReader(encoded);
    const value = record.read(reader);
    reader.done();
    return value;
  },
};
