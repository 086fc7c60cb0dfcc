import { problemList } from '../report.js';

/** One turn of one client with a lock. Times are nanoseconds on the machine's monotonic clock. */
export interface Hold {
  readonly lock: string;
  /** The holder's key in the store. */
  readonly key: string;
  readonly token: number;
  readonly start: bigint;
  /** The last moment at which the task ran and its signal had not fired. Undefined if it had fired at the start. */
  end?: bigint;
  isLost?: boolean;
  /** The guarded write of the lock's counter, unless it was not sent or definitely failed. */
  write?: { readonly count: number; readonly revision: number } | 'fenced' | 'unknown';
}

/**
 * Returns the problems in the turns with one lock.
 *
 * @param counter - The final value of the counter that its holders increment, if it could be read.
 * @param deletions - By key: when a watcher first saw that it was deleted.
 */
export function auditLock(
  holds: readonly Hold[],
  counter: number | undefined,
  deletions: ReadonlyMap<string, bigint>,
): string[] {
  const { report, list } = problemList();
  const held = holds.filter(({ end }) => end !== undefined).sort((a, b) => Number(a.start - b.start));
  let longest: Hold | undefined;
  for (const [place, hold] of held.entries()) {
    const before = held[place - 1];
    if (before && hold.token <= before.token) report('token did not rise', `${show(hold)} after ${show(before)}`);
    if (longest && hold.start < longest.end!) {
      const ms = (Number(longest.end! - hold.start) / 1e6).toFixed(1);
      report('two holders', `${show(hold)} began ${ms} ms before ${show(longest)} ended`);
    }
    // On a slow machine, the next holder may begin too late to show this as an overlap.
    const earlyMs = Number(hold.end! - (deletions.get(hold.key) ?? hold.end!)) / 1e6;
    if (earlyMs > 0) report('expired early', `${show(hold)} was deleted ${earlyMs.toFixed(1)} ms before it ended`);
    if (!longest || hold.end! > longest.end!) longest = hold;
  }

  const writes = holds.flatMap((hold) => (typeof hold.write === 'object' ? { ...hold, ...hold.write } : []));
  for (const [place, write] of writes.sort((a, b) => a.revision - b.revision).entries()) {
    const before = writes[place - 1];
    if (!before) continue;
    const detail = `${show(write)} wrote ${write.count} in revision ${write.revision}, after ${show(before)} wrote ${before.count}`;
    if (write.token < before.token) report('write of an old holder accepted', detail);
    if (write.count <= before.count) report('increment lost', detail);
  }
  const unknown = holds.filter(({ write }) => write === 'unknown').length;
  const [least, most] = [Math.max(writes.length, writes.at(-1)?.count ?? 0), writes.length + unknown];
  if (counter !== undefined && (counter < least || counter > most)) {
    report('wrong counter', `it is ${counter} after ${writes.length} acknowledged and ${unknown} unknown increments`);
  }
  return list();
}

function show({ lock, token }: Hold): string {
  return `token ${token} of ${lock}`;
}
