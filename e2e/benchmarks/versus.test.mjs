// The comparison itself: what it says of runs, and that whoever is installed can be measured.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { accounts, funds, underLoad } from '../../tools/versus/bank/load.mjs';
import { ratioChart } from '../../tools/versus/chart.mjs';
import { measure, whyMissing } from '../../tools/versus/contenders.mjs';
import { firstSuccess } from '../../tools/versus/failover.mjs';
import { verified } from '../../tools/versus/kv-load.mjs';
import { page, pageWith, readReport, tables, withEarlierRows } from '../../tools/versus/publish.mjs';
import { bankRows, distanceRows, kvRows, replicaRows, rows, sharedRows, tlsRows } from '../../tools/versus/rows.mjs';
import { markdownTable, median, summarise } from '../../tools/versus/summary.mjs';
import { inTurns, onClusters } from '../../tools/versus/turns.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));
const allRows = [...rows, ...sharedRows, ...kvRows, ...distanceRows, ...replicaRows, ...tlsRows, ...bankRows];
const run = (perSecond, p99) => ({ perSecond, p50: 1, p99, notes: [] });

describe('what is said of pairs of runs', () => {
  const more = { work: 'put', against: 'other', measure: 'perSecond' };
  const less = { work: 'p99', against: 'other', measure: 'p99' };
  const pairs = [
    { ours: run(300, 2), theirs: run(100, 10) },
    { ours: run(30, 2), theirs: run(10, 4) }, // a busy moment, for both
    { ours: run(500, 1), theirs: run(100, 10) },
  ];

  test('the median of ratios, not the ratio of medians: what slowed both down leaves the ratio as it is', () => {
    expect(summarise(more, pairs)).toMatchObject({ ours: 300, theirs: 100, ratio: 3, lowest: 3, highest: 5 });
  });

  test('a row of latencies compares latencies, and its bar is turned around so that more is better', () => {
    const summary = summarise(less, pairs);
    expect(summary).toMatchObject({ ours: 2, theirs: 10, ratio: 0.2 });
    expect(ratioChart('title', [{ row: less, summary }])).toContain('>5.0×</text>');
  });

  const pairOf = (perSecond) => ({ ours: run(perSecond), theirs: run(100) });

  test.each([[[10, 300, 300]], [[100, 100, 100]], [[900, 100, 100]]])(
    'the number of clusters does not depend on the results: %j',
    async (figures) => {
      const left = [...figures, 7];
      const measured = await onClusters({ pairs: 1, clusters: 3 }, async () => [pairOf(left.shift())]);
      expect(measured).toEqual(figures.map(pairOf));
    },
  );

  test('a resumed row keeps its pairs and measures only the missing ones', async () => {
    const known = [190, 300, 300].map(pairOf);
    const later = [100, 100, 100].map(pairOf);
    expect(await onClusters({ pairs: 3, clusters: 2 }, async () => later, known)).toEqual([...known, ...later]);
    expect(await onClusters({ pairs: 3, clusters: 1 }, async () => later, known)).toEqual(known);
  });

  test('the table gives the medians, the ratio, its range and the number of pairs', () => {
    expect(markdownTable([{ row: more, pairs, summary: summarise(more, pairs) }])[2]).toBe(
      '| put | other | 300/s | 100/s | **3.0×** | 3.0× … 5.0× | 3 |',
    );
  });

  test.each([
    [0, 0],
    [0, 1],
    [1, 0],
  ])('%i lost locks beside %i give no ratio and no bar, also in a stored report', (ours, theirs) => {
    const row = { work: 'locks', against: 'other', measure: 'locksLost' };
    const pair = { ours: { locksLost: ours, notes: [] }, theirs: { locksLost: theirs, notes: [] } };
    const pairs = [pair, pair];
    const results = JSON.parse(JSON.stringify([{ row, pairs, summary: summarise(row, pairs) }]));
    expect(markdownTable(results)[2]).toBe(`| locks | other | ${ours} | ${theirs} |  |  | 2 |`);
    expect(ratioChart('title', results)).not.toContain('class="bar"');
  });

  test('the median of an even number of figures lies between the middle ones', () => {
    expect(median([4, 1, 3, 2])).toBe(2.5);
  });

  test('a row that could not be measured says why, in the table; the picture leaves it out', () => {
    const results = [
      { row: more, pairs, summary: summarise(more, pairs) },
      { row: less, missing: 'etcd: not installed' },
    ];
    expect(markdownTable(results)).toHaveLength(4);
    expect(markdownTable(results)[3]).toContain('etcd: not installed');
    const picture = ratioChart('a <title>', results);
    expect(picture.match(/<rect class="bar"/g)).toHaveLength(1);
    expect(picture).toContain('a &#60;title&#62;');
  });
});

