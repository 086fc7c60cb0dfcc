import type { ReplaceOutcome } from '@synod/transport/internal/replace-server';

export function renderReplaced(outcome: ReplaceOutcome): string[] {
  const { server, address, disk, by, takesPart } = outcome.answer;
  const progress = takesPart ? 'it is ready' : 'it is catching up';
  // Height 0 means that an original member has moved to a new address with its disk.
  if (by.type === 'configuration' || by.height === 0)
    return [`${server} is at ${address}, on disk ${disk}; ${progress}`];
  const place = `${server} is at ${address} since block ${by.height}, on disk ${disk}; ${progress}`;
  return [place, `old disk: ${lossOf(outcome, by.sequence)}`];
}

/** Only a ledger can lose acknowledged writes with a disk. Other replicated logs acknowledge what a majority has stored. */
function lossOf({ hasLedger, wasWaiting }: ReplaceOutcome, sequence: number): string {
  if (!hasLedger) return 'no acknowledged write is lost, because a majority holds its blocks';
  const kept =
    sequence === 0 ? 'none of its transfers is in a block' : `its transfers up to number ${sequence} are in blocks`;
  const rest = 'later acknowledged transfers, pending transfers and rejections';
  if (wasWaiting) return `${kept}; ${rest} are lost`;
  return `${kept}; if the server has moved with its own disk, nothing is lost; a new disk lacks ${rest}`;
}
