import { afterEach, describe, expect, jest, test } from '@jest/globals';
import { never, startWorkers } from '../../../test/workers.js';
import { defineJob } from '../../define-job.js';
import type { JobContext, ScheduleOptions } from '../api.js';
import { pauseJob, queueRun, resumeJob } from '../admin/commands.js';
import { scheduleOf } from '../admin/history.js';
import { Ticks } from './ticks.js';
import { scheduleJob } from '../../schedule-job.js';

afterEach(() => void jest.restoreAllMocks());

const daily = '0 6 * * *';
const scheduleKey = 'run-once/schedule/invoices';
/** The id of a tick in January 2027. */
const jan = (day: number, time = '06:00:00') => `2027-01-${String(day).padStart(2, '0')}T${time}.000Z`;

/** A service whose clock begins an hour before the tick of 1 January. */
async function startService(options: ScheduleOptions = {}) {
  const { store, observer, worker } = await startWorkers();
  const ran: string[] = [];
  const task = ({ id }: JobContext) => void ran.push(id);
  const workers: ReturnType<typeof worker>[] = [];
  async function at(time: string) {
    store.setTime(new Date(time));
    await store.advance(100);
  }
  async function start(pattern = daily, count = 1) {
    for (let i = 0; i < count; i++) {
      workers.push(worker());
      scheduleJob(workers.at(-1)!.kv, 'invoices', pattern, task, { timeZone: 'UTC', ...options });
    }
    await store.advance(100);
    return workers.at(-1)!;
  }
  async function stop() {
    await store.advanceUntil(Promise.all(workers.map(({ kv }) => kv.close())));
  }
  /** A worker with a scheduler of its own, as under 0.6.0. */
  async function runByHand(id: string) {
    const { kv } = worker();
    await store.advanceUntil(defineJob(kv, 'invoices', task, { keep: options.keep }).run(id));
    await store.advanceUntil(kv.close());
  }
  const warnings = () => workers.flatMap((each) => each.warnings).filter((line) => !line.startsWith('job-backlog'));
  await at(jan(1, '05:00:00'));
  return { store, observer, worker, ran, at, start, stop, runByHand, warnings };
}

test.each<[unknown, object, string]>([
  ['* * * *', {}, 'five or six fields'],
  ['0 0 6 * * * 2027', {}, 'five or six fields'],
  ['2027 01 01 06:00 Z', {}, 'five or six fields'],
  [6, {}, 'five or six fields'],
  ['0 6 * * ? *', {}, "as on AWS, since six fields begin with the second: write '0 6 * * ?'"],
  ['0 6 ? * 2-6 *', {}, "write '0 6 ? * MON-FRI'"],
  ['0 6 * * ? 2027', {}, 'no pattern is limited to some years'],
  ['0 6 L-2 * ? *', {}, 'jobs.md#patterns'],
  ['@reboot', {}, 'five or six fields'],
  ['61 * * * *', {}, 'minute'],
  ['0 0 30 2 *', {}, 'a date that exists'],
  [daily, { timeZone: 'Europe/Berlim' }, 'timeZone'],
  [daily, { timeZone: 'BST' }, 'timeZone'],
  [daily, { timeZone: null }, 'timeZone'],
  [daily, { missed: 'all' }, 'missed'],
])('%j with %j fails at the call, and starts no worker', async (pattern, options, problem) => {
  const { kv, requests } = (await startWorkers()).worker();
  expect(() => scheduleJob(kv, 'invoices', pattern as string, never, options)).toThrow(problem);
  expect(requests).toEqual([]);
});

test("a job without a zone warns only if the host's zone would change its ticks", async () => {
  const host = { ...new Intl.DateTimeFormat().resolvedOptions(), timeZone: 'Europe/Berlin' };
  jest.spyOn(Intl.DateTimeFormat.prototype, 'resolvedOptions').mockReturnValue(host);
  const { kv, warnings } = (await startWorkers()).worker();
  scheduleJob(kv, 'daily', daily, never);
  scheduleJob(kv, 'hourly', '0 * * * *', never);
  scheduleJob(kv, 'zoned', daily, never, { timeZone: 'UTC' });
  expect(warnings).toEqual([expect.stringMatching(/^job-time-zone: the job daily .*Europe\/Berlin/)]);
});

