import { readdir } from 'node:fs/promises';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { failpointNames as ledgerFailpoints } from '@synod/paxos-server';
import { failpointNames as registerFailpoints } from '@synod/register-server';
import { faultClasses, faultClassNames, type FaultClass } from '@synod/lab';
import type { TortureReport } from '@synod/lab/internal/torture';
import { temporaryDirectory } from '../../../packages/kernel/test/temporary-directory.js';
import { exitCodes } from '../src/exit-codes.js';
import { main } from '../src/main.js';
import { captureOutput } from '../test/captured-output.js';
import { Workbench } from '../test/workbench.js';

/** `SECONDS=600 SEED=7 npm run soak`. */
const isSoak = process.env['npm_lifecycle_event'] === 'soak';
const seconds = Number(process.env['SECONDS'] ?? (isSoak ? 180 : 5));
const seed = Number(process.env['SEED'] ?? 2);

/** A test that fails ends all the same. */
const timeoutMs = (2 * seconds + 480) * 1000;

/** Faults of a class that were made. */
const made = ({ faults }: TortureReport, name: FaultClass) =>
  faultClasses[name].reduce((sum, kind) => sum + faults[kind], 0);

describe('what is wrong is said on stderr, ends with 2, and nothing was started or written', () => {
  const before = process.cwd();
  let folder: string;
  beforeEach(() => {
    folder = temporaryDirectory();
    process.chdir(folder);
  });
  afterEach(() => {
    jest.restoreAllMocks();
    process.chdir(before);
  });

  test.each<[string[], string]>([
    [['bank'], "'bank' is invalid for argument 'system'. Allowed choices are register, ledger, replica, kv."],
    [['register', '--servers', '2'], "'2' is invalid. Expected a number from 3 to 9."],
    [
      ['register', '--faults', 'fire'],
      '"fire" is not one of kill, pause, silence, partition, disk, stop, membership, or all.',
    ],
    [['ledger', '--faults', 'kill,membership'], '--faults membership applies only to torture replica and kv'],
    [
      ['register', '--dump', 'd.json'],
      '--dump does not apply to torture register, which writes a history; use --history OUT',
    ],
    [
      ['ledger', '--history', 'h.jsonl'],
      '--history does not apply to torture ledger, which writes a dump; use --dump OUT',
    ],
  ])('synod torture %j', async (args, message) => {
    const output = captureOutput();
    expect(await main(['torture', ...args])).toBe(exitCodes.usage);
    expect(output.stderr).toContain(message);
    expect(output.stdout).toBe('');
    expect(await readdir(folder)).toEqual([]);
  });
});

