import type { ReplaceAnswer } from '@synod/transport/internal/replace-server';

/**
 * `hasLedger`: the cluster serves a ledger, which can lose acknowledged transfers with a disk. Other replicated logs
 * acknowledge only what a majority has stored.
 */
export function renderReplaced({ server, address, disk, by, takesPart }: ReplaceAnswer, hasLedger: boolean): string[] {
  const progress = takesPart ? 'it is ready' : 'it is catching up';
  // Height 0 means that an original member has moved to a new address with its disk.
  if (by.type === 'configuration' || by.height === 0)
    return [`${server} is at ${address}, on disk ${disk}; ${progress}`];
  const { height, sequence } = by;
  const kept =
    sequence === 0 ? 'none of its transfers is in a block' : `its transfers up to number ${sequence} are in blocks`;
  const lost = hasLedger
    ? `${kept}; later acknowledged transfers, pending transfers and rejections are lost`
    : 'no acknowledged write is lost, because a majority holds its blocks';
  return [`${server} is at ${address} since block ${height}, on disk ${disk}; ${progress}`, `old disk: ${lost}`];
}
