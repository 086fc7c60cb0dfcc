// The commands of `synod kv jobs` that change a job. Each writes with one conditional transaction, and needs no
// definition of the job. A *tick* is a time that matches the cron pattern of the job's schedule.
import { randomUUID } from 'node:crypto';
import { SynodError } from '@synod/kernel';
import type { Kv, Operation } from '../../protocol/api.js';
import { newRecord, parseRecord } from '../attempts.js';
import { checkName } from '../checks.js';
import { subjectOf } from '../definition.js';
import { isJob, turnOf } from './history.js';
import { keysOfJob } from '../../protocol/job-keys.js';
import type { Pause } from '../pause.js';
import { StoredSchedule } from '../schedule/stored-schedule.js';
import { instantIn, ticksNear, timesIn } from '../schedule/tick-in-text.js';
import { idOfTick, type TickRange } from '../schedule/ticks.js';

/** Gives the time of day in Unix milliseconds. */
type WallClock = () => number;

/**
 * Puts an ended run back into the queue, and resets its count of failures. Once the run's record has expired (the
 * option `keep`), that works only for the job's last outcome, which is its newest done or failed run. Throws
 * `SynodError` `unknown_key` or `refused`.
 */
export async function retryRun(kv: Kv, job: string, id: string): Promise<void> {
  const keys = keysOfJob(job);
  const open = keys.open + id;
  const ended = keys.ended + id;
  for (;;) {
    const { results } = await kv.transaction({ then: [{ get: open }, { get: ended }, { get: keys.last }] });
    const [openEntry, endedEntry, lastEntry] = results.map(([found]) => found);
    if (openEntry) throw new SynodError('refused', `${subjectOf(job, id)} has not ended, so it needs no retry`);
    const isLast = lastEntry !== undefined && parseRecord(lastEntry.value).id === id;
    const entry = endedEntry ?? (isLast ? lastEntry : undefined);
    if (!entry)
      throw new SynodError('unknown_key', `the store does not know ${subjectOf(job, id)}; \`run\` queues a new one`);
    const record = parseRecord(entry.value);
    const value = { order: entry.createRevision, ...record, failures: 0, end: undefined, id: undefined };
    const isUnchanged = [
      { key: open, modRevision: 0 },
      { key: ended, modRevision: endedEntry?.modRevision ?? 0 },
      { key: entry.key, modRevision: entry.modRevision },
    ];
    const { succeeded } = await kv.transaction({ if: isUnchanged, then: [{ delete: ended }, { put: open, value }] });
    if (succeeded) return;
  }
}

/**
 * Resolves the id that an operator has typed to the id of a run. The time of a tick may be spelt in any way that
 * `timesIn` understands, but a run with exactly the given id takes precedence.
 */
export async function idMeantBy(kv: Kv, job: string, given: string): Promise<string> {
  const keys = keysOfJob(job);
  const stored = await StoredSchedule.read(kv, keys, {});
  const ticks = stored.ticks();
  if (!ticks) return (await otherSpellingOf(kv, job, given, stored)) ?? given;
  const [time, other] = timesIn(given, ticks) ?? [];
  if (time === undefined || other !== undefined || stored.lastId === given) return given;
  const isKnown = await stored.hasRunWithId(given);
  return isKnown ? given : idOfTick(time);
}

/** The id of a known run that spells the same time differently. Undefined if there is none, or a run has exactly this id. */
async function otherSpellingOf(
  kv: Kv,
  job: string,
  id: string,
  { lastId }: StoredSchedule,
): Promise<string | undefined> {
  const time = instantIn(id);
  if (time === undefined) return undefined;
  const { open, ended } = keysOfJob(job);
  const known = lastId === undefined ? [] : [lastId];
  for (const prefix of [open, ended]) {
    for (const { key } of await kv.list(prefix, { keysOnly: true })) known.push(key.slice(prefix.length));
  }
  return known.includes(id) ? undefined : known.find((other) => instantIn(other) === time);
}

