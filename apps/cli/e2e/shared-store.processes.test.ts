import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { openKv, type FullKv } from '@synod/kv';
import { TestCa } from '@synod/server/testing';
import { runMain } from '../test/run-main.js';
import { untilRestored } from '../test/until-restored.js';
import { Workbench } from '../test/workbench.js';

let bench: Workbench;
let data: string;
const opened: FullKv[] = [];
const logger = { debug() {}, info() {}, warn() {}, error() {} };
beforeEach(async () => {
  bench = await Workbench.make();
  data = join(bench.folder, 'data');
});
afterEach(async () => {
  await Promise.all(opened.splice(0).map((kv) => kv.close()));
  await bench.close();
});

async function open(options: object = {}): Promise<FullKv> {
  const kv = await openKv({ dataDirectory: data, shared: true, logger, ...options });
  opened.push(kv);
  return kv;
}

test.each([
  ['a short path', 'data'],
  ['a path that is too long for a socket', 'é ?#%'.repeat(30)],
])('kv and status reach a shared store at %s', async (_, name) => {
  data = join(bench.folder, name);
  const kv = await open();
  expect(await runMain('kv', 'put', 'key', 'value', '--data', data)).toMatchObject({ code: 0 });
  expect((await kv.get('key'))?.value).toBe('value');
  const { code, stdout } = await runMain('status', '--data', data, '--timeout', '60');
  expect([code, stdout]).toEqual([
    0,
    expect.stringMatching(/^cluster \(alone\): healthy.*shared\/socket +leader +ready +\d\S+ +node \d/s),
  ]);
});

test('certificates for other commands do not keep kv from the socket', async () => {
  await open();
  const ca = join(bench.folder, 'ca.pem');
  writeFileSync(ca, new TestCa().server('S1').ca);
  expect(await runMain('kv', 'list', '--data', data, '--ca', ca)).toMatchObject({ code: 0 });
});

test.each([
  ['there is no such directory', async () => {}],
  ['it is not the `dataDirectory` of a store', async () => mkdirSync(data)],
  [
    'its folder `store` is gone, although a store has run there. Put it back, or restore a backup',
    async () => {
      await (await openKv({ dataDirectory: data })).close();
      rmSync(join(data, 'store'), { recursive: true });
    },
  ],
  ['a process has opened the store without `shared: true`', () => open({ shared: false })],
  ['start a program that opens it with `shared: true`', leaveStaleSocket],
])('where no shared store runs, the commands change nothing and say: %s', async (reason, prepare) => {
  await prepare();
  const files = () => existsSync(data) && readdirSync(data, { recursive: true });
  const before = files();
  const stderr = expect.stringContaining(`no shared store is running in ${data}: ${reason}`);
  expect(await runMain('kv', 'put', 'key', 'value', '--data', data)).toMatchObject({ code: 5, stderr });
  expect(await runMain('status', '--data', data)).toMatchObject({ code: 5, stderr });
  expect(await runMain('tui', '--data', data)).toMatchObject({ code: 1, stderr });
  expect(files()).toEqual(before);
});

async function leaveStaleSocket(): Promise<void> {
  await (await open()).close();
  writeFileSync(join(data, 'shared', 'socket'), '');
}

test('--data must name a directory, and excludes --connect', async () => {
  for (const command of [['kv', 'list'], ['status'], ['tui']]) {
    expect(await runMain(...command, '--data', '')).toMatchObject({ code: 2 });
    const both = await runMain(...command, '--data', data, '--connect', '127.0.0.1:1');
    expect(both).toMatchObject({ code: 2, stderr: expect.stringContaining('cannot be used with') });
  }
});

test('kv watch outlasts a change of the owner', async () => {
  const owner = await open();
  const other = await open();
  await owner.put('key', 'before');
  const watch = bench.start('kv', 'watch', 'key', '--initial', '--data', 'data');
  await watch.shows('before');
  await owner.close();
  await other.put('key', 'after');
  await watch.shows('after');
});

test('kv lock stops its command when the directory is moved away', async () => {
  await open();
  const script = 'trap "echo stopped; exit" TERM; echo holding; sleep 600 & wait';
  const lock = bench.start('kv', 'lock', 'job', '--ttl', '3600', '--data', 'data', '--', 'sh', '-c', script);
  await lock.shows('holding');
  renameSync(data, join(bench.folder, 'aside'));
  await lock.shows('stopped');
});

test('kv import fills a shared store', async () => {
  const source = await openKv({ dataDirectory: join(bench.folder, 'source'), client: '127.0.0.1:0' });
  opened.push(source);
  await source.put('key', 'value');
  const kv = await open();
  expect(await runMain('kv', 'import', '--from', source.clientAddress!, '--data', data)).toMatchObject({ code: 0 });
  expect((await kv.get('key'))?.value).toBe('value');
});

test('tui shows the keys of a shared store', async () => {
  const kv = await open();
  const pty = bench.open('tui', '--data', 'data');
  await pty.shows('1 of 1 up');
  await kv.put('greeting', 'hello');
  await pty.until((screen) => screen.some((line) => /greeting +hello/.test(line)));
  pty.press('q');
  await untilRestored(pty, 0);
});

test('status and tui show all members of a cluster, although none has a client port', async () => {
  const discover = await freeAddresses(3);
  const folders = discover.map((_, i) => join(bench.folder, `host${i}`));
  await Promise.all(
    discover.map((address, i) => open({ cluster: 'app', discover, address, dataDirectory: folders[i] })),
  );
  await until(async () => {
    const { code, stdout } = await runMain('status', '--data', folders[0]!);
    return code === 0 && discover.every((address) => stdout.includes(address));
  });
  const pty = bench.open('tui', '--data', 'host0');
  await pty.shows('3 of 3 up');
  pty.press('q');
  await untilRestored(pty, 0);
});
