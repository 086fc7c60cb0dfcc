import { ByteReader, ByteWriter, invariant, SynodError } from '@synod/kernel';
import {
  readBallot,
  readBlock,
  readEntries,
  writeBallot,
  writeBlock,
  writeEntries,
  type Block,
  type ValueCodec,
} from '../block.js';
import type { PaxosMessage, RoundCoverage, Status } from '../messages.js';

type Type = PaxosMessage<unknown>['type'];

/** Every type of message. Its position is the number that is sent for it, so new ones come last. */
export const messageTypes = [
  'prepare',
  'promise',
  'nack',
  'accept',
  'accepted',
  'commit',
  'withdraw',
  'status',
  'fetch',
  'blocks',
  'snapshot',
  'backfill',
  'history',
  'introduce',
  'acquainted',
] as const satisfies readonly Type[];

/**
 * Makes a codec for the messages between servers, from the codec with which values are stored on disk. A message is
 * encoded as its type, ballot and height, followed by the fields of that type. A block is sent as the exact bytes that
 * its hash covers, followed by the hash.
 */
export function messageCodec<T>(values: ValueCodec<T>): {
  encode(message: PaxosMessage<T>): Uint8Array;
  /** Throws `SynodError` `invalid_argument` on bytes that are no message. */
  decode(bytes: Uint8Array): PaxosMessage<T>;
} {
  return {
    encode(message) {
      const writer = new ByteWriter().number(messageTypes.indexOf(message.type));
      writeBallot(writer, message.ballot);
      writeContent(writer.number(message.height), message, values);
      return writer.finish();
    },
    decode(bytes) {
      try {
        const reader = new ByteReader(bytes);
        const message = readMessage(reader, values);
        reader.done();
        return message;
      } catch (error) {
        throw new SynodError('invalid_argument', `cannot decode a message of ${bytes.length} bytes`, { cause: error });
      }
    },
  };
}

function writeContent<T>(writer: ByteWriter, message: PaxosMessage<T>, values: ValueCodec<T>): void {
  switch (message.type) {
    case 'prepare':
    case 'backfill':
      return;
    case 'accepted':
      return void writer.number(message.asked).boolean(message.more);
    case 'withdraw':
      return writeCoverage(writer, message.survey);
    case 'promise': {
      const { accepted, log, more, wants, asked } = message;
      writer.boolean(accepted !== undefined);
      if (accepted) {
        writeBallot(writer, accepted.ballot);
        writeBlock(writer, accepted.block, values);
      }
      writeEntries(writer, log, values);
      writer.boolean(more).boolean(wants).number(asked);
      return writeTime(writer, message.time);
    }
    case 'nack':
      writeBallot(writer, message.promised);
      writer.number(message.promisedFor).number(message.committed);
      return writeBlocks(writer, message.blocks, values);
    case 'accept':
      return writeBlock(writer, message.block, values);
    case 'commit':
      writer.text(message.hash).text(message.next ?? '');
      return writeCoverage(writer, message.survey);
    case 'status':
      return writePoll(writer.text(message.hash), message);
    case 'fetch':
      return void writer.number(message.entries).boolean(message.whole);
    case 'blocks':
    case 'history':
      return writeBlocks(writer, message.blocks, values);
    case 'snapshot':
      writer.text(message.hash);
      writeAll(writer, message.sequences, ([owner, sequence]) => writer.text(owner).number(sequence));
      writeAll(writer, message.members, ([server, { height, disk, address, sequence }]) =>
        writer.text(server).number(height).text(disk).text(address).number(sequence),
      );
      return writeTime(writer.bytes(message.state), message.time);
    case 'introduce':
      return void writer.text(message.identity).boolean(message.established);
    case 'acquainted':
      return void writer.text(message.identity);
  }
}