/**
 * Queues a new run, and resolves to its id. For a job with a schedule, a time stands for that tick.
 * Throws `SynodError` `unknown_key`, `invalid_argument` or `refused`.
 */
export async function queueRun(kv: Kv, job: string, given: string | undefined, wall: WallClock): Promise<string> {
  if (given !== undefined) checkName('id', given);
  await checkIsJob(kv, job);
  const keys = keysOfJob(job);
  const stored = await StoredSchedule.read(kv, keys, {});
  const id = given === undefined ? `manual-${randomUUID().slice(0, 8)}` : idIn(given, stored, wall());
  const knownAs = stored.ticks() ? undefined : await otherSpellingOf(kv, job, id, stored);
  if (knownAs !== undefined) {
    const advice = 'to run it again, use `retry` in place of `run`';
    throw new SynodError('refused', `${id} is the time of ${subjectOf(job, knownAs)}; ${advice}`);
  }
  const open = keys.open + id;
  const isUnknown = [open, keys.ended + id].map((key) => ({ key, createRevision: 0 }));
  const hasEnded = `${subjectOf(job, id)} has ended already; to run it again, use \`retry\` in place of \`run\``;
  if (stored.lastId === id && !(await kv.get(open))) throw new SynodError('refused', hasEnded);
  const { succeeded, results } = await kv.transaction({
    if: isUnknown,
    then: [{ put: open, value: newRecord(wall()) }],
    else: [{ get: open }],
  });
  if (succeeded) return id;
  const isOpen = results[0]!.length > 0;
  throw new SynodError('refused', isOpen ? `${subjectOf(job, id)} is queued already` : hasEnded);
}

/**
 * Returns the id for a new run: that of the tick which `given` names, or `given` itself if it is not a time or the job
 * has no schedule. A time that is not a tick is refused, because it most likely means a tick in another zone, whose
 * work would then be done twice.
 */
function idIn(given: string, stored: StoredSchedule, now: number): string {
  const ticks = stored.ticks();
  const times = ticks && timesIn(given, ticks);
  if (!ticks || !times) return given;
  // Also accept the first and the last dropped tick, which may belong to a former pattern.
  const { first, last } = stored.record?.dropped ?? {};
  const [tick, other] = times.filter((time) => ticks.after(time - 1) === time || time === first || time === last);
  const schedule = `'${ticks.pattern}' in ${ticks.timeZone}`;
  if (tick === undefined) {
    const spelling = times.length === 0 ? ', or is not written as YYYY-MM-DD with an optional HH:MM' : '';
    const nearest = ticksNear(given, ticks, now).map(idOfTick).join(' and ');
    throw new SynodError(
      'invalid_argument',
      `${given} is no tick of ${schedule}${spelling}; the nearest are ${nearest}`,
    );
  }
  if (other !== undefined) {
    const examples = `${idOfTick(tick)} and ${idOfTick(other)}`;
    throw new SynodError('invalid_argument', `${given} has several ticks, such as ${examples}: name one`);
  }
  if (tick > now) {
    const advice = 'To run the job now, leave the id out';
    throw new SynodError('invalid_argument', `the tick ${idOfTick(tick)} is in the future. ${advice}`);
  }
  return idOfTick(tick);
}

/** Pauses a job, or does nothing if it is already paused. Throws `SynodError` `unknown_key` for an unknown job. */
export async function pauseJob(kv: Kv, job: string, wall: WallClock): Promise<void> {
  await checkIsJob(kv, job);
  const { paused } = keysOfJob(job);
  const value: Pause = { since: wall() };
  await kv.transaction({ if: [{ key: paused, createRevision: 0 }], then: [{ put: paused, value }] });
}

