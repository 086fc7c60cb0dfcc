import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cp, symlink } from 'node:fs/promises';
import { relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { Worker } from 'node:worker_threads';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { ClassicLevel } from 'classic-level';
import { Inspection } from './inspection.js';
import { IDENTITY, TemporaryStore } from '../test/temporary-store.js';

let store: TemporaryStore;
let directory: string;
beforeEach(async () => {
  store = new TemporaryStore();
  directory = await store.directory();
});
afterEach(() => store.remove());

const locked = { code: 'config', message: expect.stringContaining('is locked') };
const here = (file: string) => fileURLToPath(new URL(file, import.meta.url));
const run = async (...args: string[]) => (await promisify(execFile)(process.execPath, args, { cwd: here('.') })).stdout;

test('another process is refused after this one has copied the files', async () => {
  await store.open();
  await cp(directory, `${directory}-copy`, { recursive: true });
  const script = `
    const { LevelStorage } = await import(${JSON.stringify(new URL('level-storage.ts', import.meta.url))});
    const options = ${JSON.stringify({ directory, identity: IDENTITY })};
    console.log(await LevelStorage.open(options).then(() => 'opened', (error) => error.message));`;
  const fromSource = ['--conditions=@synod/source', '--import', here('../test/typescript.mjs')];
  expect(await run(...fromSource, '--input-type=module', '-e', script)).toContain('is locked');
});

test("other spellings of the path are refused, and neither they nor an inspection drop LevelDB's lock", async () => {
  await store.open();
  await symlink(directory, `${directory}-link`);
  for (const spelling of [directory, `${directory}/.`, relative('.', directory), `${directory}-link`]) {
    await expect(store.open({ directory: spelling })).rejects.toMatchObject(locked);
    await (await Inspection.open(spelling)).close();
  }
  const script = `new (require('classic-level').ClassicLevel)(process.argv[1]).open().catch((e) => console.log(e.cause.code))`;
  expect(await run('-e', script, directory)).toBe('LEVEL_LOCKED\n');
});

test("LevelDB's lock alone refuses an open, which leaves no lock behind", async () => {
  await (await store.open()).close();
  const database = new ClassicLevel(directory);
  await database.open();
  await expect(store.open()).rejects.toMatchObject(locked);
  await database.close();
  expect((await store.open()).fresh).toBe(false);
});

test('a worker thread cannot take the lock', async () => {
  await store.open();
  const script = `
    const { parentPort, workerData: [from, file] } = require('node:worker_threads');
    const { tryLock } = require('node:module').createRequire(from)('fs-native-extensions');
    parentPort.postMessage(tryLock(require('node:fs').openSync(file, 'r+')));`;
  const worker = new Worker(script, { eval: true, workerData: [import.meta.url, `${directory}/LOCK.synod`] });
  const [answer] = await Promise.all([once(worker, 'message'), once(worker, 'exit')]);
  expect(answer).toEqual([false]);
});

test('a child process that outlives the store does not keep it locked', async () => {
  const storage = await store.open();
  const child = spawn(process.execPath, ['-e', 'process.stdin.resume()']);
  try {
    await storage.close();
    expect((await store.open()).fresh).toBe(false);
  } finally {
    child.kill();
    await once(child, 'exit');
  }
});
