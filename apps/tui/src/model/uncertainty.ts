// A write that has failed may have reached a minority of the copies. A read then returns its value or the one before,
// depending on which servers it asks. Once a read has met the newer value, it writes that to a majority.
import { quorumSize } from '@synod/kernel';
import type { CommandRun } from './command-runs.js';
import { isAvailable, type RegisterRow } from './register-rows.js';

/** Whether no majority is known to hold the newest value. */
export function isUncertain(row: RegisterRow, runs: readonly CommandRun[]): boolean {
  const { newest, replicas, agreeing } = row;
  if (!newest) return false;
  const beingFetched = replicas.filter((replica) => replica.standing === 'unknown' && isAvailable(replica));
  return agreeing + beingFetched.length < quorumSize(replicas.length) && !hasConfirmed(runs.at(-1), row);
}

/** Copies are fetched one by one, so a command can report the newest tag before a majority is seen to hold it. */
function hasConfirmed(run: CommandRun | undefined, { token, newest }: RegisterRow): boolean {
  if (run?.state !== 'done' || token === undefined) return false;
  const isAboutToken = /^\w+Token\s/i.test(run.line) && run.line.split(/\s+/)[1] === token;
  return isAboutToken && run.lines.some((text) => text.includes(`tag ${newest?.tag.join('@')}`));
}
