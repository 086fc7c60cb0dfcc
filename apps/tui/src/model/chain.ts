import type { NodeId } from '@synod/kernel';
import type { LedgerBlock } from '@synod/ledger';
import { Sequence } from './sequence.js';

/** A block without its transfers: what is kept of all blocks. */
export interface BlockSummary extends Omit<LedgerBlock, 'entries'> {
  readonly transfers: number;
  /** The number of transfers of each owner, in natural order of the owners. */
  readonly contributions: readonly { readonly owner: NodeId; readonly transfers: number }[];
}

/** Two servers committed different blocks at one height, which violates safety. */
export interface Fork {
  readonly height: number;
  readonly server: NodeId;
  /** The hash that this server has. */
  readonly hash: string;
  /** The hash that was seen before. */
  readonly known: string;
}

/** The chain of which every server holds a prefix. Only the blocks that the user has viewed are fetched. */
export interface Chain {
  /** By height - 1; undefined: not fetched. */
  readonly blocks: Sequence<BlockSummary | undefined>;
  /** The transfers of the most recently fetched blocks, by height. */
  readonly entries: ReadonlyMap<number, LedgerBlock['entries']>;
  readonly forks: readonly Fork[];
  /** @internal The heights of the summaries in `blocks`, in the order in which they were fetched. */
  readonly fetched?: readonly number[];
}

export const emptyChain: Chain = { blocks: Sequence.empty(), entries: new Map(), forks: [] };

/** The limits on blocks whose transfers are kept, and on those transfers. The latest block is always kept. */
const keptBlocks = 256;
const keptTransfers = 100_000;
/** The limit on summaries. A block that was forgotten is fetched again when it is viewed. */
const keptSummaries = 10_000;

/** Adds blocks that were fetched from a server. */
export function addBlocks(chain: Chain, server: NodeId, added: readonly LedgerBlock[]): Chain {
  const entries = new Map(chain.entries);
  const fetched = [...(chain.fetched ?? [])];
  let { blocks, forks } = chain;
  for (const block of added) {
    forks = checkFork({ ...chain, blocks, forks }, server, block.height, block.hash).forks;
    while (blocks.length < block.height) blocks = blocks.append(undefined);
    if (!blocks.at(block.height - 1)) fetched.push(block.height);
    blocks = blocks.with(block.height - 1, summarise(block));
    entries.delete(block.height);
    entries.set(block.height, block.entries);
  }
  forget(entries);
  const surplus = fetched.splice(0, fetched.length - keptSummaries);
  for (const height of surplus) {
    blocks = blocks.with(height - 1, undefined);
    entries.delete(height);
  }
  return { blocks, entries, forks, fetched };
}

/**
 * Compares a server's hash at a height with the known one. Only its first fork is recorded, as later blocks differ too.
 */
export function checkFork(chain: Chain, server: NodeId, height: number, hash: string): Chain {
  const known = chain.blocks.at(height - 1)?.hash;
  const isKnown = chain.forks.some((fork) => fork.server === server);
  if (known === undefined || known === hash || isKnown) return chain;
  return { ...chain, forks: [...chain.forks, { height, server, hash, known }] };
}

function summarise({ entries, ...block }: LedgerBlock): BlockSummary {
  const counts = new Map<NodeId, number>();
  for (const { owner } of entries) counts.set(owner, (counts.get(owner) ?? 0) + 1);
  const contributions = [...counts].map(([owner, transfers]) => ({ owner, transfers }));
  return { ...block, transfers: entries.length, contributions };
}

function forget(entries: Map<number, LedgerBlock['entries']>): void {
  let transfers = 0;
  for (const some of entries.values()) transfers += some.length;
  for (const [height, some] of entries) {
    if (entries.size === 1 || (entries.size <= keptBlocks && transfers <= keptTransfers)) return;
    entries.delete(height);
    transfers -= some.length;
  }
}
