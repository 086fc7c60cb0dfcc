import type { ReplaceAnswer } from '@synod/lab/internal/cluster';

/** `hasLedger`: the cluster serves one. Any other replicated log answers what a majority holds already. */
export function renderReplaced({ server, address, disk, by, takesPart }: ReplaceAnswer, hasLedger: boolean): string[] {
  const progress = takesPart ? 'it is ready' : 'it is catching up';
  // At height 0, a founder has moved with its disk.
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