describe('with real servers', () => {
  let bench: Workbench;
  beforeEach(async () => {
    bench = await Workbench.make();
  });
  afterEach(() => bench.close());

  /** It lasts longer where the machine is slow: until each class of faults was made. */
  const flags = ['--seconds', `${seconds}`, '--seed', `${seed}`, '--json'];
  const replicaFlags = ['--servers', '4', '--faults', 'all', '--history', 'h.jsonl'];

  test(
    'registers: every class of faults is made and counted, servers are killed at failpoints, and all is judged',
    async () => {
      const { code, stdout, stderr } = await bench.run('torture', 'register', ...flags, '--history', 'h.jsonl');
      const report = reportOfSuccess(code, stdout, stderr);
      expect(report).toMatchObject({ system: 'register', servers: 3, verdict: 'good', problems: [] });
      expect(report.judgement).toMatchObject({ verdict: 'linearizable', tags: { violated: [] } });
      expectCounted(report, registerFailpoints, stderr);
      expect(report.layouts).toBeGreaterThan(1);
      for (const name of ['introduce:after-write', 'acquainted:before-write']) {
        expect(report.failpoints[name]).toBeGreaterThan(0);
      }
      expect(bench.files()).toEqual(['h.jsonl']);
      expect(bench.servers()).toEqual([]);
      expect((await bench.run('check', 'h.jsonl')).code).toBe(exitCodes.done);
    },
    timeoutMs,
  );

  test(
    'a ledger: the same; a server that lost its disk refuses to start, and the others hold one chain',
    async () => {
      const { code, stdout, stderr } = await bench.run('torture', 'ledger', ...flags, '--dump', 'd.json');
      const report = reportOfSuccess(code, stdout, stderr);
      expect(report).toMatchObject({ system: 'ledger', servers: 3, verdict: 'good', problems: [] });
      expectCounted(report, ledgerFailpoints, stderr);
      expect(report.lost?.servers).toHaveLength(1);
      expect(report.operations['executed']).toBeGreaterThan(0);
      expect(bench.files()).toEqual(['d.json']);
      expect(bench.servers()).toEqual([]);
      const again = await bench.run('check', '--ledger', 'd.json');
      expect(again).toMatchObject({ code: exitCodes.done, stdout: expect.stringMatching(/^d\.json: sound\n/) });
    },
    timeoutMs,
  );

  test(
    'replicas: the history is linearizable and each write is applied once while servers crash, stop, join and leave',
    async () => {
      const { code, stdout, stderr } = await bench.run('torture', 'replica', ...flags, ...replicaFlags);
      const report = reportOfSuccess(code, stdout, stderr);
      expect(report).toMatchObject({ system: 'replica', verdict: 'good', judgement: { verdict: 'linearizable' } });
      expectEveryReplicaFault(report);
      expect(stderr).toMatch(/ add S5\n.* remove S\d/s);
      expect(bench.files()).toEqual(['h.jsonl']);
      expect(bench.servers()).toEqual([]);
    },
    timeoutMs,
  );

  test(
    'the key-value store: swaps, locks and watches are correct across compactions, snapshots and membership changes',
    async () => {
      const rate = isSoak ? [] : ['--rate', '100'];
      const { code, stdout, stderr } = await bench.run('torture', 'kv', ...flags, ...replicaFlags, ...rate);
      const report = reportOfSuccess(code, stdout, stderr);
      expect(report).toMatchObject({
        system: 'kv',
        verdict: 'good',
        missing: [],
        judgement: { verdict: 'linearizable' },
      });
      expectEveryReplicaFault(report);
      expect(report.kv?.swaps).toBeGreaterThan(0);
      expect(report.kv?.fenced).toBeGreaterThan(0);
      expect(report.replica?.snapshotsInstalled).toBeGreaterThan(0);
      expect(bench.files()).toEqual(['h.jsonl']);
      expect(bench.servers()).toEqual([]);
      expect((await bench.run('check', 'h.jsonl')).code).toBe(exitCodes.done);
    },
    timeoutMs,
  );

  /** A failure starts with its cause, because a CI log may keep only the first lines. */
  function reportOfSuccess(code: number | null, stdout: string, stderr: string): TortureReport {
    const report = stdout === '' ? undefined : (JSON.parse(stdout) as TortureReport);
    if (code === exitCodes.done && report) return report;
    const { verdict = 'none', problems = [], missing = [], judgement } = report ?? {};
    const lines = [`exit code ${code}, verdict ${verdict}, ${problems.length} problems`, ...problems.slice(0, 5)];
    if (missing.length > 0) lines.push(`never happened: ${missing.join(', ')}`);
    if (judgement) lines.push(JSON.stringify(judgement).slice(0, 1000));
    throw new Error([...lines, 'stderr, last line first:', ...stderr.trimEnd().split('\n').reverse()].join('\n'));
  }

  function expectEveryReplicaFault(report: TortureReport): void {
    expect(faultClassNames.filter((name) => made(report, name) === 0)).toEqual([]);
    expect(report.replica?.orderlyStops).toBeGreaterThan(0);
    expect(report.replica?.membershipChanges).toBeGreaterThanOrEqual(2);
  }

  /** The counts in the report match what was logged during the run. */
  function expectCounted(report: TortureReport, names: readonly string[], stderr: string): void {
    expect(Object.keys(report.failpoints).sort()).toEqual([...names].sort());
    const countLines = (line: RegExp) => stderr.split('\n').filter((it) => line.test(it)).length;
    expect(Object.values(report.failpoints).reduce((sum, n) => sum + n, 0)).toBe(countLines(/ killed S\d at /));
    for (const name of faultClassNames) {
      expect(made(report, name)).toBeGreaterThan(0);
      for (const kind of faultClasses[name]) {
        expect(report.faults[kind]).toBe(countLines(new RegExp(`^ *[\\d.]+  ${kind} `)));
      }
    }
  }

  test('SIGINT ends it, the servers and their data', async () => {
    const synod = bench.start('torture', 'register', '--seconds', '600');
    await synod.shows('killed', 'stderr');
    expect(await synod.kill('SIGINT')).toEqual({ code: exitCodes.failed, signal: null });
    expect(synod.stderr).toMatch(/\nsynod: terminated by SIGINT\n$/);
    expect(bench.servers()).toEqual([]);
    expect(bench.files()).toEqual([]);
  }, 60_000);

  test('a server that ends by itself ends it; its data stays, and its path is printed', async () => {
    const synod = bench.start('torture', 'register', '--seconds', '600', '--faults', 'pause');
    await synod.shows('  pause S', 'stderr');
    process.kill(bench.server('S1'), 'SIGKILL');
    expect((await synod.exit).code).toBe(exitCodes.failed);
    expect(synod.stderr).toMatch(/\nsynod: server S1 exited: signal SIGKILL\. Its data is in .*\n$/);
    expect(bench.servers()).toEqual([]);
    expect(bench.files()).toEqual([expect.stringMatching(/^synod-record-/)]);
  }, 60_000);
});
