import { canRun } from '../../commands.js';
import { quoted } from '../../input/completion.js';
import { join } from '../../layout/line.js';
import { tourToken } from '../../model/token-tour.js';
import type { Scene } from '../view.js';
import { key, type Step } from './step.js';

/**
 * The next step of a tour of the token manager: write, crash a reader, write again, restart the reader, repair its copy
 * by a read, and read once more while a server is silent. Undefined if the tour is over, or the user has left its path.
 */
export function tokenStep({ model, commands }: Scene): Step | undefined {
  // Servers that were started elsewhere may hold tokens that matter, so nobody is led to overwrite those.
  const row = canRun('CrashServer', commands) && canRun('WriteToken', commands) ? tourToken(model) : undefined;
  if (!row) return undefined;
  const { replicas, newest, writer } = row;
  const token = quoted(row.token!);
  const name = `token ${row.token}`;
  const version = `Token ${row.token} has tag ${newest?.tag[0]} on ${row.agreeing} of ${replicas.length} servers`;
  const [faulty, ...otherFaulty] = replicas.filter(({ state, silent }) => state !== 'up' || silent !== undefined);
  const isDropped = newest !== undefined && newest.value === undefined;
  if (otherFaulty.length > 0 || isDropped) return undefined;

  if (model.tour === 'finished') {
    if (!faulty?.silent) return undefined;
    const why = `A read of ${name} does not need ${faulty.server}: the others are a majority.`;
    return step(why, `Unsilence ${quoted(faulty.server)}`, 'to end the silence');
  }
  if (faulty?.silent && newest) {
    const reader = replicas.find((replica) => replica !== faulty)!.server;
    const why = `${faulty.server} runs but sends nothing, so to the others it only seems slow.`;
    return step(why, `ReadToken ${token} ${quoted(reader)}`, 'to see that a read still answers');
  }
  if (faulty?.state === 'down' && faulty.server !== writer && faulty.standing !== 'unknown') {
    if (faulty.standing === 'behind') {
      const why = `${version}; ${faulty.server} has missed that write.`;
      return step(why, `RestartServer ${quoted(faulty.server)}`, 'to bring it back with its old copy');
    }
    const why = `${faulty.server} is down, but the others are still a majority for ${name}.`;
    return step(why, `WriteToken ${token} xyz 0 10 100`, 'to write without it');
  }
  if (faulty || replicas.some(({ standing }) => standing === 'unknown')) return undefined;

  if (!newest) {
    const why = 'A token is a name and three numbers, of which each server keeps a copy.';
    return step(why, `WriteToken ${token} abc 0 10 100`, 'for a token');
  }
  const behind = replicas.find(({ standing }) => standing === 'behind');
  // Copies are fetched one by one, so just after a write some may only seem to be behind.
  const isJustWritten = /^WriteToken/i.test(model.runs.at(-1)?.line ?? '');
  if (behind && !isJustWritten) {
    const why = `${behind.server} has missed a write of ${name}, and fetches nothing by itself.`;
    return step(why, `ReadToken ${token} ${quoted(behind.server)}`, 'to repair its copy');
  }
  const reader = quoted(replicas.findLast(({ server }) => server !== writer)!.server);
  if (model.tour === 'repaired by a read') {
    const why = 'A read asks a majority, and writes the newer copy back if the tags differ.';
    return step(why, `Silence ${reader}`, 'to make a server stop answering');
  }
  const why = `${version}. A tag is the version of a value.`;
  return step(why, `CrashServer ${reader}`, 'to lose a token server');
}

function step(why: string, command: string, purpose: string): Step {
  return { why, action: join('type ', key(command), ` ${purpose}`) };
}
