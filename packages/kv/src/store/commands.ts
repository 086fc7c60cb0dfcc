import { ByteReader, ByteWriter, SynodError } from '@synod/kernel';
import { invalid } from '@synod/kernel/internal/arguments';
import type { Codec } from '@synod/replica';
import { pb, type Request } from '../protocol/protocol.js';
import { wireOf } from '../protocol/wire.js';

/** Names the format of commands and snapshots, and the behaviour of `apply`. */
export const format = 'kv-1';

/**
 * The highest feature level, and so the set of commands, that this release supports. The first release of `kv-1` has
 * level 1. The commands of a higher level are logged only after an `enable` of it, so the format keeps its name, and
 * servers are upgraded one at a time.
 */
export const knownLevel = 5;
/** The feature level from which the command `import` may be logged. */
export const importLevel = 3;
/**
 * From this feature level on, the lease of a write with `ttl` outlives its last key for a while (see
 * emptied-leases.ts).
 */
export const emptiedLevel = 4;
/** The feature level from which the commands `lockJoin` and `lockLeave` may be logged. */
export const lockLevel = 5;

/**
 * The requests of etcd's API that are logged as Protobuf. A request's index in this array is its stored type number, so
 * the order must not change.
 */
const requests = [
  ['deleteRange', pb.DeleteRangeRequest],
  ['txn', pb.TxnRequest],
  ['compact', pb.CompactionRequest],
  ['leaseGrant', pb.LeaseGrantRequest],
  ['leaseRevoke', pb.LeaseRevokeRequest],
  ['leaseKeepAlive', pb.LeaseKeepAliveRequest],
] as const;
/**
 * The stored type numbers of further commands. A put has a custom encoding, because the generated Protobuf code
 * allocates several buffers for each.
 */
const [putType, expireType, advertiseType, enableType, bindType, ageType, importType] = [6, 7, 8, 9, 10, 11, 12];
const grantType = requests.findIndex(([name]) => name === 'leaseGrant');
/** The tags of the fields of `LeaseGrantRequest`. */
const grantTags = { ttl: 8, id: 16 };
const lockTypes = { lockJoin: 13, lockLeave: 14 };

/**
 * A value of `poll.question` that means "no poll". Release 0.5.0 appends a report of its heap after the poll of an
 * `advertise` command, and writes this placeholder if the command has no poll.
 */
const noQuestion = Number.MAX_SAFE_INTEGER;

export type LoggedMethod = 'put' | 'import' | 'lockJoin' | 'lockLeave' | (typeof requests)[number][0];

/**
 * A client's request. The server that received the request has set `quotaBytes`: its own quota, plus any room from
 * `backlogRoomFor`. All servers apply that limit, so that they accept or refuse the request alike.
 */
type RequestCommand = {
  [M in LoggedMethod]: { readonly type: M; readonly request: Request<M>; readonly quotaBytes: number };
}[LoggedMethod];

/** A command of the log, which the state machine applies. */
export type Command =
  | RequestCommand
  /** Revokes a lease, unless it has been renewed since the command with the index `renewal`. */
  | { readonly type: 'expire'; readonly id: bigint; readonly renewal: number }
  /**
   * Records where clients reach a server. With `poll`, the command also carries the leader's question for the servers'
   * feature levels, or a server's answer. Releases with only level 1 ignore `poll`.
   */
  | { readonly type: 'advertise'; readonly server: string; readonly url: string; readonly poll?: Poll | undefined }
  /**
   * Raises the feature level to one that all members support. Also acts as a `bind` for the leases of earlier writes
   * with `ttl`.
   */
  | { readonly type: 'enable'; readonly level: number }
  /**
   * This command makes a lease end when it loses its last key, and needs feature level 2. From level 4 on, the lease
   * ends some time after that loss, unless it gets another key.
   */
  | { readonly type: 'bind'; readonly id: bigint }
  /**
   * From feature level 2: ages the leases by `ms`, the time since the `age` command at the log index `since`. Ignored
   * if another `age` command has been applied since then, so that no time counts twice.
   */
  | { readonly type: 'age'; readonly since: number; readonly ms: number };

/**
 * A server's highest feature level. `question` is 0 in the leader's question, and in an answer it is the question's log
 * index.
 */
interface Poll {
  readonly question: number;
  readonly level: number;
}

type Advertise = Extract<Command, { type: 'advertise' }>;

const operationCases: readonly unknown[] = ['requestRange', 'requestPut', 'requestDeleteRange', 'requestTxn'];
const targetCases: readonly unknown[] = ['version', 'createRevision', 'modRevision', 'value', 'lease'];

/**
 * Throws if a transaction has an operation or a comparison of an unknown kind. Protobuf would silently leave that part
 * out, and an empty operation in the log would stop every server that applies it.
 */
function checkTxn({ compare, success, failure }: pb.TxnRequest): void {
  for (const { targetUnion } of compare) {
    if (targetUnion && !targetCases.includes(targetUnion.$case)) {
      throw invalid('targetUnion', `have one of the cases ${targetCases.join(', ')}`, targetUnion);
    }
  }
  checkOperations(success);
  checkOperations(failure);
}

