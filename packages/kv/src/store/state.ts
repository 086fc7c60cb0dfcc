// The replicated state, and its snapshots.
import { ByteReader, ByteWriter, SynodError } from '@synod/kernel';
import { format, knownLevel } from './commands.js';
import { LeaseAges } from './lease-ages.js';
import { CompactLease, type Lease } from './lease.js';
import { Revisions, type Change } from './revisions.js';

export type { Lease };

/**
 * Tracks a lease with `isBound` that has lost its last key, and will end soon unless it gets another (see
 * emptied-leases.ts).
 */
export interface Emptied {
  /** The log index of the command that removed the lease's last key. */
  readonly index: number;
  /**
   * A lower bound on the milliseconds between the loss of the last key and the submission of the last `age` command.
   */
  ms: number;
}

export interface State {
  readonly store: Revisions;
  readonly leases: Map<bigint, Lease>;
  /** The URL at which clients reach each server, by server id. */
  readonly clientUrls: Map<string, string>;
  /** The active feature level, which says which commands may be logged. Default: 1. */
  level?: number;
  /** The log index of the last `age` command that took effect or, until there is one, of the first `enable`. */
  agedAt?: number;
  /** @internal The time that the `age` commands have reported. Use `agesOf`. */
  ages?: LeaseAges;
  /**
   * From feature level 4 on: the leases with `isBound` that have lost their last key, by id, in the order of that loss.
   */
  emptied?: Map<bigint, Emptied>;
  /** The last import. It is kept after its end, because its last step may be repeated. */
  import?: Import;
}

export type Contents = Pick<State, 'store' | 'leases'>;

export interface Import {
  readonly id: bigint;
  /** The last step that was applied. */
  step: number;
  /**
   * The number of keys that have matched their checksums so far. These are all the keys that sort before `verifiedTo`.
   */
  verifiedKeys: number;
  verifiedTo: string;
  /**
   * The keys and leases imported so far, or undefined once the import has ended. During the import, the state's own
   * store is empty, and is not served.
   */
  readonly copy: Contents | undefined;
}

const lengthBytes = 4;
const frameBytes = 256 << 10;
/**
 * Writing a snapshot yields to the event loop after this many changes, which take a few milliseconds. A request needs
 * several turns of the loop, so longer slices would delay it several times over.
 */
const changesPerTurn = 2_000;
const shortBytes = 64;
const beyondAscii = /[\x80-\xff]/;
const records = { start: 0, lease: 1, clientUrl: 2, change: 3, end: 4, level: 5, agedLease: 6, import: 7, emptied: 8 };

export function emptyState(): State {
  return { store: new Revisions(), leases: new Map(), clientUrls: new Map() };
}

export function agesOf(state: State): LeaseAges {
  state.ages ??= new LeaseAges();
  return state.ages;
}

/** Makes later `age` commands count for a lease. The lease must be new, or come from a snapshot or an import. */
export function beginAgeing(state: State, lease: Lease): void {
  const { current, previous } = agesOf(state);
  const precedesInterval = state.agedAt !== undefined && lease.renewal < state.agedAt;
  lease.cohort = precedesInterval ? previous : current;
}

/**
 * Returns the lease's own bigint for `id`. Each bigint is a separate allocation, so sharing one among its keys saves
 * memory.
 */
export function sharedLeaseId({ leases }: Contents, id: bigint): bigint {
  if (id === 0n) return 0n;
  return leases.get(id)?.id ?? id;
}

/** Appends a change, and moves its key from the lease that it had to the one that it gets. */
export function record({ store, leases }: Contents, change: Change, previous: Change | undefined): void {
  if (previous?.lease) leases.get(previous.lease)?.keys.delete(change.key);
  const lease = change.lease ? leases.get(change.lease) : undefined;
  if (lease) CompactLease.attach(lease, change.key);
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
    const [length, content] = [Buffer.alloc(lengthBytes), writer.finish()];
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

/**
 * Writes a Latin-1 string as bytes. For short ASCII strings, `writer.text` gives the same encoding without allocating a
 * buffer.
 */
function writeLatin1(writer: ByteWriter, bytes: string): void {
  if (bytes.length < shortBytes && !beyondAscii.test(bytes)) writer.text(bytes);
  else writer.bytes(Buffer.from(bytes, 'latin1'));
}

/**
 * Decodes a snapshot into `state`, which must be empty. Throws `SynodError` `config` if the snapshot is incomplete, or
 * has another format or an unknown feature level, and `corrupt` if the bytes of a record cannot be decoded.
 */
export async function readSnapshot(data: AsyncIterable<Uint8Array>, state: State = emptyState()): Promise<State> {
  let last: number | undefined;
  for await (const frame of framesOf(data)) {
    const reader = new ByteReader(frame);
    while (reader.hasMore) last = readRecord(reader, state);
  }
  if (last !== records.end) throw foreign();
  return state.import?.copy ? { ...state, store: new Revisions(), leases: new Map() } : state;
}

/**
 * Splits a snapshot into its frames. Each is valid only until the next is read, because one buffer is reused to save
 * allocations.
 */
async function* framesOf(data: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let buffer = Buffer.alloc(0);
  let filled = 0;
  for await (const chunk of data) {
    const needed = filled + chunk.length;
    // Grow the buffer by doubling, because the first frame holds all leases, and may span very many chunks.
    if (needed > buffer.length) buffer = Buffer.concat([buffer], Math.max(needed, 2 * buffer.length));
    buffer.set(chunk, filled);
    filled = needed;
    let start = 0;
    while (start + lengthBytes <= filled) {
      const end = start + lengthBytes + buffer.readUInt32BE(start);
      if (end > filled) break;
      yield buffer.subarray(start + lengthBytes, end);
      start = end;
    }
    if (start > 0) buffer.copyWithin(0, start, filled);
    filled -= start;
  }
  if (filled > 0) throw foreign();
}

function readChange(reader: ByteReader, state: State): void {
  const key = reader.latin1();
  const value = reader.latin1();
  const create = reader.number();
  const mod = reader.number();
  const version = reader.number();
  const lease = sharedLeaseId(state, reader.int64());
  const previous = state.store.get(key);
  record(state, { key: previous?.key ?? key, value, create, mod, version, lease }, previous);
}

/** Reads one record of a snapshot into `state`, and returns the record's type. */
function readRecord(reader: ByteReader, state: State): number {
  const { store, leases, clientUrls } = state;
  const type = reader.number();
  if (type === records.change) {
    readChange(reader, state);
  } else if (type === records.lease || type === records.agedLease) {
    const lease = new CompactLease(reader.int64(), reader.number(), reader.number());
    if (type === records.agedLease) {
      lease.ageMs = reader.number();
      lease.isBound = reader.boolean();
    }
    if (!state.import?.copy) beginAgeing(state, lease);
    leases.set(lease.id, lease);
  } else if (type === records.emptied) {
    state.emptied ??= new Map();
    state.emptied.set(reader.int64(), { index: reader.number(), ms: reader.number() });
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
