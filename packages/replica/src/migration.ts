import {
  ByteReader,
  ByteWriter,
  SynodError,
  type KeyRange,
  type NodeId,
  type Storage,
  type StorageWrite,
} from '@synod/kernel';
import {
  compareBallots,
  liveKeys,
  noBallot,
  nodeOfKey,
  paxosKeys,
  paxosRecordCodec,
  type Block as OldBlock,
  type PaxosRecord,
} from '@synod/paxos';
import {
  advance,
  firstHead,
  memberOf,
  multiKeys,
  multiRecordCodec,
  type Batch,
  type Block,
  type Head,
  type Member,
  type MultiRecord,
} from '@synod/paxos/multi';
import type { StoreUpgrade } from '@synod/server/embed';
import { packBatch } from './encoding/commands.js';

type Founders = readonly Pick<Member, 'id' | 'address'>[];
type OldRecord<K extends PaxosRecord<string>['kind']> = Extract<PaxosRecord<string>, { kind: K }>;

/** The migration writes its batch as soon as that has reached this many records or bytes. */
const page = { records: 2_000, bytes: 1 << 20 };

const oldCodec = paxosRecordCodec<string>({
  write: (writer, text) => void writer.text(text),
  read: (reader) => reader.text(),
});
const oldPeers: KeyRange = { from: 'state/paxos/peer/', to: 'state/paxos/peer0' };
const oldOutcomesKey = (height: number): string => `outcomes/${height.toString(16).padStart(14, '0')}`;

/**
 * The upgrade from `replica-1`, in which each block took a Paxos round of its own.
 *
 * A new block depends only on the old blocks up to its height, so servers that stopped at different heights still
 * agree. The exception is the addresses of the initial members: `replica-1` did not store them, so a block that changes
 * the members takes them from `founders`.
 *
 * @param founders - The servers in the options. Empty for a server that starts with `join` or `discover`.
 * @param onDone - Receives the height of the migrated log.
 */
export function fromReplica1(self: NodeId, founders: Founders, onDone: (height: number) => void): StoreUpgrade {
  const names = founders.map(({ id }) => id).join(' ');
  return {
    from: 'replica-1',
    difference(before) {
      // `before` is normally the list of server ids. If the old release ended before it had stored that list, this
      // release has stored its own value, `replica-2`, which is no conflict.
      if (before === names || before === 'replica-2') return undefined;
      return `servers ${before}, ${names === '' ? 'so it needs `servers` instead of `join`' : `not ${names}`}`;
    },
    async run(storage) {
      const migration = new Migration(storage, self, founders);
      await migration.run();
      onDone(migration.height);
    },
  };
}

/**
 * Converts a store to the new format in several writes. An old block is deleted in the write that stores its new form,
 * and the record `multi/log` holds the progress, so an interrupted migration resumes at the next start.
 */
class Migration {
  readonly #storage: Storage;
  readonly #self: NodeId;
  readonly #founders: Founders;
  #log: MultiRecord<'log'>;
  #batch: StorageWrite[] = [];
  #bytes = 0;

  constructor(storage: Storage, self: NodeId, founders: Founders) {
    this.#storage = storage;
    this.#self = self;
    this.#founders = founders;
    const stored = storage.get(multiKeys.log);
    this.#log = stored
      ? (multiRecordCodec.decode(multiKeys.log, stored) as MultiRecord<'log'>)
      : { type: 'log', head: firstHead(founders), promised: noBallot, accepted: undefined, applied: 0 };
  }

  get height(): number {
    return this.#log.head.height;
  }