function checkOperations(operations: pb.TxnRequest['success']): void {
  for (const { request } of operations) {
    if (!operationCases.includes(request?.$case)) {
      throw invalid('request', `have one of the cases ${operationCases.join(', ')}`, request);
    }
    if (request?.$case === 'requestTxn') checkTxn(request.value);
  }
}

/** The stored form of commands. */
export const commandCodec: Codec<Command> = {
  decodesInPlace: true,
  encodesAnew: true,
  encode(command) {
    const writer = new ByteWriter();
    if (command.type === 'put') {
      const { key, value, lease, prevKv, ignoreValue, ignoreLease } = command.request;
      writer.number(putType).number(command.quotaBytes).uint64(BigInt.asUintN(64, lease));
      return writer
        .boolean(prevKv)
        .boolean(ignoreValue)
        .boolean(ignoreLease)
        .number(key.length)
        .raw(key)
        .raw(value)
        .finish();
    }
    if (command.type === 'expire') {
      return writer.number(expireType).uint64(BigInt.asUintN(64, command.id)).number(command.renewal).finish();
    }
    if (command.type === 'advertise') return writeAdvertise(writer, command).finish();
    if (command.type === 'enable') return writer.number(enableType).number(command.level).finish();
    if (command.type === 'bind') return writer.number(bindType).uint64(BigInt.asUintN(64, command.id)).finish();
    if (command.type === 'age') return writer.number(ageType).number(command.since).number(command.ms).finish();
    if (command.type === 'import') {
      const request = pb.ImportRequest.encode(command.request).finish();
      return writer.number(importType).number(command.quotaBytes).raw(request).finish();
    }
    if (command.type === 'txn') checkTxn(command.request);
    const isOfLock = command.type === 'lockJoin' || command.type === 'lockLeave';
    const type = isOfLock ? lockTypes[command.type] : requests.findIndex(([name]) => name === command.type);
    const request = wireOf(command.type).requestSerialize(command.request);
    return writer.number(type).number(command.quotaBytes).raw(request).finish();
  },
  decode(bytes) {
    const reader = new ByteReader(bytes);
    const type = reader.number();
    if (type === putType) return readPut(reader, bytes);
    if (type === grantType) return readGrant(reader);
    if (type === lockTypes.lockJoin) return readLockCall('lockJoin', reader, bytes);
    if (type === lockTypes.lockLeave) return readLockCall('lockLeave', reader, bytes);
    if (type === expireType) return { type: 'expire', id: reader.int64(), renewal: reader.number() };
    if (type === advertiseType) return readAdvertise(reader);
    if (type === enableType) return { type: 'enable', level: reader.number() };
    if (type === bindType) return { type: 'bind', id: reader.int64() };
    if (type === ageType) return { type: 'age', since: reader.number(), ms: reader.number() };
    const [name, message] = type === importType ? (['import', pb.ImportRequest] as const) : (requests[type] ?? []);
    if (!message) throw new SynodError('corrupt', `${type} is not a type of command in ${format}`);
    const quotaBytes = reader.number();
    return { type: name, quotaBytes, request: message.decode(bytes.subarray(reader.at)) } as Command;
  },
};

function writeAdvertise(writer: ByteWriter, { server, url, poll }: Advertise): ByteWriter {
  writer.number(advertiseType).text(server).text(url);
  return poll ? writer.number(poll.question).number(poll.level) : writer;
}

/**
 * Decodes an `advertise` command. Ignores any bytes after the poll, where release 0.5.0 has put a report of its heap.
 */
function readAdvertise(reader: ByteReader): Advertise {
  const plain: Advertise = { type: 'advertise', server: reader.text(), url: reader.text() };
  if (!reader.hasMore) return plain;
  const poll = { question: reader.number(), level: reader.number() };
  return poll.question === noQuestion ? plain : { ...plain, poll };
}

function readPut(reader: ByteReader, bytes: Uint8Array): Command {
  const quotaBytes = reader.number();
  const lease = reader.int64();
  const [prevKv, ignoreValue, ignoreLease] = [reader.boolean(), reader.boolean(), reader.boolean()];
  const keyEnd = reader.number() + reader.at;
  const buffer = bufferOf(bytes);
  const [key, value] = [buffer.subarray(reader.at, keyEnd), buffer.subarray(keyEnd)];
  return { type: 'put', quotaBytes, request: { key, value, lease, prevKv, ignoreValue, ignoreLease } };
}

/**
 * Decodes a lease grant without the generated Protobuf code, which is slow. Each write with a `ttl` has a grant, so a
 * replay may read as many grants as puts.
 */
function readGrant(reader: ByteReader): Command {
  const quotaBytes = reader.number();
  const request = { TTL: 0n, ID: 0n };
  while (reader.hasMore) {
    const tag = reader.number();
    if (tag === grantTags.ttl) request.TTL = reader.int64();
    else if (tag === grantTags.id) request.ID = reader.int64();
    else throw new SynodError('corrupt', `${tag} is not the tag of a field of a grant`);
  }
  return { type: 'leaseGrant', quotaBytes, request };
}

function readLockCall(type: keyof typeof lockTypes, reader: ByteReader, bytes: Uint8Array): Command {
  const quotaBytes = reader.number();
  const request = wireOf(type).requestDeserialize(bufferOf(bytes).subarray(reader.at));
  return { type, quotaBytes, request } as Command;
}

function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}
