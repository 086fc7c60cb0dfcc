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

const cursorKey = 'movement/cursor';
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

  constructor(context: IndexContext) {
    this.#context = context;
    const cursor = context.reader.get(cursorKey);
    if (cursor?.kind !== 'indexed') return;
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
    effects.put(cursorKey, {
      kind: 'indexed',
      firstTime: this.#firstTime,
      height: this.#height,
      entries: this.#entries,
    });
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
function lastPageKey(account: AccountId): string {
  return `movement/of/${keyPart(account)}`;
}

/** `count`: the number of the page's last movement. */
function fullPageKey(account: AccountId, count: number): string {
  return `movement/of/${keyPart(account)}/${count}`;
}
