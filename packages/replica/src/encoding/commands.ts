import { isUint8Array } from 'node:util/types';
import { ByteReader, ByteWriter, SynodError } from '@synod/kernel';
import type { Batch } from '@synod/paxos/multi';
import type { Codec } from '../options.js';
import { messageOf } from './message-of.js';
import type { Notice } from './notices.js';
import { deserializeOrHalt, haltForRefusedHeader, isPortable, serializePortably } from './serializer.js';
import type { VersionTag } from './version-tag.js';

const maxCommandBytes = 1.5 * 2 ** 20;

/**
 * A codec that keeps JavaScript's built-in types, as `structuredClone` does: bytes, BigInt, Date, Map, Set,
 * `undefined`, `Infinity` and `NaN`. Instances of classes arrive as plain objects. It also suits a snapshot.
 *
 * Node and Deno read each other's bytes, for the types that both versions have. Bun has a format of its own, so `encode` warns
 * there, and `decode` throws a `HaltError` for the bytes of the other kind of runtime.
 *
 * @example
 * ```ts
 * import { structuredCodec } from '@synod/replica';
 *
 * console.log(structuredCodec.decode(structuredCodec.encode({ ttl: Infinity }))); // { ttl: Infinity }
 * ```
 */
export const structuredCodec = {
  /** Serializes a value. Throws if it holds something that cannot be cloned, such as a function. */
  encode: (value: unknown): Uint8Array => {
    const bytes = serializePortably(value);
    if (!isPortable(bytes)) warnOfOwnFormat();
    return bytes;
  },
  /**
   * Reads a value that `encode` has written. Throws for invalid bytes, and a `HaltError` for another runtime's format.
   */
  decode: <T>(bytes: Uint8Array): T => deserializeOrHalt(bytes) as T,
};

let hasWarnedOfOwnFormat = false;

function warnOfOwnFormat(): void {
  if (hasWarnedOfOwnFormat) return;
  hasWarnedOfOwnFormat = true;
  const problem = 'structuredCodec writes the format of Bun, which Node cannot read';
  const advice = 'Keep all servers and their data on Bun, or use JSON or a codec of your own';
  process.emitWarning(`${problem}. ${advice}`, { code: 'SYNOD_UNPORTABLE_CODEC' });
}

/** A command on its way into a batch: JSON, or the bytes of a codec. */
export interface Encoded {
  readonly data: string | Uint8Array;
  readonly id: string | undefined;
}

/** The commands of a batch. */
export interface Decoded<Command> {
  /** The application's version that is to apply the batch. Undefined if Synod 0.2.0 or older wrote it. */
  readonly version: VersionTag | undefined;
  /** The library's own log entry, such as a version switch. Only a batch without commands carries one. */
  readonly notice: Notice | undefined;
  /** The command ids, indexed by position in the batch. A command without an id leaves a hole. */
  readonly ids: readonly (string | undefined)[];
  /** Whether a codec has encoded the commands. JSON batches never use the codec, so an existing log can adopt one. */
  readonly needsCodec: boolean;
  /** Decodes one command. Throws what the codec throws, or a `HaltError` if only another runtime can read it. */
  readonly command: (place: number, codec: Codec<Command> | undefined) => Command;
}

/**
 * Encodes a command with the codec, or as JSON. Throws `SynodError` `invalid_argument` if the encoding fails, or its
 * result exceeds `maxCommandBytes`.
 */
export function encodeCommand<Command>(command: Command, codec: Codec<Command> | undefined): Encoded['data'] {
  let data: unknown;
  let cause: unknown;
  try {
    data = codec ? codec.encode(command) : JSON.stringify(command);
  } catch (error) {
    cause = error;
  }
  if (typeof data === 'string' && !codec) {
    return data.length * 3 <= maxCommandBytes ? data : withinLimit(data, Buffer.byteLength(data));
  }
  // Copy the bytes, because a codec may reuse its buffer.
  if (isUint8Array(data)) return withinLimit(codec?.encodesAnew ? data : Buffer.from(data), data.length);
  const why = cause === undefined ? '' : `: ${messageOf(cause)}`;
  const problem = !codec
    ? `a command must be JSON-serializable, got ${typeof command}`
    : cause === undefined
      ? `\`codec.encode\` must return bytes for a command, got ${typeof data}`
      : 'the codec cannot encode the command';
  throw new SynodError('invalid_argument', problem + why, { cause });
}

function withinLimit<T>(data: T, bytes: number): T {
  if (bytes <= maxCommandBytes) return data;
  throw new SynodError(
    'invalid_argument',
    `value is too large: ${bytes} bytes, limit ${maxCommandBytes} (messageBytes)`,
  );
}

/**
 * Packs commands that are all JSON or all bytes. The data holds the number of command ids, each id after its position
 * in the batch, a flag for JSON, and then one JSON array or the bytes of each command. The version comes last, where
 * release 0.2.0 ignores it.
 */
export function packBatch(
  commands: readonly Encoded[],
  version?: VersionTag,
): Pick<Batch, 'count' | 'hasIds' | 'data'> {
  const writer = new ByteWriter();
  const ids = commands.reduce((sum, { id }) => (id === undefined ? sum : sum + 1), 0);
  writer.number(ids);
  if (ids > 0) for (const [place, { id }] of commands.entries()) if (id !== undefined) writer.number(place).text(id);
  const isJson = typeof commands[0]!.data === 'string';
  writer.boolean(isJson);
  if (isJson) writer.text(`[${commands.map(({ data }) => data).join(',')}]`);
  else for (const { data } of commands) writer.bytes(data as Uint8Array);
  if (version !== undefined) writer.boolean(version !== null).text(version ?? '');
  return { count: commands.length, hasIds: ids > 0, data: writer.finish() };
}

/** Packs a batch without commands, and appends the notice as JSON. */
export function packNotice(notice: Notice, version: VersionTag): Pick<Batch, 'count' | 'hasIds' | 'data'> {
  const writer = new ByteWriter().number(0).boolean(true).text('[]');
  writer.boolean(version !== null).text(version ?? '');
  return { count: 0, hasIds: false, data: writer.text(JSON.stringify(notice)).finish() };
}

export function unpackBatch<Command>({ count, data }: Batch): Decoded<Command> {
  const reader = new ByteReader(data);
  const ids: (string | undefined)[] = [];
  for (let left = reader.number(); left > 0; left--) ids[reader.number()] = reader.text();
  const commands = reader.boolean() ? (JSON.parse(reader.text()) as Command[]) : undefined;
  const encoded: Uint8Array[] = [];
  if (!commands) while (encoded.length < count) encoded.push(reader.bytesInPlace());
  const version = reader.hasMore ? readVersion(reader) : undefined;
  const notice = count === 0 && reader.hasMore ? (JSON.parse(reader.text()) as Notice) : undefined;
  const command: Decoded<Command>['command'] = (place, codec) =>
    commands ? commands[place]! : decodeWith(codec!, encoded[place]!);
  return { ids, version, notice, needsCodec: !commands, command };
}

function decodeWith<Command>(codec: Codec<Command>, bytes: Uint8Array): Command {
  try {
    // Copy the bytes unless the codec sets `decodesInPlace`, because a codec may keep or change them, or read their
    // whole underlying `buffer`.
    return codec.decode(codec.decodesInPlace ? bytes : Uint8Array.prototype.slice.call(bytes));
  } catch (error) {
    throw haltForRefusedHeader(bytes, error) ?? error;
  }
}

function readVersion(reader: ByteReader): VersionTag {
  const hasVersion = reader.boolean();
  const text = reader.text();
  return hasVersion ? text : null;
}