function readMessage<T>(reader: ByteReader, values: ValueCodec<T>): PaxosMessage<T> {
  const type = messageTypes[reader.number()];
  invariant(type, 'a message has a type');
  const named = { ballot: readBallot(reader), height: reader.number() };
  switch (type) {
    case 'prepare':
    case 'backfill':
      return { type, ...named };
    case 'accepted':
      return { type, ...named, asked: reader.number(), more: reader.boolean() };
    case 'withdraw':
      return { type, ...named, survey: readCoverage(reader) };
    case 'promise':
      return {
        type,
        ...named,
        accepted: reader.boolean() ? { ballot: readBallot(reader), block: readBlock(reader, values) } : undefined,
        log: readEntries(reader, values),
        more: reader.boolean(),
        wants: reader.boolean(),
        asked: reader.number(),
        ...readTime(reader),
      };
    case 'nack':
      return {
        type,
        ...named,
        promised: readBallot(reader),
        promisedFor: reader.number(),
        committed: reader.number(),
        blocks: readBlocks(reader, values),
      };
    case 'accept':
      return { type, ...named, block: readBlock(reader, values) };
    case 'commit':
      return { type, ...named, hash: reader.text(), next: reader.text() || undefined, survey: readCoverage(reader) };
    case 'status':
      return { type, ...named, hash: reader.text(), ...readPoll(reader) };
    case 'fetch':
      return { type, ...named, entries: reader.number(), whole: reader.boolean() };
    case 'blocks':
    case 'history':
      return { type, ...named, blocks: readBlocks(reader, values) };
    case 'snapshot':
      return {
        type,
        ...named,
        hash: reader.text(),
        sequences: readAll(reader, () => [reader.text(), reader.number()] as const),
        members: readAll(reader, () => {
          const server = reader.text();
          const height = reader.number();
          return [server, { height, disk: reader.text(), address: reader.text(), sequence: reader.number() }] as const;
        }),
        state: reader.bytes(),
        ...readTime(reader),
      };
    case 'introduce':
      return { type, ...named, identity: reader.text(), established: reader.boolean() };
    case 'acquainted':
      return { type, ...named, identity: reader.text() };
  }
}

/** Writes an optional time as the last field, so that a message without one needs no extra bytes. */
function writeTime(writer: ByteWriter, time: number | undefined): void {
  if (time !== undefined) writer.number(time);
}

function readTime(reader: ByteReader): { readonly time?: number } {
  return reader.hasMore ? { time: reader.number() } : {};
}

/**
 * Appends the optional `poll` and `answer` of a status. With neither it writes nothing, so a plain status is encoded as
 * in releases that have no polls.
 */
function writePoll(writer: ByteWriter, { poll, answer }: Status): void {
  if (poll === undefined && answer === undefined) return;
  writer.boolean(poll !== undefined);
  if (poll !== undefined) writer.number(poll);
  if (answer) writer.number(answer.poll).boolean(answer.hasAccepted);
}

function readPoll(reader: ByteReader): Pick<Status, 'poll' | 'answer'> {
  if (!reader.hasMore) return {};
  const question = reader.boolean() ? { poll: reader.number() } : {};
  if (!reader.hasMore) return question;
  return { ...question, answer: { poll: reader.number(), hasAccepted: reader.boolean() } };
}

function writeCoverage(writer: ByteWriter, survey: RoundCoverage | undefined): void {
  writer.boolean(survey !== undefined);
  if (!survey) return;
  writeAll(writer, survey.gathered, (server) => writer.text(server));
  writeAll(writer.boolean(survey.more), survey.asked, ([server, number]) => writer.text(server).number(number));
}

function readCoverage(reader: ByteReader): RoundCoverage | undefined {
  if (!reader.boolean()) return undefined;
  return {
    gathered: readAll(reader, () => reader.text()),
    more: reader.boolean(),
    asked: readAll(reader, () => [reader.text(), reader.number()] as const),
  };
}

function writeBlocks<T>(writer: ByteWriter, blocks: readonly Block<T>[], values: ValueCodec<T>): void {
  writeAll(writer, blocks, (block) => writeBlock(writer, block, values));
}

function readBlocks<T>(reader: ByteReader, values: ValueCodec<T>): Block<T>[] {
  return readAll(reader, () => readBlock(reader, values));
}

function writeAll<E>(writer: ByteWriter, list: readonly E[], write: (element: E) => void): void {
  writer.number(list.length);
  list.forEach(write);
}

function readAll<E>(reader: ByteReader, read: () => E): E[] {
  const list: E[] = [];
  for (let left = reader.number(); left > 0; left--) list.push(read());
  return list;
}