export interface Resumed {
  readonly wasPaused: boolean;
  /** The ticks that have fallen into the pause. */
  readonly skipped?: TickRange | undefined;
  /** The ticks that were missed before the pause, and that no worker has caught up or dropped. */
  readonly dropped?: TickRange | undefined;
  /**
   * The time of the last change of the schedule, if that was during the pause. `skipped` has only the ticks since then.
   */
  readonly changedAt?: number | undefined;
}

/**
 * Ends the pause of a job. Also advances the stored schedule to the present, so that the paused ticks are not caught up
 * even if no worker was running to pass over them. Throws `SynodError` `unknown_key` for an unknown job.
 */
export async function resumeJob(kv: Kv, job: string, wall: WallClock): Promise<Resumed> {
  await checkIsJob(kv, job);
  const keys = keysOfJob(job);
  for (;;) {
    const stored = await StoredSchedule.read(kv, keys, {});
    if (!stored.pause) return { wasPaused: false };
    const now = wall();
    const { record } = stored;
    const ticks = stored.ticks();
    const missed = ticks && (await stored.missedUntil(ticks, now, now));
    const writes: Operation[] = [{ delete: keys.paused }];
    if (record && ticks) {
      // The command itself reports the ticks that were missed before the pause.
      const dropped = missed ? { ...missed, by: 'resume' } : record.dropped;
      writes.push({ put: keys.schedule, value: { ...record, lastTick: now, dropped, changedAt: undefined } });
    }
    const { succeeded } = await kv.transaction({ if: stored.isUnchanged, then: writes });
    if (succeeded) return { wasPaused: true, dropped: missed, ...ticksOfPause(stored, stored.pause, now) };
  }
}

function ticksOfPause(stored: StoredSchedule, { since }: Pause, until: number): Pick<Resumed, 'skipped' | 'changedAt'> {
  const ticks = stored.ticks();
  // A pause that was put by hand does not say when it began.
  if (!ticks || since === 0) return {};
  const start = Math.max(since, stored.record?.changedAt ?? since);
  const first = ticks.after(start);
  const skipped = first <= until ? { first, last: ticks.lastUntil(until, first) } : undefined;
  return { skipped, changedAt: start > since ? start : undefined };
}

export interface Retired {
  /** How many runs were waiting, and will now never start. */
  readonly droppedRuns: number;
  readonly hadSchedule: boolean;
}

/** Removes all keys of a job but its lock, which ends by itself. Throws `SynodError` `unknown_key` or `refused`. */
export async function retireJob(kv: Kv, job: string): Promise<Retired> {
  await checkIsJob(kv, job);
  const keys = keysOfJob(job);
  for (;;) {
    const turn = await turnOf(kv, job);
    if (turn && turn.run.state !== 'waiting') {
      const advice = 'Pause the job, and wait until that run has ended';
      throw new SynodError('refused', `${subjectOf(job, turn.run.id)} is ${turn.run.state}. ${advice}`);
    }
    // Delete only if no run has started since the read. Only the oldest run can start, and a start rewrites its key.
    const isIdle = turn
      ? { key: keys.open + turn.run.id, modRevision: turn.revision }
      : { key: keys.open, prefix: true, createRevision: 0 };
    const { succeeded, results } = await kv.transaction({
      if: [isIdle],
      then: [
        { delete: keys.open, prefix: true },
        { delete: keys.schedule },
        { delete: keys.ended, prefix: true },
        { delete: keys.last },
        { delete: keys.paused },
      ],
    });
    if (!succeeded) continue;
    const [openRuns, schedules] = results;
    return { droppedRuns: openRuns!.length, hadSchedule: schedules!.length > 0 };
  }
}

/** Throws `unknown_key` for an unknown job, so that a command such as `pause` does not succeed on a misspelt name. */
async function checkIsJob(kv: Kv, job: string): Promise<void> {
  if (!(await isJob(kv, job))) throw new SynodError('unknown_key', `the store knows no job ${job}`);
}
