// Long runs over the real storage. Here small ones, as a proof that the program works; `npm run soak` makes
// them long: 10 million transfers, a million registers overwritten twice, and a replica's 10 million commands and 1 GiB.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, expect, test } from '@jest/globals';

const isLong = process.env.LONG_RUNS === '1';
const longestMs = isLong ? 10_800_000 : 110_000;
const program = fileURLToPath(new URL('../long-runs/main.mjs', import.meta.url));
const replica = fileURLToPath(new URL('../long-runs/replica.mjs', import.meta.url));

let directory;
beforeEach(() => (directory = mkdtempSync(join(tmpdir(), 'synod-long-run-'))));
afterEach(() => rmSync(directory, { recursive: true, force: true }));

/** V8 lets a heap grow to four times what lives in it before it collects; so it is one and a half times. */
const thrifty = ['--heap-growing-percent=50'];

/** Frequent checkpoints keep the store's share of memory level, so a short run shows a leak of 100 bytes an operation. */
const level = { checkpointBytes: 128 << 10, slackMiB: 3.5 };
const shortRuns = {
  ledger: { transfers: 96_000, committed: 4000, window: 2000, limits: { snapshotEntries: 10_000 }, ...level },
  registers: { registers: 5000, passes: 20, ...level },
};

/** What one process of a run tells, line by line. */
function play(verb, system, options, flags = []) {
  return linesOf(['--expose-gc', ...flags, program, verb, system, JSON.stringify({ directory, ...options })]);
}

function linesOf(args) {
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8', maxBuffer: 2 ** 26 });
  if (isLong) process.stdout.write(stdout);
  expect([stderr, status]).toEqual(['', 0]);
  return stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
}

test(
  'transfers take no more memory the more there are, and who was away goes on from a snapshot',
  () => {
    const options = isLong ? { transfers: 10_000_000, committed: 200_000 } : shortRuns.ledger;
    const told = play('run', 'ledger', options);
    // Most need half of it; right after a block what it changed waits for a checkpoint, for longer on a busy machine.
    if (isLong) expect(Math.max(...told.map(({ liveMiB = 0 }) => liveMiB))).toBeLessThan(250);
    const back = told.find(({ what }) => what === 'a server that was away takes part');
    // The snapshot may be of a peer that was itself a block or two behind: those above it come as blocks.
    const { height } = told.findLast((one) => one.height !== undefined);
    expect(back.missing.from).toBe(1);
    expect(back.missing.to).toBeGreaterThan(0);
    expect(back.missing.to).toBeLessThanOrEqual(height);
    const [{ startCpuMs }] = play('open', 'ledger', options);
    if (isLong) expect(startCpuMs).toBeLessThan((back.cpuSeconds * 1000) / 10); // it does not replay the history
  },
  longestMs,
);

test(
  'registers take no more memory the more often they are written, and are there after a restart',
  () => {
    const options = isLong ? { registers: 1_000_000, passes: 3 } : shortRuns.registers;
    const written = play('run', 'registers', options, thrifty);
    const [started] = play('open', 'registers', options, thrifty);
    if (!isLong) return;
    for (const { rssMiB } of [...written, started]) expect(rssMiB).toBeLessThan(400);
    expect(started.startCpuMs).toBeLessThan(written[0].cpuSeconds * 1000); // less than writing them once
  },
  longestMs,
);

test.each(['ledger', 'registers'])(
  'the run of the %s fails if a node keeps the commands that it is given',
  (system) => {
    const leak = `
    import { NodeLoop } from '${new URL('../../packages/kernel/dist/index.js', import.meta.url)}';
    const [{ invoke }, kept] = [NodeLoop.prototype, []];
    NodeLoop.prototype.invoke = function (command, done) {
      kept.push(command);
      invoke.call(this, command, done);
    };`;
    const flags = [`--import=data:text/javascript,${encodeURIComponent(leak)}`];
    expect(() => play('run', system, shortRuns[system], flags)).toThrow(/memory grows from [\d.]+ to [\d.]+ MiB/);
  },
);

test(
  'a replica deletes its old blocks, and restarts from a snapshot',
  () => {
    const restarts = linesOf([replica, 'history', isLong ? '10000000' : '300000']);
    expect(restarts.at(-1).firstHeight).toBeGreaterThan(1);
    for (const { diskMiB } of restarts) expect(diskMiB).toBeLessThan(100);
  },
  longestMs,
);

test(
  'a replica sends its state to a new server while it commits, and frees the disk when the state shrinks',
  () => {
    const size = isLong ? 1024 : 32;
    const { MiB, commits, peakRssMiB } = linesOf([replica, 'transfer', String(size)]).find(
      ({ what }) => what === 'sent',
    );
    expect(MiB).toBe(size);
    expect(commits).toBeGreaterThan(1);
    expect(Math.max(...peakRssMiB)).toBeLessThan(700);
  },
  longestMs,
);
