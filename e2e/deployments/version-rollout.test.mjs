import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';

const children = [];
let folder;

afterEach(async () => {
  const running = children.filter((child) => child.exitCode === null && child.signalCode === null);
  await Promise.all(running.map((child) => child.kill('SIGKILL') && once(child, 'exit')));
  rmSync(folder, { recursive: true });
});

async function ask(child, request) {
  child.send(request);
  const [answer] = await once(child, 'message');
  return answer;
}

test('three instances on empty volumes go from version 1 to 2 under load, and no command fails', async () => {
  folder = mkdtempSync(join(tmpdir(), 'synod-rollout-'));
  const addresses = await freeAddresses(6);
  const addressFile = join(folder, 'addresses');
  function list(listed) {
    writeFileSync(`${addressFile}.new`, listed.join(' '));
    renameSync(`${addressFile}.new`, addressFile);
  }
  async function start(i, release) {
    const args = [release, addresses[i], join(folder, `volume-${i}`), addressFile];
    const child = fork(new URL('versioned-instance.mjs', import.meta.url), args, { execArgv: [] });
    children.push(child);
    await once(child, 'message');
    return child;
  }

  list(addresses.slice(0, 3));
  const old = await Promise.all([0, 1, 2].map((i) => start(i, '1')));
  const fresh = [];
  const reports = [];
  for (const i of [0, 1, 2]) {
    list(addresses.slice(i, i + 4));
    fresh.push(await start(i + 3, '2'));
    reports.push(await ask(old[i], 'stop'));
  }
  // The commands of version 2 have waited until now.
  for (const child of fresh) reports.push(await ask(child, 'rest'));
  const states = await Promise.all(fresh.map((child) => ask(child, 'read')));

  const sum = (command) => reports.reduce((total, { answered }) => total + answered[command], 0);
  const counts = { add: sum('add'), bonus: sum('bonus') };
  expect(reports.flatMap(({ answered }) => answered.failures)).toEqual([]);
  expect(reports.slice(0, 3).map(({ version }) => version)).toEqual([1, 1, 1]);
  expect(counts.bonus).toBeGreaterThanOrEqual(3);
  for (const state of states) expect(state).toEqual({ answered: expect.anything(), counts, version: 2 });
}, 180_000);
