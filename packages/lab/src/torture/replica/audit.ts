import { isDeepStrictEqual } from 'node:util';
import type { NodeId } from '@synod/kernel';
import { problemList } from '../report.js';
import type { Receipt, StoreState } from './key-value-store.js';

/** One call of `apply` on one server. The log of these outlives crashes, snapshots and lost disks. */
export interface Applied extends Receipt {
  readonly server: NodeId;
  readonly value: string;
}

/** What clients were told about one write. */
export interface WriteOutcome {
  /** One for each acknowledgement; a write with an id may have several. */
  readonly receipts: Receipt[];
  /** The last error, if every attempt was refused with `definite: true`. */
  refusal?: string;
}

/** The newline comes first, so that a line torn by SIGKILL does not spoil the next one. */
export function applyLogLine(applied: Applied): string {
  return `\n${JSON.stringify(applied)}`;
}

/**
 * Compares what the servers applied with what the clients were told, and returns the problems.
 *
 * @param lines - The lines of the apply log of all servers.
 * @param writes - Every write, by its value.
 * @param states - The final state of each member, read after the last write.
 */
export async function audit(
  lines: AsyncIterable<string> | Iterable<string>,
  writes: ReadonlyMap<string, WriteOutcome>,
  states: ReadonlyMap<NodeId, StoreState>,
): Promise<string[]> {
  const { report, list } = problemList();
  const byCount = new Map<number, Applied>();
  const byValue = new Map<string, Applied>();
  let last: Receipt = { count: 0, digest: '0' };
  for await (const line of lines) {
    if (!line.endsWith('}')) continue;
    const applied = JSON.parse(line) as Applied;
    const { count, value, digest } = applied;
    const [atCount, ofValue] = [byCount.get(count), byValue.get(value)];
    if (!atCount) byCount.set(count, applied);
    else if (atCount.digest !== digest) report('servers diverged', `${show(atCount)}, but ${show(applied)}`);
    if (!ofValue) byValue.set(value, applied);
    else if (ofValue.count !== count) report('applied twice', `${show(ofValue)}, and ${show(applied)}`);
    if (count > last.count) last = applied;
  }
  for (const [value, { receipts, refusal }] of writes) {
    const applied = byValue.get(value);
    if (applied && refusal !== undefined) report('applied although refused', `${show(applied)} after "${refusal}"`);
    if (!applied && receipts.length > 0) report('acknowledged but never applied', value);
    const wrong = applied && receipts.find(({ digest }) => digest !== applied.digest);
    if (wrong) report('wrong result', `${show(applied)}, but a client got ${JSON.stringify(wrong)}`);
  }
  const [first] = states.values();
  for (const [server, state] of states) {
    if (state.digest === last.digest && isDeepStrictEqual(state, first)) continue;
    report('wrong final state', `${server} has ${JSON.stringify(state)} after write ${last.count} (${last.digest})`);
  }
  return list();
}

function show({ server, value, count, digest }: Applied): string {
  return `${server} applied ${value} as write ${count} (${digest})`;
}