test('sixteen workers run a tick once and at its time, in five revisions', async () => {
  const { store, observer, ran, at, start, warnings } = await startService({ timeZone: 'Europe/Berlin' });
  await start(daily, 16);
  await at(jan(2, '04:59:59'));
  const before = await observer.revision();
  expect(ran).toEqual([]);
  await store.advance(950);
  expect(ran).toEqual([jan(2, '05:00:00')]);
  await store.advance(3_000);
  expect((await observer.revision()) - before).toBe(5);
  expect([ran.length, warnings()]).toEqual([1, []]);
});

test('a yearly schedule wakes once a minute, asks the store nothing meanwhile, and ticks', async () => {
  const { store, ran, at, start } = await startService();
  const { requests } = await start('0 0 1 1 *');
  requests.length = 0;
  const looks = jest.spyOn(Ticks.prototype, 'after');
  await store.advance(180_000);
  expect([looks.mock.calls.length, requests]).toEqual([3, []]);
  await at('2028-01-01');
  expect(ran).toEqual(['2028-01-01T00:00:00.000Z']);
});

describe.each(['a stop', 'a sleep', 'an outage'])('after %s over three ticks', (gap) => {
  test.each([
    ['once', [jan(3)], jan(2)],
    ['skip', [], jan(3)],
  ] as const)('missed: %s runs %j, and warns once of the others', async (missed, caughtUp, lastDropped) => {
    const { store, ran, at, start, stop, warnings } = await startService({ missed });
    await start(daily, 3);
    if (gap === 'a stop') await stop();
    if (gap === 'an outage') {
      store.crash('S1');
      await at(jan(1));
    }
    await at(jan(3, '12:00:00'));
    if (gap === 'a stop') await start(daily, 3);
    if (gap === 'an outage') await store.restart('S1');
    await store.advance(15_000);
    await at(jan(4));
    expect(ran).toEqual([...caughtUp, jan(4)]);
    const dropped = warnings().filter((line) => line.startsWith('job-missed'));
    expect(dropped).toEqual([expect.stringContaining(`from ${jan(1)} to ${lastDropped}`)]);
  });
});

describe('the latest missed tick runs although the tick before it was queued over a minute after its time', () => {
  /** A scheduler on a slow link, and a worker that ends each run before the scheduler's next read. */
  async function startSlowScheduler() {
    const service = await startService({ keep: 2 });
    const { faults } = await service.start();
    defineJob(service.worker().kv, 'invoices', ({ id }) => void service.ran.push(id), { keep: 2 });
    await service.store.advance(100);
    faults.delay(1_000);
    return service;
  }

  test('because a catch-up was slow', async () => {
    const { store, ran, at, warnings } = await startSlowScheduler();
    await at(jan(2, '06:00:57'));
    await store.advance(30_000);
    expect([ran, warnings()]).toEqual([[jan(1), jan(2)], []]);
  });

  test('because the machine slept between a read and a write', async () => {
    const { store, ran, at, warnings } = await startSlowScheduler();
    await at(jan(1));
    await store.advance(2_500);
    await at(jan(2, '12:00:00'));
    await store.advance(30_000);
    expect([ran, warnings()]).toEqual([[jan(1), jan(2)], []]);
  });
});

test('a single tick that falls into a deploy runs without a warning, and not again after its keep', async () => {
  const { store, ran, at, start, stop, warnings } = await startService({ keep: 2 });
  await start();
  await stop();
  await at(jan(1, '06:00:05'));
  await start();
  await store.advance(5_000);
  await start();
  expect([ran, warnings()]).toEqual([[jan(1)], []]);
});

