import type { HeightRange, LedgerBlock } from '@synod/ledger';

/**
 * The heights up to `height` that a server skipped with a snapshot and has not filled in yet. `blocks` are all that it
 * returned, in order. A server fills the gap from the top, so there is only one.
 */
export function missingBlocks(blocks: readonly Pick<LedgerBlock, 'height'>[], height: number): HeightRange | undefined {
  const above = blocks.find((block, i) => block.height !== i + 1);
  const from = (above ? blocks.indexOf(above) : blocks.length) + 1;
  const to = above ? above.height - 1 : height;
  return from <= to ? { from, to } : undefined;
}
