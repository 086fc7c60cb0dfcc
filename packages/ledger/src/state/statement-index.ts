import {
  ByteReader,
  ByteWriter,
  invariant,
  keyPart,
  type Effects,
  type NodeId,
  type RecordReader,
} from '@synod/kernel';
import type { Consensus } from '@synod/paxos';
import type { LedgerRecord, MovementsRecord } from '../encoding/records.js';
import type { LedgerBlock, LedgerProtocol, Movement } from '../protocol.js';
import type { AccountId, Transfer } from '../transfer.js';
import type { Accounts } from './accounts.js';

/** Movements per page. Part of the stored format. */
const pageSize = 16;
/** The most entries that one call of `advance` indexes (a slice). Reading a block counts as `blockCost` entries. */
const sliceEntries = 8192;
const blockCost = 16;

/** The keys of the index's bookkeeping records. Each record holds a position in the chain. */
export const indexKeys = {
  cursor: 'movement/cursor',
  /**
   * A copy of the cursor, which shows that a release after 0.4.0 wrote the index. Earlier releases could append to an
   * outdated page, and no later check can rule that damage out. So an index without a matching copy is rebuilt.
   */
  cursorCopy: 'movement/cursor-copy',
  /** Where the index stood when it was last found to disagree with a balance. */
  disagreed: 'movement/disagreed',
} as const;

/**
 * A stored movement that has a time begins with this marker. One without a time begins with its block's height, which
 * is never 0, and so keeps the encoding of earlier releases.
 */
const timeFollows = 0;

/** The last page of an account's movements, held in memory while `advance` appends to it. */
interface OpenPage {
  count: number;
  balance: bigint;
  writer: ByteWriter;
}

export interface IndexContext {
  readonly self: NodeId;
  readonly accounts: Accounts;
  readonly consensus: Consensus<Transfer>;
  readonly reader: RecordReader<LedgerRecord>;
}

/**
 * Indexes the movements (committed debits and credits) of this server's accounts. They are stored in numbered pages, so
 * that a movement is found by its number without a search.
 *
 * The index reads the stored chain in *slices* of bounded size. The pages of a slice are written atomically with the
 * cursor, the position reached in the chain, so no movement is indexed twice after a crash.
 */
export class StatementIndex {
  readonly #context: IndexContext;
  #height = 0;
  /** How many entries of the block after `#height` are indexed. */
  #entries = 0;
  /** The block after `#height`, cached while only some of its entries are indexed. */
  #block: LedgerBlock | undefined;
  #firstTime: number | undefined;
  /** The pages that the last slice has changed. The store shows them only from the next step on. */
  #lastSlice = new Map<AccountId, OpenPage>();
  /**
   * Records who wrote the stored pages, which decides how far they are trusted.
   *
   * - `this-process`: this process has built the whole index, from the first block on.
   * - `earlier-process`: the index was on disk at the start, with a matching copy of its cursor.
   * - `earlier-release`: that copy was missing or different, so a release up to 0.4.0 may have written pages.
   */
  #writer: 'this-process' | 'earlier-process' | 'earlier-release' = 'this-process';

  constructor(context: IndexContext) {
    this.#context = context;
    const cursor = context.reader.get(indexKeys.cursor);
    if (cursor?.kind !== 'indexed') return;
    const copy = context.reader.get(indexKeys.cursorCopy);
    const hasCopy = copy?.kind === 'indexed' && copy.height === cursor.height && copy.entries === cursor.entries;
    this.#writer = hasCopy ? 'earlier-process' : 'earlier-release';
    this.#height = cursor.height;
    this.#entries = cursor.entries;
    this.#firstTime = cursor.firstTime;
  }

  /** The blocks up to this height are indexed. */
  get height(): number {
    return this.#height;
  }

  /** The time of the first indexed block that has one. */
  get firstTime(): number | undefined {
    return this.#firstTime;
  }

  /**
   * Whether the next block to index is on disk. False at the end of the chain, and at a gap that a snapshot has left.
   */
  get canAdvance(): boolean {
    const { height, missing } = this.#context.consensus;
    return this.#height < (missing ? missing.from - 1 : height);
  }

  /**
   * Whether a release up to 0.4.0 may have written the index. If so, discard the index before reading or extending it.
   */
  get isOfEarlierRelease(): boolean {
    return this.#writer === 'earlier-release';
  }

  /** Whether the index covers all committed blocks, and so can be compared with the balances. */
  get isComplete(): boolean {
    return this.#height === this.#context.consensus.height;
  }