test('a run that was cut short goes on behind the rows that it has, and only by the same command', () => {
  const directory = mkdtempSync(join(tmpdir(), 'synod-versus-test-'));
  const json = join(directory, 'run.json');
  const flags = ['--rows', 'put-1,check', '--pairs', '1', '--seconds', '1', '--warm-up', '0'];
  const resume = (...more) =>
    spawnSync(process.execPath, [join(root, 'tools/versus/main.mjs'), ...flags, ...more, '--json', json, '--resume'], {
      encoding: 'utf8',
    });
  try {
    expect(resume().stderr).toContain('--resume: needs the --json file');
    const kept = { ...readReport(), command: `npm run versus -- ${flags.join(' ')}` };
    const pairs = [{ ours: run(7, 1), theirs: run(1, 1) }];
    writeFileSync(json, JSON.stringify({ ...kept, results: [{ pairs }] }));
    expect(resume('--clusters', '2').stderr).toContain('is of another command');
    expect(resume().status).toBe(0);
    const { results } = JSON.parse(readFileSync(json, 'utf8'));
    expect(results).toMatchObject([{ row: { name: 'put-1' }, pairs }, { row: { name: 'check' } }]);
  } finally {
    rmSync(directory, { recursive: true });
  }
});

test('a row that fails does not lose the next one (large)', () => {
  const flags = '--rows replica-busy-follower,check --servers 1 --pairs 1 --seconds 1 --warm-up 0'.split(' ');
  const { status, stdout, stderr } = spawnSync(process.execPath, [join(root, 'tools/versus/main.mjs'), ...flags], {
    encoding: 'utf8',
  });
  expect(stderr).toContain('needs at least three servers');
  expect(stdout).toMatch(/the run failed.*\n.*linearizability.*×/);
  expect(status).toBe(1);
});

test('rows have names of their own', () => {
  expect(new Set(allRows.map(({ name }) => name)).size).toBe(allRows.length);
});

test('missing programs are named with the packages to install, and installed ones are not', () => {
  const directory = mkdtempSync(join(tmpdir(), 'synod-versus-test-'));
  const install = (name) => writeFileSync(join(directory, name), '', { mode: 0o755 });
  const path = process.env.PATH;
  try {
    process.env.PATH = directory;
    for (const { theirs } of allRows) expect(whyMissing(theirs) ?? '').not.toMatch(/undefined|install \)/);
    expect(whyMissing({ system: 'etcd', via: 'h2load' })).toBe(
      'etcd, setpriv, taskset, h2load: not installed (apt-get install etcd-server util-linux nghttp2-client)',
    );
    install('setpriv');
    expect(whyMissing({ system: 'kv-etcd' })).toBe('etcd: not installed (apt-get install etcd-server)');
    install('etcd');
    expect(whyMissing({ system: 'kv-etcd' })).toBeUndefined();
  } finally {
    process.env.PATH = path;
    rmSync(directory, { recursive: true });
  }
});

test.each(tables)('the performance page shows the report docs/samples/%s.json', async (table) => {
  expect(readFileSync(page, 'utf8')).toBe(await pageWith(readReport(table), table));
});

/** A report in which each row is measured against a system of the same name, whose version is the date. */
function reportOf(date, ...names) {
  const versions = names.map((name) => ({ name, version: date }));
  return { date, commit: date, machine: { versions }, results: names.map((name) => ({ row: { name } })) };
}

test('rows that stay published keep the versions of their systems', () => {
  const { machine } = withEarlierRows(reportOf('2nd', 'etcd'), reportOf('1st', 'etcd', 'raft'));
  expect(machine.versions).toEqual([
    { name: 'etcd', version: '2nd' },
    { name: 'raft', version: '1st' },
  ]);
});

