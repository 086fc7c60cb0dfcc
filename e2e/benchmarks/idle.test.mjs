// How often a store wakes its process while nothing happens. A wake-up is a voluntary context switch of any thread, so the
// count does not depend on how busy the machine is. The share of a core does, and is only printed.
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { Subprocess } from '@synod/server/internal/subprocess';

const program = fileURLToPath(new URL('idle-worker.mjs', import.meta.url));
/** After the start, V8 shrinks the heap with up to three collections, eight seconds apart. They wake its threads. */
const settleMs = 35_000;
const watchedMs = 30_000;

let folder;
const started = [];
const figures = {};

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'synod-idle-'));
  // The first process to open a shared store owns it.
  const processes = {
    'a single-node store': await start('single'),
    'the owner of a shared store': await start('shared'),
    'another worker of that store': await start('shared'),
  };
  await sleep(settleMs);
  const watching = Object.entries(processes).map(async ([name, subprocess]) => {
    figures[name] = await watch(subprocess);
  });
  await Promise.all(watching);
}, 180_000);

afterAll(async () => {
  await Promise.all(started.map((subprocess) => subprocess.kill()));
  rmSync(folder, { recursive: true, force: true });
});

test.each([
  ['a single-node store', 40],
  ['the owner of a shared store', 40],
  ['another worker of that store', 10],
])('with one job and nothing to do, %s wakes up at most %i times a second', (name, most) => {
  const { wakeUpsPerSecond, percentOfCore } = figures[name];
  process.stderr.write(
    `${name}: ${wakeUpsPerSecond.toFixed(0)} wake-ups a second, ${percentOfCore.toFixed(1)} % of a core\n`,
  );
  expect(wakeUpsPerSecond).toBeGreaterThan(0);
  expect(wakeUpsPerSecond).toBeLessThanOrEqual(most);
});

async function start(kind) {
  const stdio = ['ignore', 'ignore', 'pipe', 'ipc'];
  const subprocess = new Subprocess(process.execPath, [program, join(folder, kind), kind], { stdio });
  started.push(subprocess);
  await nextMessage(subprocess);
  return subprocess;
}

async function watch(subprocess) {
  const before = await usageOf(subprocess);
  await sleep(watchedMs);
  const after = await usageOf(subprocess);
  const ms = after.atMs - before.atMs;
  return {
    wakeUpsPerSecond: (1000 * (after.wakeUps - before.wakeUps)) / ms,
    percentOfCore: (100 * (after.cpuMs - before.cpuMs)) / ms,
  };
}

function usageOf(subprocess) {
  subprocess.child.send('usage');
  return nextMessage(subprocess);
}

async function nextMessage({ child, ended }) {
  const failed = ended.then((reason) => Promise.reject(new Error(`the program has ended: ${reason}`)));
  const [message] = await Promise.race([once(child, 'message'), failed]);
  return message;
}
