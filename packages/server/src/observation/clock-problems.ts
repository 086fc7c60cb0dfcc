// Detects wrong clocks on a ledger server. They matter because the timestamp of a block comes from the clocks of a
// majority.
import type { NodeId } from '@synod/kernel';
import { clockToleranceMs, showSpan } from '@synod/kernel/internal/time-of-day';

/**
 * Warnings for the operator: this server's clock differs from most of the peers' clocks that it knows, or the last
 * block's timestamp is in the future.
 */
export interface ClockProblems {
  readonly clockWrong?: string | undefined;
  readonly timeAhead?: string | undefined;
}

interface Clocks {
  readonly self: NodeId;
  readonly now: number;
  /** The time of the last block. */
  readonly chainTime: number;
  /** How far this server's clock is ahead of a peer's (negative: behind), for each linked peer where that is known. */
  readonly errors: readonly { readonly peer: NodeId; readonly ms: number }[];
}

export function clockProblems(clocks: Clocks): ClockProblems {
  const wrong = clockWrong(clocks);
  // Compare the last block's timestamp with this server's clock only if that clock seems right.
  return wrong === undefined ? { timeAhead: timeAhead(clocks) } : { clockWrong: wrong };
}

/**
 * Returns a warning if this server's clock is far from those of more than half of the peers in `errors`. If fewer
 * differ, their clocks are more likely to be the wrong ones.
 */
function clockWrong({ self, errors }: Clocks): string | undefined {
  const far = errors.filter(({ ms }) => Math.abs(ms) > clockToleranceMs);
  if (far.length * 2 <= errors.length) return undefined;
  const differences = far.map(({ peer, ms }) => `${showSpan(Math.abs(ms))} ${ms > 0 ? 'ahead of' : 'behind'} ${peer}`);
  return `the clock of ${self} is ${differences.join(', ')}: correct the clocks, which date the blocks`;
}

function timeAhead({ self, now, chainTime }: Clocks): string | undefined {
  if (chainTime - now <= clockToleranceMs) return undefined;
  const time = new Date(chainTime).toISOString();
  const problem = `the ledger's time is ${time}, which is ${showSpan(chainTime - now)} ahead of the clock of ${self}`;
  return `${problem}: new blocks are dated then, until the clocks reach it`;
}