test('rows that are published again replace theirs, and the others stay in place with their date', () => {
  const second = withEarlierRows(reportOf('2nd', 'b', 'new', 'd'), reportOf('1st', 'a', 'b', 'c', 'd', 'e'));
  const third = withEarlierRows(reportOf('3rd', 'b'), second);
  const origins = third.results.map(({ row, earlier }) => `${row.name} ${earlier?.date ?? third.date}`);
  expect(origins).toEqual(['a 1st', 'b 3rd', 'c 1st', 'new 2nd', 'd 2nd', 'e 1st']);
});

test('after a failover, a write that hangs or fails does not hold up the next one', async () => {
  const writes = [() => new Promise(() => {}), () => Promise.reject(new Error('no leader'))];
  let succeeded;
  const succeed = async () => (succeeded ??= performance.now());
  expect(await firstSuccess(() => (writes.shift() ?? succeed)())).toBeGreaterThanOrEqual(succeeded);
});

test('a run fails if the revision rose by less than its answered operations need', async () => {
  const rising = (work, by) => {
    const revisions = [5, 5 + by];
    return verified({ revision: async () => revisions.shift() }, work, async () => ({ answered: 10 }));
  };
  await expect(rising('put', 10)).resolves.toEqual({ answered: 10 });
  await expect(rising('put', 9)).rejects.toThrow('10 puts were answered, but the revision rose by only 9');
  await expect(rising('lock', 19)).rejects.toThrow('rose by only 19');
});

test.each([
  ['pays an overdraft', { mayOverdraw: true }, 'an overdraft was paid'],
  ['pays an id twice', { forgetsIds: true }, 'an id was paid twice'],
  ['loses a transfer', { loses: 5 }, 'the balances differ'],
])('a run fails if its bank %s', async (_, { mayOverdraw, forgetsIds, loses }, problem) => {
  const balances = accounts.map(() => funds);
  const ids = new Set();
  async function pay({ id, from, to, amount }) {
    if (amount > balances[from - 1] && !mayOverdraw) return false;
    if (ids.has(id) && !forgetsIds) return true;
    if (ids.add(id).size === loses) return true;
    balances[from - 1] -= amount;
    balances[to - 1] += amount;
    return true;
  }
  const bank = { servers: [], pay, balances: async () => balances, storedBytes: () => 0 };
  await expect(underLoad(bank, { inFlight: 8 }, (load) => load({ warmUp: 0, seconds: 0.1 }))).rejects.toThrow(problem);
});

