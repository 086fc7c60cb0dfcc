import { loadCluster, readCluster, type Cluster } from '@synod/cluster';
import { Effects, SynodError, type NodeId } from '@synod/kernel';
import {
  Accounts,
  ledgerKeys,
  ledgerRecordCodec as codec,
  Outcomes,
  transferCodec,
  type LedgerBlock,
  type LedgerProtocol,
  type LedgerRecord,
  type LoggedTransfer,
} from '@synod/ledger';
import { compareBallots, defaultLimits, entriesOf, hasItsHash, makeBlock, paxosKeys } from '@synod/paxos';
import type { MissingBlocks } from '@synod/paxos';
import { configurationKey } from '@synod/server';
import { counted } from '@synod/kernel/internal/narrator';
import { corrupt, recordsIn, type Image, type NewStore, type System } from '@synod/server/internal/backup';
import { checkStatementIndex } from './statement-check.js';
import { format, storeConfiguration } from './store-configuration.js';

/** What one server holds beside its blocks and outcomes. */
interface Home {
  readonly image: Image;
  readonly log: LoggedTransfer[];
  pending: number;
  head?: { readonly height: number; readonly hash: string };
  accepted?: Extract<LedgerRecord, { kind: 'accepted' }>;
  identity?: Extract<LedgerRecord, { kind: 'identity' }>;
  missing?: MissingBlocks;
}

/**
 * The ledger. A chosen block is accepted or committed on a majority, so the stores of a majority hold the whole chain. The
 * local logs become further blocks: a home's log is covered by the blocks that the home had, and later ones only add credit.
 */
export const ledger: System<LedgerRecord> = {
  name: 'ledger',
  format,
  codec,
  risk: 'blocks that these servers had not received, although their transfers were answered as committed',

  async check(images, mayLackHistory) {
    const history = await BackedUpChain.of(images);
    const transfers = await history.countTransfers(mayLackHistory);
    const omissions = history.cluster.servers.flatMap(({ id }) => {
      const home = history.homeOf(id);
      if (!home) return [`${id}'s transfers that are in no block, its pending transfers and its record of rejections`];
      return home.pending > 0 ? [`${counted(home.pending, 'pending transfer')} on ${id}`] : [];
    });
    return { summary: counted(transfers, 'transfer'), omissions };
  },

  async findFaults(image) {
    const { ledger: settings } = await clusterOf(image);
    return checkStatementIndex(image, settings.accounts);
  },

  async decidedBlocks(image) {
    const { head } = await readHome(image);
    return {
      height: head?.height ?? 0,
      async idAt(height) {
        if (height === head?.height) return head.hash;
        for await (const [, record] of recordsIn(image, paxosKeys.block(height), codec)) {
          if (record.kind === 'block') return record.block.hash;
        }
        return undefined;
      },
    };
  },

  async plan(images, configFile) {
    const cluster = await loadCluster(configFile);
    const store = storeConfiguration(cluster);
    const difference = store.difference(await configurationOf(images[0]!), configFile);
    if (difference !== undefined && cluster.id === images[0]!.cluster) {
      throw new SynodError('config', `${configFile} does not suit this ledger, which was created with ${difference}`);
    }
    const servers = cluster.servers.map(({ id }) => id);
    const { configuration } = store;
    const homes = await Promise.all(images.map(readHome));
    // Releases up to 0.6.0 give the local logs another time, and so their blocks another hash.
    const variant = homes.some(({ log }) => log.length > 0) ? 'dated' : undefined;
    return { id: cluster.id, servers, configuration, variant, fill: (server, target) => fill(images, server, target) };
  },
};