  async run(): Promise<void> {
    // Every old store with data has an identity record, which `#moveState` deletes in the write that completes the
    // conversion. So without one, nothing is left to convert.
    const identity = this.#old(paxosKeys.identity, 'identity');
    if (identity) {
      await this.#moveBlocks();
      await this.#moveState(identity);
    }
    // Delete the remaining old records. They include this server's queue of submitted commands, which is safe to drop:
    // a command that is in no block was never acknowledged.
    for await (const [key] of this.#storage.scan(liveKeys)) {
      this.#remove(key);
      if (this.#isFull) await this.#write();
    }
    await this.#write();
  }

  async #moveBlocks(): Promise<void> {
    const last = this.#old(paxosKeys.head, 'head')?.height ?? 0;
    while (this.height < last) {
      const height = this.height + 1;
      const old = this.#old(paxosKeys.block(height), 'block')?.block;
      if (old?.height !== height) throw new SynodError('corrupt', `block ${height} of ${last} is missing`);
      const block = convert(old, this.#log.head);
      this.#remove(paxosKeys.block(height));
      this.#put(multiKeys.block(height), { type: 'block', block });
      this.#log = { ...this.#log, head: advance(this.#log.head, block), applied: this.#moveOutcomes(height) };
      if (!this.#isFull) continue;
      this.#put(multiKeys.log, this.#log);
      await this.#write();
    }
  }

  /**
   * Converts one block's record of throws into a note (see `apply/replay-check.ts`). Returns the height up to which all
   * blocks have their outcomes on record. Up to that height, a block in which nothing threw needs no note.
   */
  #moveOutcomes(height: number): number {
    const { applied } = this.#log;
    const stored = this.#storage.get(oldOutcomesKey(height));
    if (!stored) return applied;
    this.#remove(oldOutcomesKey(height));
    const text = new ByteReader(stored).text();
    const continues = applied === height - 1;
    if (text !== '[]' || !continues) this.#put(multiKeys.note(height), { type: 'note', text });
    return continues ? height : applied;
  }

  /**
   * Converts the acceptor's state and the disk ids of this server and its peers in one write, which also deletes the
   * old identity record.
   */
  async #moveState(identity: OldRecord<'identity'>): Promise<void> {
    const { head } = this.#log;
    const accepted = this.#old(paxosKeys.accepted, 'accepted');
    if (accepted) {
      if (accepted.block.height !== head.height + 1) {
        throw new SynodError(
          'corrupt',
          `the accepted block ${accepted.block.height} does not follow block ${head.height}`,
        );
      }
      this.#put(multiKeys.block(head.height + 1), { type: 'block', block: convert(accepted.block, head) });
    }
    const promise = this.#old(paxosKeys.promised, 'promised')?.ballot ?? noBallot;
    // The new protocol picks its ballots above `promised`. Raise that to the last round that this server has used as a
    // proposer, so that no ballot is used twice.
    const round = this.#old(paxosKeys.round, 'round')?.round;
    const used = round === undefined ? noBallot : { round, server: this.#self };
    const promised = compareBallots(used, promise) > 0 ? used : promise;
    this.#put(multiKeys.log, { ...this.#log, promised, accepted: accepted?.ballot });
    for await (const [key] of this.#storage.scan(oldPeers)) {
      const id = nodeOfKey(key);
      this.#put(multiKeys.peer(id), { type: 'peer', id, disk: this.#old(key, 'peer')!.identity });
    }
    this.#put(multiKeys.identity, this.#identityFrom(identity));
    this.#remove(paxosKeys.identity);
    await this.#write();
  }

  #identityFrom({ identity: disk, standing }: OldRecord<'identity'>): MultiRecord<'identity'> {
    const founders = this.#founders.map(({ id }) => id).join(' ');
    const record = { type: 'identity', disk, founders, since: undefined, session: 0, end: undefined } as const;
    if (standing === 'new') return record;
    if (standing === 'replacement') return { ...record, founders: '' };
    const own = memberOf(this.#log.head.config, this.#self)!;
    if (!own.replaces) return { ...record, since: 0 };
    if (own.disk === disk) return { ...record, founders: '', since: own.since };
    const successor = `${this.#self} was replaced in block ${own.since} by disk ${own.disk} at ${own.address}`;
    const reason = `${successor}: this disk (${disk}) is no longer a member`;
    return { ...record, since: 0, end: { code: 'replaced', reason } };
  }

  #old<K extends PaxosRecord<string>['kind']>(key: string, kind: K): OldRecord<K> | undefined {
    const stored = this.#storage.get(key);
    const record = stored && oldCodec.decode(key, stored);
    if (record && record.kind !== kind) throw new SynodError('corrupt', `stored record is damaged: ${key}`);
    return record as OldRecord<K> | undefined;
  }

  #put(key: string, record: MultiRecord): void {
    const writer = new ByteWriter();
    multiRecordCodec.encode(key, record, writer);
    this.#bytes += writer.length;
    this.#batch.push({ key, value: writer.finish() });
  }

  #remove(key: string): void {
    this.#batch.push({ key, value: undefined });
  }

  get #isFull(): boolean {
    return this.#batch.length >= page.records || this.#bytes >= page.bytes;
  }

  async #write(): Promise<void> {
    const batch = this.#batch;
    [this.#batch, this.#bytes] = [[], 0];
    if (batch.length === 0) return;
    await new Promise<void>((resolve, reject) => {
      this.#storage.write(batch, (error) => (error ? reject(error) : resolve()));
    });
  }
}

function convert({ height, ballot, entries, change }: OldBlock<string>, head: Head): Block {
  const batches: Batch[] = [];
  for (let start = 0, end = 1; start < entries.length; end++) {
    const { owner: origin, sequence } = entries[end - 1]!;
    if (entries[end]?.owner === origin) continue;
    const commands = entries.slice(start, end).map(({ value }) => ({ data: value, id: undefined }));
    batches.push({ origin, session: 0, sequence, ...packBatch(commands) });
    start = end;
  }
  const members =
    change &&
    head.config.members.map((member): Member => {
      const { server, disk, address } = change;
      return member.id === server ? { ...member, disk, address, since: height, replaces: true } : member;
    });
  return { height, ballot, previous: head.ballot, index: head.index, time: 0, batches, members };
}
