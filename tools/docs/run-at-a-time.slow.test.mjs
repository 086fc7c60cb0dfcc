// Runs the manual's recipe for one run at a given time, in worker processes that are killed.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { compileFunction } from 'node:vm';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { listRuns, openKv } from '@synod/kv';
import { linkClone } from './link-clone.mjs';

const page = readFileSync(new URL('../../docs/guides/run-at-a-time.md', import.meta.url), 'utf8');
const [, recipe] = /```js\n(.*?)```/s.exec(page);
/** The recipe, with a sweep every second, pauses of a hundredth, and locks that a killed worker loses soon. */
const quickRecipe = [
  ["'* * * * *'", "'* * * * * *'"],
  ['{ attempts: 10,', '{ ttl: 2, pauseMs: 10, attempts: 10,'],
  ['{ overlap:', '{ ttl: 2, overlap:'],
].reduce((code, [text, replacement]) => {
  if (code.split(text).length !== 2) throw new Error(`the recipe must have ${text} exactly once`);
  return code.replace(text, replacement);
}, recipe);

/**
 * Notes each start of the task. The run `failing` always throws, `hopeless` throws a permanent error, and `slow` lasts
 * until the key `release` exists. The mail server is away for as many starts as the key `outage` says.
 */
const workerProgram = `
import { appendFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { openKv } from 'synod/kv';
import { startReminders } from './reminders.mjs';

const kv = await openKv({ dataDirectory: 'data', shared: true });
class UnknownAddress extends Error {}
async function send({ id, signal }) {
  appendFileSync('starts', JSON.stringify({ id, at: Date.now(), pid: process.pid }) + '\\n');
  if (id.endsWith('/failing')) throw new Error('the mailbox is full');
  if (id.endsWith('/hopeless')) throw new UnknownAddress('no such address');
  if ((await kv.increment('outage', -1)) >= 0) throw new Error('connect ECONNREFUSED');
  while (id.endsWith('/slow') && !(await kv.get('release'))) await sleep(50, undefined, { signal });
}
startReminders(kv, send, (error) => error instanceof UnknownAddress);
process.send('ready');
`;
const patience = { timeoutMs: 90_000 };

let folder;
let kv;
let workers;

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'synod-reminders-'));
  linkClone(folder);
  writeFileSync(join(folder, 'reminders.mjs'), quickRecipe);
  writeFileSync(join(folder, 'worker.mjs'), workerProgram);
  writeFileSync(join(folder, 'starts'), '');
  workers = [];
  kv = await openKv({ dataDirectory: join(folder, 'data'), shared: true });
});

afterEach(async () => {
  await Promise.all([...workers].map(kill));
  await kv.close();
  rmSync(folder, { recursive: true });
});

async function startWorker() {
  const worker = spawn(process.execPath, ['worker.mjs'], { cwd: folder, stdio: ['ignore', 'ignore', 'ignore', 'ipc'] });
  workers.push(worker);
  await once(worker, 'message');
}

async function kill(worker) {
  workers.splice(workers.indexOf(worker), 1);
  const exit = once(worker, 'exit');
  worker.kill('SIGKILL');
  await exit;
}

async function plan(time, id) {
  const key = `due/${new Date(time).toISOString()}/${id}`;
  await kv.put(key, '');
  return key;
}

function starts() {
  const lines = readFileSync(join(folder, 'starts'), 'utf8').split('\n').slice(0, -1);
  return lines.map((line) => JSON.parse(line));
}

/** The page's own code, with these values in place of its imports and of globals. */
function loadRecipe(stubs) {
  const code = recipe.replace(/^import .*/m, '').replaceAll('export ', '');
  const load = compileFunction(`${code} return { keyOf, startReminders };`, Object.keys(stubs));
  return load(...Object.values(stubs));
}

const dueKeys = async () => (await kv.list('due/')).map(({ key }) => key);
const statesOfRuns = async () =>
  Object.fromEntries((await listRuns(kv, 'reminders')).map(({ id, state }) => [id, state]));