describe('whoever is installed is measured, and leaves nothing', () => {
  let parent;
  beforeAll(() => {
    parent = mkdtempSync(join(tmpdir(), 'synod-versus-test-'));
  });
  afterAll(() => rmSync(parent, { recursive: true, force: true }));

  test('two that stand at the same time take load again and again', async () => {
    const row = {
      ours: { system: 'synod', bench: ['ledger'], servers: 1, inFlight: 4 },
      theirs: { system: 'constant', perSecond: 7 },
    };
    const pairs = await inTurns(row, { parent, warmUp: 0, seconds: 1, pairs: 2, quietMs: 0 }, () => {});
    expect(pairs.map(({ ours, theirs }) => [ours.perSecond > 0, theirs.perSecond])).toEqual([
      [true, 7],
      [true, 7],
    ]);
    expect(readdirSync(parent)).toEqual([]);
  });

  const distant = { via: '@synod/kv', servers: 3, inFlight: 1, roundTripMs: 30 };
  const contenders = [
    ['Synod', { system: 'synod', bench: ['register'], servers: 3, inFlight: 16 }],
    ['Synod by h2load', { system: 'synod-unary', work: 'put', servers: 3, inFlight: 8 }],
    ['etcd', { system: 'etcd', work: 'read', servers: 1, inFlight: 8 }],
    ['etcd by h2load', { system: 'etcd', work: 'put', via: 'h2load', servers: 1, inFlight: 8 }],
    ['the replica, one follower busy', { system: 'replica', busy: 'follower', servers: 3, inFlight: 1 }],
    ['the replica over TLS', { system: 'replica', tls: true, servers: 3, inFlight: 1 }],
    ['the embedded store', { system: 'replica', work: 'put', servers: 1, inFlight: 8 }],
    ['the store by h2load', { system: 'kv-server', work: 'put', via: 'h2load', servers: 1, inFlight: 1 }],
    ['gets from the store (large)', { system: 'kv-server', work: 'get', via: '@synod/kv', servers: 1, inFlight: 8 }],
    ['locks on etcd by etcd3', { system: 'kv-etcd', work: 'lock', via: 'etcd3', servers: 1, inFlight: 1 }],
    ['hand-overs', { system: 'kv-server', work: 'hand-over', via: '@synod/kv', servers: 1, inFlight: 4 }],
    ['large puts over a distance (large)', { system: 'kv-server', work: 'large put', ...distant }],
    ['puts on etcd over a distance (large)', { system: 'kv-etcd', work: 'put', ...distant }],
    ['redlock', { system: 'redlock', servers: 3, inFlight: 4 }],
    ['locks on a shared store', { system: 'shared', work: 'lock', inFlight: 4 }],
    ['runs on a shared store', { system: 'shared', work: 'run', inFlight: 1 }],
    ['increments on a shared store', { system: 'shared-counters', work: 'increment', keys: 1, inFlight: 2 }],
    ['increments on Redis', { system: 'redis-counters', keys: 1, inFlight: 2 }],
    ['BullMQ', { system: 'bullmq', inFlight: 1 }],
    ['hashicorp/raft', { system: 'raft', servers: 1, inFlight: 8 }],
    ['the bank', { system: 'bank', inFlight: 64 }],
    ...bankRows.filter(({ against }) => against === 'PostgreSQL').map(({ name, theirs }) => [name, theirs]),
  ];
  for (const [name, contender] of contenders) {
    const missing = whyMissing(contender);
    if (missing) test.skip(`${name}: ${missing}`, () => {});
    else test(name, () => isMeasured(contender));
  }

  test.each(['script', 'worker', 'jobs', 'ledger', 'bullmq', 'node'])(
    'the start of the program %s',
    async (program) => {
      const { startMs } = await measure({ system: 'starts', program }, { parent, seconds: 0.1 });
      expect(startMs).toBeGreaterThan(0);
      expect(readdirSync(parent)).toEqual([]);
    },
  );

  for (const system of ['replica', 'etcd']) {
    const contender = { system, work: 'failover', servers: 3 };
    const missing = whyMissing(contender);
    (missing ? test.skip : test)(`${system}: ${missing ?? 'writes resume after the leader is killed'}`, async () => {
      expect((await measure(contender, { parent })).resumeMs).toBeGreaterThan(0);
      expect(readdirSync(parent)).toEqual([]);
    });
  }

  for (const [name, count] of Object.entries({
    keys: 300,
    contenders: 5,
    semaphore: 150,
    watchers: 5,
    leases: 500,
    freezes: 1,
    largeValues: 5,
    idle: 1,
  })) {
    const itsRows = allRows.filter(({ ours }) => ours.scenario?.name === name);
    // Linux counts CPU time in ticks of 10 ms, so the work must last long enough to use one.
    const contender = { ...itsRows[0].ours, scenario: { name, count, holdMs: 4_000 } };
    (whyMissing(contender) ? test.skip : test)(
      `the scenario of ${name} gives each of its rows a figure (large)`,
      async () => {
        const figures = await measure(contender, { parent });
        // No lock may be lost beside so little work. Every other figure is a time or a rate.
        const isPlausible = (key) =>
          key === 'locksLost' ? figures[key] === 0 : figures[key] > 0 && figures[key] < Infinity;
        expect(itsRows.map((row) => row.measure).filter((key) => !isPlausible(key))).toEqual([]);
        expect(readdirSync(parent)).toEqual([]);
      },
    );
  }

  async function isMeasured(contender) {
    const { perSecond, p50, p99 } = await measure(contender, { parent, warmUp: 1, seconds: 1 });
    expect(perSecond).toBeGreaterThan(0);
    expect(p50).toBeGreaterThan(0);
    expect(p99).toBeGreaterThanOrEqual(p50);
    expect(readdirSync(parent)).toEqual([]);
  }
});
