import { canRun } from '../../commands.js';
import { quoted } from '../../input/completion.js';
import { join } from '../../layout/line.js';
import type { Model } from '../../model/model.js';
import { isAvailable, registerRow, type RegisterRow } from '../../model/register-rows.js';
import { hasRunningMajority, tourToken } from '../../model/token-tour.js';
import { isUncertain } from '../../model/uncertainty.js';
import type { Scene } from '../view.js';
import { tokensOf } from './selection.js';
import { key, type Step } from './step.js';

/** How to settle an uncertain token, or else the next step of the tour. Undefined if the user has left the tour's path. */
export function tokenStep({ model, commands }: Scene): Step | undefined {
  const unsettled = tokenToSettle(model);
  if (unsettled) return settlingStep(unsettled);
  // Servers that were started elsewhere may hold tokens that matter, so nobody is led to overwrite those.
  const row = canRun('CrashServer', commands) && canRun('WriteToken', commands) ? tourToken(model) : undefined;
  const isDropped = row?.newest !== undefined && row.newest.value === undefined;
  if (!row || isDropped || isUncertain(row, model) || model.tour === 'finished') return undefined;
  return model.tour === 'read past a silence' ? stepToFailedWrite(row, model) : stepToSilence(row, model);
}

/** An uncertain token whose servers are all back. Until then, the Next line says how to bring them back. */
function tokenToSettle(model: Model): RegisterRow | undefined {
  const { layout, servers } = model;
  const fetched = tokensOf(layout).filter((name) => servers.some(({ cells }) => cells?.has(name.key)));
  const rows = fetched.map((name) => registerRow(name, servers, layout));
  return rows.find((row) => isUncertain(row, model) && row.replicas.every(isAvailable));
}

/** Only a read at a server that holds the newer value is sure to meet it. */
function settlingStep({ token, replicas }: RegisterRow): Step {
  const holders = replicas.filter(({ standing }) => standing === 'newest').map(({ server }) => server);
  const why = `Both values of ${token} are legal until a read settles it: a write reached only ${holders.join(', ')}.`;
  return step(why, `ReadToken ${quoted(token!)} ${quoted(holders[0]!)}`, 'to settle it on the newer value');
}

/** The end of the tour: lift the silence, crash a majority, and let a write fail. */
function stepToFailedWrite(row: RegisterRow, { isTourWriterReady }: Model): Step | undefined {
  const { replicas, writer } = row;
  const name = `token ${row.token}`;
  const running = replicas.filter(({ state }) => state !== 'down');
  const faulty = replicas.filter((replica) => !isAvailable(replica));
  if (faulty.length === 1 && faulty[0]!.silent) {
    const { server } = faulty[0]!;
    const why = `A read of ${name} does not need ${server}: the others are a majority.`;
    return step(why, `Unsilence ${quoted(server)}`, 'to end the silence');
  }
  const writing = running.find(({ server }) => server === writer);
  if (!writing || writing.silent) return undefined;
  if (!hasRunningMajority(row)) {
    if (!isTourWriterReady) return undefined;
    const why = `No majority is left for ${name}, so no write can succeed.`;
    return step(why, `WriteToken ${quoted(row.token!)} lost 0 10 100`, 'to see a write fail');
  }
  if (!running.every(isAvailable)) return undefined;
  if (!isTourWriterReady) {
    const why = `After a restart or a failed write, ${writer} must ask a majority for the last tag.`;
    return step(why, `WriteToken ${quoted(row.token!)} again 0 10 100`, 'to let it learn the tag');
  }
  const victim = running.findLast((replica) => replica !== writing)!.server;
  const why = `${running.length} of ${replicas.length} servers of ${name} run. What does a write do without a majority?`;
  return step(
    why,
    `CrashServer ${quoted(victim)}`,
    running.length === replicas.length ? 'to lose a token server' : 'to lose another',
  );
}

/** Write, crash a reader, write again, restart the reader, repair its copy by a read, and read while a server is silent. */
function stepToSilence(row: RegisterRow, model: Model): Step | undefined {
  const { replicas, newest, writer } = row;
  const token = quoted(row.token!);
  const name = `token ${row.token}`;
  const version = `Token ${row.token} has tag ${newest?.tag[0]} on ${row.agreeing} of ${replicas.length} servers`;
  const [faulty, ...otherFaulty] = replicas.filter((replica) => !isAvailable(replica));
  if (otherFaulty.length > 0) return undefined;

  if (faulty?.silent && newest?.written) {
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

  if (!newest?.written) {
    const why = 'A token is a name and three numbers, of which each server keeps a copy.';
    return step(why, `WriteToken ${token} abc 0 10 100`, 'for a token');
  }
  const behind = replicas.find(({ standing }) => standing === 'behind');
  // Copies are fetched one by one, so just after a write some may only seem to be behind.
  const isJustWritten = model.runs.at(-1)?.request?.kind === 'write';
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