describe('a worker that is less than a minute late', () => {
  test('runs all those ticks in order, and no older one', async () => {
    const { ran, at, start } = await startService({ missed: 'skip' });
    await start('*/20 * * * * *');
    await at(jan(1, '05:01:25'));
    expect(ran).toEqual(['05:00:40', '05:01:00', '05:01:20'].map((time) => jan(1, time)));
  });

  test('runs a tick that a new worker has taken for missed', async () => {
    const { store, ran, at, start } = await startService({ missed: 'skip' });
    const { faults } = await start();
    faults.stall();
    await at(jan(1, '06:00:05'));
    await start();
    faults.heal();
    await store.advance(100);
    expect(ran).toEqual([jan(1)]);
  });

  test.each(['stall', 'delay'])('by a %s does not repeat a tick whose record has expired', async (fault) => {
    const { store, ran, at, start } = await startService({ keep: 2 });
    const { faults } = await start(daily, 2);
    if (fault === 'stall') faults.stall();
    else faults.delay(3_000);
    await at(jan(1));
    await store.advance(30_000);
    faults.heal();
    await store.advance(10_000);
    expect(ran).toEqual([jan(1)]);
  });

  test('with an outdated pattern does not repeat a tick whose record has expired', async () => {
    const { store, ran, at, start } = await startService({ keep: 2 });
    const { faults } = await start();
    await start('0 6,18 * * *');
    faults.stall();
    await at(jan(1));
    await store.advance(30_000);
    faults.heal();
    await store.advance(10_000);
    expect(ran).toEqual([jan(1)]);
  });
});

describe('ticks that a new worker drops beside a late one', () => {
  const everyTen = '*/10 * * * * *';
  const missed = (warnings: string[]) => warnings.filter((line) => line.startsWith('job-missed'));

  test.each(['go on', 'stop'])('give no warning once they have run and expired, if the workers %s', async (how) => {
    const { store, observer, ran, at, start, stop, warnings } = await startService({ keep: 30 });
    const { faults } = await start(everyTen);
    faults.stall();
    await at(jan(1, '05:00:31'));
    await start(everyTen);
    expect((await observer.get(scheduleKey))!.json()).toHaveProperty('dropped.first');
    faults.heal();
    await store.advance(2_000);
    expect(ran.toSorted()).toEqual(['05:00:10', '05:00:20', '05:00:30'].map((time) => jan(1, time)));
    if (how === 'stop') await stop();
    await start(how === 'stop' ? daily : everyTen);
    await store.advance(60_000);
    expect(missed(warnings())).toEqual([]);
    expect(Object.keys((await observer.get(scheduleKey))!.json())).toEqual(['pattern', 'timeZone', 'lastTick']);
  });

  test('are reported by another worker, except for those that it has queued', async () => {
    const { store, observer, at, start, warnings } = await startService();
    const { faults } = await start(everyTen);
    faults.stall();
    await at(jan(1, '05:01:25'));
    const newer = await start(everyTen);
    await store.advanceUntil(newer.kv.close());
    faults.heal();
    await store.advance(30_000);
    expect(missed(warnings())).toEqual([]);
    await store.advance(30_000);
    expect(missed(warnings())).toEqual([expect.stringContaining(`${jan(1, '05:00:10')} to ${jan(1, '05:00:20')}`)]);
    expect((await observer.get(scheduleKey))!.json()).toHaveProperty('dropped.last', Date.parse(jan(1, '05:00:20')));
  });

  test('all run although a second new worker drops further ones', async () => {
    const { store, ran, at, start } = await startService({ missed: 'skip' });
    const { faults } = await start(everyTen);
    faults.stall();
    for (const time of ['05:00:11', '05:00:21']) {
      await at(jan(1, time));
      await store.advanceUntil((await start(everyTen)).kv.close());
    }
    faults.heal();
    await store.advance(2_000);
    expect(ran).toEqual([jan(1, '05:00:10'), jan(1, '05:00:20')]);
  });

  test.each([
    ['nobody', 1],
    ['a caller of `run`', 0],
  ])('and that %s queues give %i warnings a minute later, long before the next tick', async (who, count) => {
    const { store, at, start, stop, runByHand, warnings } = await startService({ missed: 'skip' });
    await start();
    await stop();
    await at(jan(1, '06:00:05'));
    await start(daily, 2);
    if (who !== 'nobody') await runByHand(jan(1));
    await store.advance(60_000);
    expect(missed(warnings())).toHaveLength(count);
  });
});