async function fill(images: readonly Image[], self: NodeId, store: NewStore<LedgerRecord>): Promise<void> {
  const history = await BackedUpChain.of(images);
  const { genesis, accounts: configured } = history.cluster.ledger;
  const accounts = new Accounts(configured);
  const outcomes = new Outcomes(store);
  // Only the chain says whether an image is of a replaced disk, whose outcomes do not count.
  await history.countTransfers(false);
  const own = history.homeOf(self);
  for await (const [key, record] of own ? recordsIn(own.image, 'outcome/', codec) : []) {
    store.put(key, record);
    await store.pace();
  }
  let head: Pick<LedgerBlock, 'height' | 'hash' | 'time'> = { height: 0, hash: genesis };
  for await (const source of history.blocks(false)) {
    const { ballot, time } = source;
    // Local logs meet here for the first time, as they would in a round.
    const entries = 'hash' in source ? source.entries : accounts.withoutSecondSpellings(source.entries);
    // Replacements are left out, and so the hashes change after the first. A server that replayed one would refuse the new disk.
    if (entries.length === 0) continue;
    const block = makeBlock({ height: head.height + 1, previous: head.hash, ballot, entries, time }, transferCodec);
    head = { height: block.height, hash: block.hash, time };
    accounts.apply(block, undefined);
    store.put(paxosKeys.block(block.height), { kind: 'block', block });
    const effects = new Effects<LedgerProtocol>();
    outcomes.begin();
    for (const { owner, sequence, value: transfer } of entries) {
      if (owner !== self || transfer.opensAt !== undefined || outcomes.find(transfer.from, transfer.id)) continue;
      outcomes.add({ transfer, status: 'consensus', sequence, reason: '' }, effects);
    }
    for (const { key, value } of effects.persist) store.put(key, value!);
    await store.pace();
  }
  if (head.height > 0) store.put(paxosKeys.head, { kind: 'head', ...head });
  for (const [owner, sequence] of history.sequences) store.put(paxosKeys.owner(owner), { kind: 'owner', sequence });
  if (accounts.openedCount > 0) store.put(ledgerKeys.opened(0), { kind: 'opened', accounts: accounts.opened() });
  for (const [account, balance] of accounts.balances()) {
    store.put(ledgerKeys.account(account), { kind: 'account', account, balance });
    await store.pace();
  }
}

/** All transfers that the images hold, as one chain. */
class BackedUpChain {
  readonly cluster: Cluster;
  /** The last sequence of each owner in the blocks that were read. */
  readonly sequences = new Map<NodeId, number>();
  readonly #homes: readonly Home[];
  /** The disks that those blocks name. */
  readonly #disks = new Map<NodeId, string>();

  static async of(images: readonly Image[]): Promise<BackedUpChain> {
    return new BackedUpChain(await clusterOf(images[0]!), await Promise.all(images.map(readHome)));
  }

  private constructor(cluster: Cluster, homes: readonly Home[]) {
    this.cluster = cluster;
    this.#homes = homes;
  }

