// The replicated state, and its snapshots.
import { ByteReader, ByteWriter, SynodError } from '@synod/kernel';
import { format, knownLevel } from './commands.js';
import { Revisions, type Change } from './revisions.js';

export interface Lease {
  readonly id: bigint;
  /** In seconds. */
  readonly ttl: number;
  /** The index of the command that granted or last renewed it. */
  renewal: number;
  readonly keys: Set<string>;
  /** At least so many milliseconds had passed since that command when the last `age` command was submitted. */
  ageMs?: number;
  /** It ends with its last key, or some time after that. */
  isBound?: boolean;
}

/** A bound lease that has lost its last key. */
export interface Emptied {
  /** The index of the command that took the key. */
  readonly index: number;
  /** At least so many milliseconds had passed since then when the last `age` command was submitted. */
  ms: number;
}

export interface State {
  readonly store: Revisions;
  readonly leases: Map<bigint, Lease>;
  /** By server id. */
  readonly clientUrls: Map<string, string>;
  /** The level of commands that is enabled. Default 1. */
  level?: number;
  /** The index of the last `age` command, or of the `enable` before the first. */
  agedAt?: number;
  /** From level 4 on: the bound leases without a key, by id, in the order in which they lost it. */
  emptied?: Map<bigint, Emptied>;
  /** The last import. It is kept after its end, because its last step may be repeated. */
  import?: Import;
}

export type Contents = Pick<State, 'store' | 'leases'>;

export interface Import {
  readonly id: bigint;
  /** The last step that was applied. */
  step: number;
  /** So many keys, all those before `verifiedTo`, have matched their checksums. */
  verifiedKeys: number;
  verifiedTo: string;
  /** Until the import ends. Meanwhile the state's own store is empty, and is not served. */
  readonly copy: Contents | undefined;
}

const frameBytes = 256 << 10;
/** A request needs several turns of the event loop, so a snapshot takes only a few milliseconds of each. */
const changesPerTurn = 2_000;
const shortBytes = 64;
const beyondAscii = /[\x80-\xff]/;
const records = { start: 0, lease: 1, clientUrl: 2, change: 3, end: 4, level: 5, agedLease: 6, import: 7, emptied: 8 };

export function emptyState(): State {
  return { store: new Revisions(), leases: new Map(), clientUrls: new Map() };
}

/** Appends a change, and moves its key from the lease that it had to the one that it gets. */
export function record({ store, leases }: Contents, change: Change, previous: Change | undefined): void {
  if (previous?.lease) leases.get(previous.lease)?.keys.delete(change.key);
  if (change.lease) leases.get(change.lease)?.keys.add(change.key);
  store.append(change);
}

/**
 * Captures the state at once, and encodes it while commands go on. The result is a sequence of frames, each a 32-bit
 * length and whole records.
 */
export function writeSnapshot(state: State): AsyncIterable<Uint8Array> {
  const { clientUrls, level = 1, agedAt = 0 } = state;
  const { store, leases } = state.import?.copy ?? state;
  const [changes, { revision, compacted }] = [Revisions.view(store), store];
  let writer = new ByteWriter().number(records.start).text(format);
  if (level > 1) writer.number(records.level).number(level).number(agedAt);
  if (state.import) {
    const { id, step, verifiedKeys, verifiedTo, copy } = state.import;
    writer.number(records.import).uint64(id).number(step).number(verifiedKeys).text(verifiedTo).boolean(!!copy);
  }
  for (const { id, ttl, renewal, ageMs = 0, isBound = false } of leases.values()) {
    writer.number(level > 1 ? records.agedLease : records.lease);
    writer.uint64(BigInt.asUintN(64, id)).number(ttl).number(renewal);
    if (level > 1) writer.number(ageMs).boolean(isBound);
  }
  for (const [id, { index, ms }] of state.emptied ?? []) {
    writer.number(records.emptied).uint64(BigInt.asUintN(64, id)).number(index).number(ms);
  }
  for (const [server, url] of clientUrls) writer.number(records.clientUrl).text(server).text(url);
  function* frame(): Generator<Uint8Array> {
    const [length, content] = [Buffer.alloc(4), writer.finish()];
    length.writeUInt32BE(content.length);
    writer = new ByteWriter();
    yield* [length, content];
  }
  const { defer } = Revisions.indexOf(state.store);
  return (async function* () {
    let written = 0;
    for (const { key, value, create, mod, version, lease } of changes) {
      if (writer.length >= frameBytes) yield* frame();
      writer.number(records.change);
      writeLatin1(writer, key);
      writeLatin1(writer, value);
      writer.number(create).number(mod).number(version);
      if (lease === 0n) writer.number(0);
      else writer.uint64(BigInt.asUintN(64, lease));
      written++;
      if (defer && written % changesPerTurn === 0) await new Promise<void>((resolve) => defer(resolve));
    }
    writer
      .number(records.end)
      .number(revision)
      .number(compacted + 1);
    yield* frame();
  })();
}