test('the last outcome goes by the time of a run, and one from a fast clock is replaced', async () => {
  const { observer, at, runByHand } = await startService();
  const lastAfter = async (now: string, id: string) => {
    await at(now);
    await runByHand(id);
    return (await observer.get('run-once/last/invoices'))!.json<{ id: string }>().id;
  };
  expect(await lastAfter(jan(3), jan(3))).toBe(jan(3));
  expect(await lastAfter(jan(4), jan(2))).toBe(jan(3));
  expect(await lastAfter(jan(5), jan(31))).toBe(jan(31));
  expect(await lastAfter(jan(6), jan(6))).toBe(jan(6));
  expect(await lastAfter(jan(20), 'fast clock')).toBe('fast clock');
  expect(await lastAfter(jan(7), jan(7))).toBe(jan(7));
});

test('a late copy of the write does not queue a tick again after its keep', async () => {
  const { store, ran, at, start } = await startService({ keep: 2 });
  const { faults } = await start();
  faults.repeat(6_000);
  await at(jan(1));
  await store.advance(20_000);
  expect(ran).toEqual([jan(1)]);
});

describe('a second upgrade after a rollback', () => {
  test.each([
    ['repeats no tick after its keep', [jan(2)], jan(2, '12:00:00'), []],
    ['repeats none that a run by hand has displaced', [jan(2), 'by hand'], jan(2, '12:00:00'), []],
    ['repeats none that a run for an older tick has displaced', [jan(2), jan(1)], jan(2, '12:00:00'), []],
    ['catches up a tick that nobody ran', [jan(2), 'by hand'], jan(3, '12:00:00'), [jan(3)]],
    ['is not held up by a run for a future tick', [jan(31)], jan(3, '12:00:00'), [jan(3)]],
  ])('%s', async (_, ids, upgradedAt, caughtUp) => {
    const { store, ran, at, start, stop, runByHand } = await startService({ keep: 2 });
    await start();
    await stop();
    await at(jan(2));
    for (const id of ids) {
      await runByHand(id);
      await at(jan(2, '09:00:00'));
    }
    await store.advance(5_000);
    await at(upgradedAt);
    await start();
    expect(ran).toEqual([...ids, ...caughtUp]);
  });
});

describe('a new or changed schedule', () => {
  test('catches nothing up, and reports the ticks since the last run of another scheduler', async () => {
    const { ran, at, start, runByHand, warnings } = await startService();
    await at(jan(1));
    await runByHand(jan(1));
    await at(jan(2, '12:00:00'));
    await start(daily, 2);
    expect([ran, warnings()]).toEqual([[jan(1)], [expect.stringContaining(`tick ${jan(2)}. A new or changed`)]]);
  });

  test('does not run a time of today that has passed, and reports the tick of the former pattern', async () => {
    const { ran, at, start, stop, warnings } = await startService();
    await start();
    await stop();
    await at(jan(1, '12:00:00'));
    await start('0 7 * * *', 2);
    expect([ran, warnings()]).toEqual([[], [expect.stringContaining(`tick ${jan(1)}.`)]]);
  });

  test('is not overwritten by a former worker, which queues only its live ticks', async () => {
    const { observer, ran, at, start } = await startService();
    await start();
    await start('0 7 1 2 *');
    const recorded = await observer.get(scheduleKey);
    await at(jan(1));
    await at(jan(2, '12:00:00'));
    expect(ran).toEqual([jan(1)]);
    expect((await observer.get(scheduleKey))!.modRevision).toBe(recorded!.modRevision);
  });

  test('replaces a value that is no schedule', async () => {
    const { observer, ran, at, start } = await startService();
    await observer.put(scheduleKey, { pattern: daily, timeZone: 'UTC', lastTick: 1e300 });
    await start();
    await at(jan(1, '12:00:00'));
    expect(ran).toEqual([jan(1)]);
  });
});

test('after a clock was a year ahead, ticks run, a warning says so, and missed ones are caught up again', async () => {
  const { ran, at, start, stop, warnings } = await startService();
  await start();
  await at('2028-01-01T12:00Z');
  await at(jan(1, '05:30:00'));
  await at(jan(1));
  await stop();
  await at(jan(2, '12:00:00'));
  await start();
  expect(ran).toEqual(['2028-01-01T06:00:00.000Z', jan(1), jan(2)]);
  expect(warnings()).toContainEqual(expect.stringMatching(/^job-clock: .* 2028-01-01\S+ is in the future/));
});