  /** The image of a server's current disk, if there is one. Valid once all blocks were read. */
  homeOf(server: NodeId): Home | undefined {
    return this.#homes.find(({ image, identity }) => {
      if (image.server !== server || identity?.standing !== 'established') return false;
      return identity.identity === (this.#disks.get(server) ?? identity.identity);
    });
  }

  /** Reads all blocks. */
  async countTransfers(mayLackHistory: boolean): Promise<number> {
    let transfers = 0;
    for await (const { entries } of this.blocks(mayLackHistory)) {
      transfers += entries.filter(({ value }) => value.opensAt === undefined).length;
    }
    return transfers;
  }

  /**
   * The chain, then the local logs in blocks that have no place in it yet. Those get the time of the backup, unless the
   * last block is later. No clock is read, because every server that is restored must make the same blocks.
   */
  async *blocks(mayLackHistory: boolean): AsyncGenerator<Pick<LedgerBlock, 'ballot' | 'entries' | 'time'>> {
    this.sequences.clear();
    this.#disks.clear();
    const gap = mayLackHistory ? this.#homes[0]!.missing : undefined;
    let ballot = { round: 1, server: this.cluster.servers[0]!.id };
    let time: number | undefined;
    let predatesTimes = false;
    for await (const block of this.#chain(gap)) {
      if (block.change) this.#disks.set(block.change.server, block.change.disk);
      ({ ballot, time } = block);
      predatesTimes = time === undefined;
      yield this.#follow(block, gap !== undefined);
    }
    const backedUpAt = this.#homes[0]!.image.time;
    // A chain without times gets none, because its servers may run a release that cannot read them.
    if (!predatesTimes && backedUpAt !== undefined && backedUpAt > (time ?? 0)) time = backedUpAt;
    for (const { id } of this.cluster.servers) {
      const committed = this.sequences.get(id) ?? 0;
      const log = this.homeOf(id)?.log.filter(({ sequence }) => sequence > committed) ?? [];
      const { pageEntries } = defaultLimits;
      for (let at = 0; at < log.length; at += pageEntries) {
        yield this.#follow({ ballot, time, entries: log.slice(at, at + pageEntries) }, gap !== undefined);
      }
    }
  }

  #follow<B extends Pick<LedgerBlock, 'entries'>>(block: B, maySkip: boolean): B {
    for (const { owner, sequence } of block.entries) {
      const last = this.sequences.get(owner) ?? 0;
      if (sequence <= last || (sequence > last + 1 && !maySkip)) {
        throw corrupt(`transfer ${sequence} of ${owner} follows transfer ${last}`);
      }
      this.sequences.set(owner, sequence);
    }
    return block;
  }

  /** The longest committed chain, each block from any image that has it, and then the block that may have been chosen next. */
  async *#chain(gap: MissingBlocks | undefined): AsyncGenerator<LedgerBlock> {
    const top = Math.max(...this.#homes.map(({ head }) => head?.height ?? 0));
    const cursors = this.#homes.map(({ image }) => recordsIn(image, 'block/', codec));
    const current = await Promise.all(cursors.map(nextBlock));
    let { genesis: hash } = this.cluster.ledger;
    const checked = (block: LedgerBlock): LedgerBlock => {
      if (block.previous !== hash || !hasItsHash(block, transferCodec)) {
        throw corrupt(`block ${block.height} does not continue the chain`);
      }
      ({ hash } = block);
      return block;
    };
    for (let height = 1; height <= top; height++) {
      if (height === gap?.from) {
        ({ to: height, hash } = gap);
        continue;
      }
      for (const [i, cursor] of cursors.entries()) {
        while ((current[i]?.height ?? Infinity) < height) current[i] = await nextBlock(cursor);
      }
      const block = current.find((candidate) => candidate?.height === height);
      if (!block) {
        const isFetching = this.#homes.some(({ missing }) => missing && height >= missing.from && height <= missing.to);
        throw corrupt(`block ${height} of ${top} is missing${isFetching ? ': the server had yet to fetch it' : ''}`);
      }
      yield checked(block);
      const stranger = this.#homes.find(({ head }) => head?.height === height && head.hash !== hash);
      if (stranger) throw corrupt(`${stranger.image.server} has another block ${height}`);
    }
    const votes = this.#homes.flatMap(({ accepted }) => (accepted?.block.height === top + 1 ? [accepted] : []));
    const highest = votes.sort((a, b) => compareBallots(b.ballot, a.ballot))[0];
    if (highest) yield checked(highest.block);
  }
}

async function nextBlock(cursor: AsyncGenerator<[string, LedgerRecord]>): Promise<LedgerBlock | undefined> {
  const next = await cursor.next();
  return !next.done && next.value[1].kind === 'block' ? next.value[1].block : undefined;
}

async function readHome(image: Image): Promise<Home> {
  const home: Home = { image, log: [], pending: 0 };
  for await (const [, record] of recordsIn(image, 'state/', codec)) {
    if (record.kind === 'entry') home.log.push(...entriesOf(record));
    if (record.kind === 'pending') home.pending++;
    if (record.kind === 'head') home.head = record;
    if (record.kind === 'accepted') home.accepted = record;
    if (record.kind === 'identity') home.identity = record;
    if (record.kind === 'missing') home.missing = record;
  }
  return home;
}

async function clusterOf(image: Image): Promise<Cluster> {
  return readCluster(await configurationOf(image), { file: 'the stored configuration' });
}

async function configurationOf(image: Image): Promise<string> {
  for await (const [, bytes] of image.scan({ from: configurationKey, to: `${configurationKey}\0` })) {
    return new TextDecoder().decode(bytes);
  }
  throw corrupt(`the store of ${image.server} has lost its configuration`);
}
