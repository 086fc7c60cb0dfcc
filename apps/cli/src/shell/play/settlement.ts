import { compareNatural, SynodError, type NodeId } from '@synod/kernel';
import type { AccountId, LedgerBlock, LocalLog, LoggedTransfer } from '@synod/ledger';

/** Gives access to the data of every server, running or not. */
export interface LedgerSource {
  readonly servers: readonly NodeId[];
  height(server: NodeId): Promise<number>;
  blocks(server: NodeId, from: number): AsyncIterable<LedgerBlock>;
  log(server: NodeId, after: number): Promise<LocalLog>;
}

/**
 * The balances after all executed transfers, including uncommitted credits. It counts the blocks of the longest chain
 * and every server's local log, each (owner, sequence) once. An update reads only what is new.
 */
export class Settlement {
  readonly #balances: Map<AccountId, bigint>;
  /** The last sequence of each owner that is counted. */
  readonly #counted = new Map<NodeId, number>();
  /** What was counted and is in no block yet, by payee. */
  readonly #uncommitted = new Map<AccountId, bigint>();
  #height = 0;

  constructor(accounts: readonly { readonly id: AccountId; readonly initial: bigint }[]) {
    const inOrder = [...accounts].sort((a, b) => compareNatural(a.id, b.id));
    this.#balances = new Map(inOrder.map(({ id, initial }) => [id, initial]));
  }

  /** In natural order of the accounts. */
  get balances(): ReadonlyMap<AccountId, bigint> {
    return this.#balances;
  }

  /** What has been paid to an account, but is in no block yet. */
  uncommittedCredit(account: AccountId): bigint {
    return this.#uncommitted.get(account) ?? 0n;
  }

  async update(source: LedgerSource): Promise<void> {
    // Read the logs first: an entry that moves into a block meanwhile is then counted with the block.
    const logged: LoggedTransfer[] = [];
    for (const server of source.servers) {
      const { entries } = await source.log(server, this.#counted.get(server) ?? 0);
      for (const entry of entries) logged.push(entry);
    }
    await this.#readBlocks(source);
    for (const entry of logged) this.#count(entry);
  }

  /** Reads from the longest chain. Blocks that its server skipped with a snapshot come from the others. */
  async #readBlocks(source: LedgerSource): Promise<void> {
    const heights = await Promise.all(source.servers.map((server) => source.height(server)));
    const highest = Math.max(0, ...heights);
    const byHeight = [...source.servers.entries()].sort(([a], [b]) => heights[b]! - heights[a]!);
    for (let before = -1; before < this.#height && this.#height < highest;) {
      before = this.#height;
      for (const [, server] of byHeight) if (this.#height < highest) await this.#readFrom(source, server);
    }
    if (this.#height >= highest) return;
    throw new SynodError('unavailable', `no server has filled in block ${this.#height + 1} of ${highest} yet`);
  }

  async #readFrom(source: LedgerSource, server: NodeId): Promise<void> {
    for await (const block of source.blocks(server, this.#height + 1)) {
      if (block.height !== this.#height + 1) return;
      this.#height = block.height;
      for (const entry of block.entries) {
        this.#count(entry);
        const { from, to, amount } = entry.value;
        if (from !== to) this.#uncommitted.set(to, this.uncommittedCredit(to) - amount);
      }
    }
  }

  #count({ owner, sequence, value: { from, to, amount } }: LoggedTransfer): void {
    if (sequence <= (this.#counted.get(owner) ?? 0)) return;
    this.#counted.set(owner, sequence);
    if (from === to) return; // an opening
    this.#balances.set(from, (this.#balances.get(from) ?? 0n) - amount);
    this.#balances.set(to, (this.#balances.get(to) ?? 0n) + amount);
    this.#uncommitted.set(to, this.uncommittedCredit(to) + amount);
  }
}
