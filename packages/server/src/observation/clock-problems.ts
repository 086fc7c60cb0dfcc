// What is wrong with the time of a server whose blocks are dated by the clocks of a majority.
import type { NodeId } from '@synod/kernel';
import { clockToleranceMs, showSpan } from '@synod/kernel/internal/time-of-day';

/** Each is a message for the operator. */
export interface ClockProblems {
  readonly clockWrong?: string | undefined;
  readonly timeAhead?: string | undefined;
}

interface Clocks {
  readonly self: NodeId;
  readonly now: number;
  /** The time of the last block. */
  readonly chainTime: number;
  /** How far this server's clock is ahead of each peer's. */
  readonly errors: readonly { readonly peer: NodeId; readonly ms: number }[];
}

export function clockProblems(clocks: Clocks): ClockProblems {
  const wrong = clockWrong(clocks);
  // A wrong clock cannot judge the ledger's time.
  return wrong === undefined ? { timeAhead: timeAhead(clocks) } : { clockWrong: wrong };
}

/** A server whose clock agrees with half of its peers leaves the warning to the others. */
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
