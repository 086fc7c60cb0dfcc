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
/** The work of one slice, in entries. Reading a block counts as `blockCost` entries. */
const sliceEntries = 8192;
const blockCost = 16;

/** The records of the index, apart from its pages. Each holds a position in the chain. */
export const indexKeys = {
  cursor: 'movement/cursor',
  /**
   * Releases up to 0.4.0 could read an old page and append to it, which no later check can rule out. They do not write this
   * copy of the cursor, so an index without a matching copy is built again.
   */
  cursorCopy: 'movement/cursor-copy',
  /** Where the index stood when it was last found to disagree with a balance. */
  disagreed: 'movement/disagreed',
} as const;

/** Marks a time in place of the height, which is never 0, so that movements without one keep their original encoding. */
const timeFollows = 0;

/** The last page of an account while a slice appends to it. */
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
 * The movements of this server's accounts, on disk in numbered pages, so that any part of a statement is found without
 * a search. It follows the stored chain in slices. Each slice is one write with its cursor, so a crash repeats nothing.
 */
export class StatementIndex {
  readonly #context: IndexContext;
  #height = 0;
  /** How many entries of the block after `#height` are indexed. */
  #entries = 0;
  /** That block, while it is partly indexed. */
  #block: LedgerBlock | undefined;
  #firstTime: number | undefined;
  /** The pages that the last slice has changed. The store shows them only from the next step on. */
  #lastSlice = new Map<AccountId, OpenPage>();
  /**
   * The writer of the stored pages: `this-process` alone, from the first block on; an `earlier-process` of this release
   * or a later one; or perhaps an `earlier-release`.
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

  /** Whether the next block is stored. It is not at the end of the chain, nor where a snapshot left a gap. */
  get canAdvance(): boolean {
    const { height, missing } = this.#context.consensus;
    return this.#height < (missing ? missing.from - 1 : height);
  }

  /** Whether it must be discarded before it is read or continued. */
  get isOfEarlierRelease(): boolean {
    return this.#writer === 'earlier-release';
  }

  /** Whether it has all blocks of the chain, and so can be compared with the balances. */
  get isComplete(): boolean {
    return this.#height === this.#context.consensus.height;
  }

  /**
   * An account whose movements do not lead to its committed balance, among these and those of the last slice. The index
   * must be complete.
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
    // Building it once more would give the same result, so it is the balance that is wrong.
    invariant(this.#writer !== 'this-process', () => `the balance of ${account} follows from the stored blocks`);
    effects.put(indexKeys.disagreed, this.#cursor);
    this.discard(effects);
  }

  /** Begins again at the first block, in one write. Full pages stay, because each is replaced before it is read. */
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

  /** Indexes one slice. Call it at most once in a step, before the step changes the chain. */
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

  /** How many movements of the account are indexed. Like `read`, it does not see a slice of the same step. */
  count(account: AccountId): number {
    return this.#page(lastPageKey(account))?.count ?? 0;
  }

  /** How many of them are earlier than `time`, or have none. Times never fall, so it is a binary search. */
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

  /** The balance after this many movements. */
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

/** Holds the movements that do not fill a page yet, which may be none. */
export function lastPageKey(account: AccountId): string {
  return `movement/of/${keyPart(account)}`;
}

/** `count`: the number of the page's last movement. */
function fullPageKey(account: AccountId, count: number): string {
  return `movement/of/${keyPart(account)}/${count}`;
}