test('every planned run ends and none starts early, beside kills, a slow run and one that always fails', async () => {
  await Promise.all([startWorker(), startWorker()]);
  const now = Date.now();
  const failing = await plan(now, 'failing');
  const slow = await plan(now + 1, 'slow');
  const distant = await plan(now + 3 * 86_400_000, 'distant');
  const ordinary = [];
  for (let i = 1; i <= 20; i++) ordinary.push(await plan(now + 400 * i, `order/${i}`));

  // The slow run holds the job, so these kills meet the sweep too.
  for (let kills = 0; kills < 3; kills++) {
    const { pid } = await until(() => starts().filter(({ id }) => id === slow)[kills], 'the slow run starts', patience);
    await Promise.all([kill(workers.find((worker) => worker.pid === pid)), startWorker()]);
  }
  await until(async () => (await dueKeys()).length === 1, 'the sweep has passed the slow run', patience);
  await kv.put('release', '');

  const expected = Object.fromEntries([[failing, 'failed'], ...[slow, ...ordinary].map((key) => [key, 'done'])]);
  await until(async () => (await statesOfRuns())[ordinary.at(-1)] === 'done', 'the last run is done', patience);
  expect(await statesOfRuns()).toEqual(expected);
  expect(await dueKeys()).toEqual([distant]);
  expect(starts().filter(({ id, at }) => at < Date.parse(id.split('/')[1]))).toEqual([]);
  expect(starts().flatMap(({ id }) => (ordinary.includes(id) ? [id] : []))).toEqual(ordinary);

  // A worker that dies between queueing and deleting leaves such keys behind.
  const startsBefore = starts().length;
  for (const key of [failing, ordinary[0]]) await kv.put(key, '');
  await until(async () => (await dueKeys()).length === 1, 'the keys of ended runs are deleted', patience);
  expect(starts()).toHaveLength(startsBefore);
}, 300_000);

test('a reminder outlasts an outage of nine attempts, and a hopeless one gets a single attempt', async () => {
  await kv.put('outage', '9');
  const keys = [];
  for (const [i, id] of ['hopeless', 'first', 'second'].entries()) keys.push(await plan(Date.UTC(2020, 0) + i, id));
  await startWorker();
  await until(async () => (await statesOfRuns())[keys[2]] === 'done', 'the last reminder is sent', patience);
  const runs = (await listRuns(kv, 'reminders')).toReversed();
  expect(runs.map(({ state, attempts }) => [state, attempts.length])).toEqual([
    ['failed', 1],
    ['done', 10],
    ['done', 1],
  ]);
});

test('a date beyond the year 9999 is refused when its key is made', () => {
  const { keyOf } = loadRecipe({});
  expect(keyOf(new Date('9999-12-31T23:59:59.999Z'), 'a')).toBe('due/9999-12-31T23:59:59.999Z/a');
  const millisecondsAsSeconds = new Date(Date.UTC(2027, 0) * 1000);
  expect(() => keyOf(millisecondsAsSeconds, 'a')).toThrow('beyond the year 9999');
});

test('a key stays while its run cannot be queued, and one that is deleted before its time starts no run', async () => {
  const asked = [];
  let sweep;
  let now = Date.UTC(2030, 0);
  const stubs = {
    defineJob: () => ({
      async run(id) {
        asked.push(id.split('/')[2]);
        throw Object.assign(new Error('the wait has ended'), { code: 'deadline', queued: !id.endsWith('unstored') });
      },
    }),
    scheduleJob: (_kv, _name, _pattern, task) => (sweep = task),
    console: { error() {} },
    Date: class extends Date {
      constructor(time = now) {
        super(time);
      }
    },
  };
  const reminders = loadRecipe(stubs);
  reminders.startReminders(kv);
  const keys = ['unstored', 'due', 'cancelled', 'later'].map((id, i) => reminders.keyOf(new Date(now + i - 1), id));
  for (const key of keys) await kv.put(key, '');

  await sweep({ signal: new AbortController().signal });
  await kv.delete(keys[2]);
  now += 60_000;
  await sweep({ signal: new AbortController().signal });
  expect(asked).toEqual(['unstored', 'due', 'unstored', 'later']);
  expect(await dueKeys()).toEqual([keys[0]]);
});