/** Writes the bytes that a string holds. `text` gives the same for ASCII, and needs no buffer for a short string. */
function writeLatin1(writer: ByteWriter, bytes: string): void {
  if (bytes.length < shortBytes && !beyondAscii.test(bytes)) writer.text(bytes);
  else writer.bytes(Buffer.from(bytes, 'latin1'));
}

/** Throws `SynodError` `config` if the data is not a whole snapshot in this format. `state`: an empty one to fill. */
export async function readSnapshot(data: AsyncIterable<Uint8Array>, state: State = emptyState()): Promise<State> {
  let rest = Buffer.alloc(0);
  let last: number | undefined;
  for await (const chunk of data) {
    rest = Buffer.concat([rest, chunk]);
    while (rest.length >= 4 && rest.length >= 4 + rest.readUInt32BE()) {
      const end = 4 + rest.readUInt32BE();
      last = readFrame(rest.subarray(4, end), state) ?? last;
      rest = rest.subarray(end);
    }
  }
  if (last !== records.end || rest.length > 0) throw foreign();
  return state.import?.copy ? { ...state, store: new Revisions(), leases: new Map() } : state;
}

/** Returns the type of the last record. Changes are read in place, because a `ByteReader` would copy each key and value. */
function readFrame(frame: Buffer, state: State): number | undefined {
  let at = 0;
  const withReader = <T>(read: (reader: ByteReader, state: State) => T): T => {
    const reader = new ByteReader(frame.subarray(at));
    const value = read(reader, state);
    at += reader.at;
    return value;
  };
  const number = (): number => {
    for (let value = 0, scale = 1; at < frame.length && scale < 2 ** 53; scale *= 128) {
      const byte = frame[at++]!;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
    throw new SynodError('corrupt', 'stored record is damaged: a change in the snapshot is incomplete');
  };
  const latin1 = (): string => {
    const length = number();
    return frame.toString('latin1', at, (at += length));
  };
  let type: number | undefined;
  while (at < frame.length) {
    if (frame[at] !== records.change) {
      type = withReader(readRecord);
      continue;
    }
    type = number();
    const key = latin1();
    const previous = state.store.get(key);
    const [value, create, mod, version] = [latin1(), number(), number(), number()];
    let lease = 0n;
    if (frame[at] === 0) at++;
    else lease = withReader((reader) => BigInt.asIntN(64, reader.uint64()));
    record(state, { key: previous?.key ?? key, value, create, mod, version, lease }, previous);
  }
  return type;
}

/** Reads any record but a change. Returns its type. */
function readRecord(reader: ByteReader, state: State): number {
  const { store, leases, clientUrls } = state;
  const type = reader.number();
  if (type === records.lease || type === records.agedLease) {
    const id = BigInt.asIntN(64, reader.uint64());
    const lease = { id, ttl: reader.number(), renewal: reader.number(), keys: new Set<string>() };
    const [ageMs, isBound] = type === records.agedLease ? [reader.number(), reader.boolean()] : [0, false];
    // A spread would give each lease a shape of its own, which takes more memory than the quota counts for it.
    leases.set(id, Object.assign(lease, { ageMs, isBound }));
  } else if (type === records.emptied) {
    state.emptied ??= new Map();
    state.emptied.set(BigInt.asIntN(64, reader.uint64()), { index: reader.number(), ms: reader.number() });
  } else if (type === records.level) {
    [state.level, state.agedAt] = [reader.number(), reader.number()];
    if (state.level > knownLevel) throw new SynodError('config', 'it is a snapshot of a later release of Synod');
  } else if (type === records.import) {
    const [id, step, verifiedKeys, verifiedTo] = [reader.uint64(), reader.number(), reader.number(), reader.text()];
    state.import = { id, step, verifiedKeys, verifiedTo, copy: reader.boolean() ? { store, leases } : undefined };
  } else if (type === records.clientUrl) {
    clientUrls.set(reader.text(), reader.text());
  } else if (type === records.end) {
    store.revision = reader.number();
    store.compact(reader.number() - 1);
  } else if (type !== records.start || reader.text() !== format) {
    throw foreign();
  }
  return type;
}

function foreign(): SynodError {
  return new SynodError('config', `it is not a snapshot of a key-value store in the format ${format}`);
}