test("a tick in the grace period is queued for the next process, or skipped with overlap: 'skip'", async () => {
  const { store, observer, worker, at } = await startService();
  const { kv } = worker();
  for (const overlap of ['wait', 'skip'] as const) {
    scheduleJob(kv, overlap, '0,2 0 6 * * *', never, { overlap, timeZone: 'UTC' });
  }
  await store.advance(100);
  await at(jan(1));
  void kv.close({ graceMs: 5_000 });
  await store.advance(3_000);
  expect(await observer.get(`run-once/open/wait/${jan(1, '06:00:02')}`)).toBeDefined();
  expect((await observer.get(`run-once/ended/skip/${jan(1, '06:00:02')}`))?.value).toContain('skipped');
});

describe('after a clock was far ahead, and no worker has ticked since', () => {
  test.each([
    ['a year', ['2028-01-01T12:00Z'], jan(1)],
    ['two ticks', [jan(2, '12:00:00')], undefined],
    ['twice', ['2028-01-01T12:00Z', '2029-01-01T12:00Z'], jan(30)],
  ])('(%s) the check sees a missed tick, and the next worker runs it', async (_, leaps, overdue) => {
    const { store, observer, ran, at, start, stop } = await startService();
    await start();
    for (const leap of leaps) await at(leap);
    await stop();
    const [now, tick] = overdue ? [jan(30, '12:00:00'), jan(30)] : [jan(1, '12:00:00'), jan(1)];
    await at(now);
    const status = await store.advanceUntil(scheduleOf(observer, 'invoices', Date.parse(now)));
    expect(status!.overdueTick).toBe(Date.parse(overdue ?? tick));
    await start();
    expect(ran.filter((id) => id === tick)).toHaveLength(1);
  });

  test('a tick from before the leap does not run again after its keep', async () => {
    const { store, ran, at, start, stop } = await startService({ keep: 2 });
    await start();
    await at(jan(1));
    await at('2028-01-01T12:00Z');
    await stop();
    await store.advance(5_000);
    await at(jan(1, '12:00:00'));
    await start();
    expect(ran).toEqual([jan(1), '2028-01-01T06:00:00.000Z']);
  });
});

describe('an upgrade from 0.7.0', () => {
  test.each([
    ['0 6 1-7 * */7', {}, { pattern: '0 6 1-7 * +*/7', timeZone: 'UTC' }],
    [daily, { timeZone: undefined, timezone: 'Asia/Tokyo' }, { pattern: daily, timeZone: 'Asia/Tokyo' }],
  ])('that changes the ticks of %s with %j warns once, and catches nothing up', async (pattern, options, stored) => {
    const { observer, ran, at, start, warnings } = await startService(options);
    await observer.put(scheduleKey, { pattern, timeZone: 'UTC', lastTick: Date.parse(jan(1, '05:00:00')) });
    await at(jan(3, '12:00:00'));
    await start(pattern, 2);
    expect(ran).toEqual([]);
    expect(warnings().filter((line) => line.startsWith('job-pattern'))).toEqual([
      expect.stringContaining('have changed'),
    ]);
    expect(JSON.parse((await observer.get(scheduleKey))!.value)).toMatchObject(stored);
  });
});

test.each([
  ['0 6 1-7 * MON', {}, [/^job-pattern: .*'0 6 1-7 \* \+MON'.*next ticks are 2027-01-01T06:00:00.000Z, 2027-01-02/]],
  ['0 6 1-7 * +MON', {}, []],
  ['* * * * * *', {}, [/^job-keep: .* about 604,800 runs.*`keep`/]],
  ['* * * * *', { keep: Infinity }, [/^job-keep: /]],
  ['* * * * * *', { keep: 3_600 }, []],
  [daily, { keep: Infinity }, []],
])('%s with %j warns at the call: %s', async (pattern, options, expected) => {
  const { start, warnings } = await startService(options);
  await start(pattern);
  expect(warnings()).toEqual(expected.map((each) => expect.stringMatching(each)));
});

