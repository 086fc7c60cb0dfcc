// Builds the messages that tell an operator about a divergence or a dispute, and about the remedy.
import type { NodeId } from '@synod/kernel';
import type { Difference } from '../encoding/report.js';
import type { Divergence } from '../status.js';
import type { Dispute } from './comparison.js';

const manual = 'docs/operating/divergence.md';

export function diverged(server: NodeId, verdict: Difference): Divergence {
  const what = verdict.kind === 'outcomes' ? 'other commands threw' : 'the state became another';
  const problem = `${server} has diverged: on a majority of the voters, ${what} in ${blocksOf(verdict)}`;
  const remedy = 'Remove it from the cluster, move its data directory and any saved state aside, and let it join again';
  return { verdict: 'diverged', ...heightsOf(verdict), message: `${problem}. ${remedy} (${manual})` };
}

export function disputed({ difference, servers }: Dispute): Divergence {
  const what = difference.kind === 'outcomes' ? 'the commands that threw' : 'the states';
  const problem = `${what} differ among the servers in ${blocksOf(difference)}, as ${servers.join(', ')} reported`;
  const remedy = 'Start the voters that are down, or find the wrong server and rebuild it';
  const message = `${problem}, and no majority says which server is right. ${remedy} (${manual})`;
  return { verdict: 'disputed', ...heightsOf(difference), message };
}

/** The message for a removed server with `discover` that refuses to rejoin, because its state may be wrong. */
export function doubtAtRejoin(server: NodeId): string {
  const problem = `${server} does not join afresh, because the servers differed and its state may be the wrong one`;
  return `${problem}. Move its data directory and any saved state aside, and start it again (${manual})`;
}

function heightsOf({ from, to }: Difference): Pick<Divergence, 'firstHeight' | 'lastHeight'> {
  return { firstHeight: from + 1, lastHeight: to };
}

function blocksOf({ from, to }: Difference): string {
  return to === from + 1 ? `block ${to}` : `blocks ${from + 1} to ${to}`;
}