  /**
   * Returns an account whose indexed movements do not add up to its committed balance, if there is one. Checks the
   * `asked` accounts and those that the last `advance` changed. The index must be complete.
   */
  findDisagreement(asked: readonly AccountId[]): AccountId | undefined {
    const { accounts } = this.#context;
    return [...asked, ...this.#lastSlice.keys()].find((account) => {
      const page = this.#lastSlice.get(account) ?? this.#page(lastPageKey(account));
      const indexed = page?.balance ?? accounts.get(account)!.initial;
      return indexed !== accounts.committed(account);
    });
  }

  /** Discards the index because it disagrees with the balance of this account, and notes that on the disk. */
  discardAsWrong(account: AccountId, effects: Effects<LedgerProtocol>): void {
    // If this process built the whole index, a rebuild would give the same result. The balance itself is then wrong.
    invariant(this.#writer !== 'this-process', () => `the balance of ${account} follows from the stored blocks`);
    effects.put(indexKeys.disagreed, this.#cursor);
    this.discard(effects);
  }

  /**
   * Resets the index to the start of the chain, in one write. Full pages need not be deleted, because the rebuild
   * overwrites each of them before it is read.
   */
  discard(effects: Effects<LedgerProtocol>): void {
    const { accounts, self } = this.#context;
    for (const { id } of accounts.ofHome(self, Infinity).listed) effects.put(lastPageKey(id), undefined);
    effects.put(indexKeys.cursor, undefined);
    effects.put(indexKeys.cursorCopy, undefined);
    this.#height = 0;
    this.#entries = 0;
    this.#block = undefined;
    this.#firstTime = undefined;
    this.#lastSlice = new Map();
    this.#writer = 'this-process';
  }

  /**
   * Indexes up to `sliceEntries` further entries. Call this at most once in a step, and before the step changes the
   * chain, because the store shows only the writes of earlier steps.
   */
  advance(effects: Effects<LedgerProtocol>): void {
    const pages = new Map<AccountId, OpenPage>();
    for (let left = sliceEntries; left > 0 && this.canAdvance;) {
      const block = this.#block ?? this.#context.consensus.blocks(this.#height + 1, 1)[0]!;
      this.#firstTime ??= block.time;
      const entries = block.entries.slice(this.#entries, this.#entries + left);
      for (const { value } of entries) {
        if (value.opensAt !== undefined) continue;
        this.#append(true, value, block, pages, effects);
        this.#append(false, value, block, pages, effects);
      }
      left -= entries.length + blockCost;
      this.#entries += entries.length;
      this.#block = this.#entries < block.entries.length ? block : undefined;
      if (!this.#block) [this.#height, this.#entries] = [block.height, 0];
    }
    for (const [account, page] of pages) effects.put(lastPageKey(account), recordOf(page));
    this.#lastSlice = pages;
    effects.put(indexKeys.cursor, this.#cursor);
    effects.put(indexKeys.cursorCopy, this.#cursor);
  }

  /**
   * Counts the account's indexed movements. Like `read`, this does not see what `advance` has added in the same step.
   */
  count(account: AccountId): number {
    return this.#page(lastPageKey(account))?.count ?? 0;
  }

  /**
   * Counts the account's movements that are dated before `time` or have no time. The times of blocks never decrease,
   * which allows a binary search.
   */
  countBefore(account: AccountId, time: number): number {
    let low = 0;
    let high = this.count(account);
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      const movement = this.read(account, middle, 1)[0]!;
      if (movement.time === undefined || movement.time < time) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** The account's committed balance after its first `count` movements. */
  balanceAfter(account: AccountId, count: number): bigint {
    return count === 0 ? this.#context.accounts.get(account)!.initial : this.read(account, count - 1, 1)[0]!.balance;
  }

  /** Up to `limit` indexed movements with numbers above `after`. */
  read(account: AccountId, after: number, limit: number): Movement[] {
    const last = this.#page(lastPageKey(account));
    const count = last?.count ?? 0;
    const end = Math.min(count, after + limit);
    const movements: Movement[] = [];
    for (let before = after - (after % pageSize); before < end; before += pageSize) {
      const page = before + pageSize > count ? last : this.#page(fullPageKey(account, before + pageSize));
      invariant(page, () => `the statement of ${account} has a page after movement ${before}`);
      const reader = new ByteReader(page.bytes);
      for (let number = before + 1; reader.hasMore && number <= end; number++) {
        const movement = readMovement(reader, number);
        if (number > after) movements.push(movement);
      }
    }
    return movements;
  }

  get #cursor(): LedgerRecord {
    return { kind: 'indexed', firstTime: this.#firstTime, height: this.#height, entries: this.#entries };
  }

  #append(
    isDebit: boolean,
    { id, from, to, amount, memo = '' }: Transfer,
    { height, time }: LedgerBlock,
    pages: Map<AccountId, OpenPage>,
    effects: Effects<LedgerProtocol>,
  ): void {
    const account = this.#context.accounts.get(isDebit ? from : to)!;
    if (account.home !== this.#context.self) return;
    let page = pages.get(account.id);
    if (!page) {
      const {
        count = 0,
        balance = account.initial,
        bytes = new Uint8Array(),
      } = this.#page(lastPageKey(account.id)) ?? {};
      pages.set(account.id, (page = { count, balance, writer: new ByteWriter(bytes.length + 64).raw(bytes) }));
    }
    page.balance += isDebit ? -amount : amount;
    if (time !== undefined) page.writer.number(timeFollows).number(time);
    page.writer
      .number(height)
      .text(id)
      .text(isDebit ? to : from);
    page.writer.boolean(isDebit).uint64(amount).uint64(page.balance).text(memo);
    if (++page.count % pageSize !== 0) return;
    effects.put(fullPageKey(account.id, page.count), recordOf(page));
    page.writer = new ByteWriter(64 * pageSize);
  }

  #page(key: string): MovementsRecord | undefined {
    const record = this.#context.reader.get(key);
    return record?.kind === 'movements' ? record : undefined;
  }
}

function readMovement(reader: ByteReader, number: number): Movement {
  const first = reader.number();
  const block = first === timeFollows ? { time: reader.number(), height: reader.number() } : { height: first };
  const head = { number, ...block, id: reader.text(), other: reader.name() };
  const amount = reader.boolean() ? -reader.uint64() : reader.uint64();
  const [balance, memo] = [reader.uint64(), reader.text()];
  return { ...head, amount, balance, ...(memo !== '' && { memo }) };
}

function recordOf({ count, balance, writer }: OpenPage): MovementsRecord {
  return { kind: 'movements', count, balance, bytes: writer.finish() };
}

/** The key of an account's last page, which holds the movements that do not fill a page yet. That page may be empty. */
export function lastPageKey(account: AccountId): string {
  return `movement/of/${keyPart(account)}`;
}

/** The key of a full page of an account's movements. `count` is the number of the page's last movement. */
function fullPageKey(account: AccountId, count: number): string {
  return `movement/of/${keyPart(account)}/${count}`;
}
