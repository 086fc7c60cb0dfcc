// In a deploy, workers of an earlier release and of today work on one job. From 0.11.0 on, a worker with a backlog asks
// for the next run's lock together with the end of a run. A worker of 0.10.0 does that in separate steps.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { repository } from '../../tools/build/shipped.mjs';
import { buildRelease } from './build.mjs';
import { newestRelease } from './releases.mjs';

const kills = 12;
const runsBetweenKills = 60;

let directory = '';
let workers = [];
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'synod-backlog-'));
  writeFileSync(join(directory, 'journal'), '');
});
afterEach(async () => {
  await Promise.all(workers.map(kill));
  workers = [];
  rmSync(directory, { recursive: true });
});

function start(checkout) {
  const program = join(repository, 'e2e/releases/backlog-worker.mjs');
  const child = spawn(process.execPath, [program, checkout, directory], { stdio: 'ignore' });
  const worker = { checkout, child, exited: once(child, 'exit') };
  workers.push(worker);
  return worker;
}

async function kill({ child, exited }) {
  child.kill('SIGKILL');
  await exited;
}

function readJournal() {
  const lines = readFileSync(join(directory, 'journal'), 'utf8').split('\n').slice(0, -1);
  return lines.map((line) => JSON.parse(line));
}

const startsIn = (journal) => journal.filter(({ event }) => event === 'start');

test.each([
  ['0.10.0', '633e6b2b'],
  ['the newest release', newestRelease],
])(
  'workers of %s and of today share a backlog under kills, with no overlap, repeat or falling token',
  async (_version, commit) => {
    const checkouts = [buildRelease(commit), repository];
    const living = [start(checkouts[0]), start(checkouts[1]), start(checkouts[1])];
    for (let count = 0; count < kills; count++) {
      const wanted = startsIn(readJournal()).length + runsBetweenKills;
      await until(() => startsIn(readJournal()).length >= wanted, 'the workers go on', { timeoutMs: 120_000 });
      // Kill the worker of the latest run and the oldest worker in turns. The oldest one usually owns the store.
      const { pid } = startsIn(readJournal()).at(-1);
      const victim = count % 2 === 0 ? living.find(({ child }) => child.pid === pid) : living[0];
      await kill(victim);
      living.splice(living.indexOf(victim), 1);
      living.push(start(victim.checkout));
    }
    await Promise.all(living.map(kill));
    expect(workers.map(({ child }) => child.signalCode)).toEqual(workers.map(() => 'SIGKILL'));

    const journal = readJournal();
    const starts = startsIn(journal);
    const done = new Set();
    let latest;
    for (const entry of journal) {
      if (entry.event === 'done') done.add(entry.id);
      // No other task has started since this one did.
      if (entry.event === 'end') expect(entry.token).toBe(latest.token);
      if (entry.event !== 'start') continue;
      expect(done).not.toContain(entry.id);
      expect(entry.token).toBeGreaterThan(latest?.token ?? 0);
      // A run starts again only if its process was killed in the task, or before it had recorded the end.
      const earlier = starts.findLast(({ id, token }) => id === entry.id && token < entry.token);
      if (earlier) expect(starts.findLast(({ pid }) => pid === earlier.pid)).toBe(earlier);
      latest = entry;
    }
    const checkoutOf = ({ pid }) => workers.find(({ child }) => child.pid === pid).checkout;
    expect(new Set(starts.map(checkoutOf))).toEqual(new Set(checkouts));
  },
  900_000,
);