describe('a pause', () => {
  async function startPaused(options: ScheduleOptions = {}) {
    const service = await startService(options);
    const command = <R>(
      change: (kv: typeof service.observer, job: string, wall: () => number) => Promise<R>,
      time: string,
    ) => service.store.advanceUntil(change(service.observer, 'invoices', () => Date.parse(time)));
    const worker = await service.start();
    await command(pauseJob, jan(1, '05:00:01'));
    return { ...service, command, faults: worker.faults, requests: worker.requests };
  }

  test.each(['runs', 'is stopped', 'is deployed with another pattern'])(
    'leaves out its ticks while the worker %s',
    async (how) => {
      const { ran, at, start, stop, command, warnings } = await startPaused();
      if (how !== 'runs') await stop();
      await at(jan(1));
      await at(jan(2, '12:00:00'));
      const pattern = how.includes('pattern') ? '0 0 6 * * *' : daily;
      if (how.includes('pattern')) await start(pattern);
      await command(resumeJob, jan(2, '12:00:01'));
      await start(pattern);
      await at(jan(3));
      expect([ran, warnings()]).toEqual([[jan(3)], []]);
    },
  );

  test('in which the pattern has changed names no tick of the new one from before that', async () => {
    const { at, start, stop, command } = await startPaused();
    await stop();
    await at(jan(2, '12:00:00'));
    await start('0 7 * * *');
    await at(jan(3, '12:00:00'));
    const tick = Date.parse(jan(3, '07:00:00'));
    expect((await command(resumeJob, jan(3, '12:00:01'))).skipped).toEqual({ first: tick, last: tick });
  });

  test('is not reported as a backlog, neither while it lasts nor at its end', async () => {
    const { store, observer, ran, start, command } = await startPaused();
    const { warnings } = await start();
    for (const id of 'abc') await store.advanceUntil(queueRun(observer, 'invoices', id, () => 0));
    await store.advance(30_000);
    await command(resumeJob, jan(1, '05:01:00'));
    await store.advance(5_000);
    expect([ran, warnings]).toEqual([['a', 'b', 'c'], [expect.stringMatching(/^job-paused/)]]);
  });

  test('is not caught up by a worker that has slept through it', async () => {
    const { store, ran, at, command, faults } = await startPaused();
    faults.stall();
    await at(jan(1, '06:00:20'));
    await command(resumeJob, jan(1, '06:00:20'));
    faults.heal();
    await store.advance(5_000);
    expect(ran).toEqual([]);
  });

  test('holds a queued run back without polling, and says so', async () => {
    const { store, observer, ran, command, requests, warnings } = await startPaused();
    await store.advanceUntil(queueRun(observer, 'invoices', 'by hand', () => 0));
    await store.advance(30_000);
    requests.length = 0;
    await store.advance(60_000);
    expect([ran, requests, warnings()]).toEqual([[], [], [expect.stringMatching(/^job-paused: the run by hand/)]]);
    await command(resumeJob, jan(1, '05:02:00'));
    await store.advance(100);
    expect(ran).toEqual(['by hand']);
  });
});

describe('the signal of a job', () => {
  test('hands a running attempt to another worker once it has returned, and leaves the client open', async () => {
    const { store, observer, worker, ran, at, start } = await startService({ attempts: 1 });
    const { kv, requests, warnings } = worker();
    const stop = new AbortController();
    let running: { signal: AbortSignal; finish: () => void } | undefined;
    const task = ({ signal }: JobContext) => new Promise<void>((finish) => (running = { signal, finish }));
    scheduleJob(kv, 'invoices', daily, task, { timeZone: 'UTC', attempts: 1, signal: stop.signal });
    await store.advance(100);
    await at(jan(1));
    await start();
    stop.abort();
    await store.advance(3_000);
    expect([running!.signal.aborted, ran]).toEqual([true, []]);
    running!.finish();
    await store.advance(30_000);
    requests.length = 0;
    await at(jan(2));
    await store.advance(3_000);
    expect([ran, requests]).toEqual([[jan(1), jan(2)], []]);
    expect((await observer.get(`run-once/ended/invoices/${jan(1)}`))!.value).toContain('interrupted');
    expect(await store.advanceUntil(defineJob(kv, 'invoices', () => 1).run(jan(1)))).toEqual({ ran: false });
    expect(warnings).toEqual([]);
  });

  test('that has fired before the call makes no worker', async () => {
    const { store, worker } = await startService();
    const { kv, requests } = worker();
    scheduleJob(kv, 'invoices', daily, never, { timeZone: 'UTC', signal: AbortSignal.abort() });
    await store.advance(1_000);
    expect(requests).toEqual([]);
  });
});
