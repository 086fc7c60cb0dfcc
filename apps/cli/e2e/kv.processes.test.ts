import { readFile, writeFile } from 'node:fs/promises';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { openKv, type EmbeddedKv, type EmbeddedOptions } from '@synod/kv';
import { TestCa } from '@synod/server/testing';
import { runMain } from '../test/run-main.js';
import { untilRestored } from '../test/until-restored.js';
import { Workbench } from '../test/workbench.js';

let bench: Workbench;
let kv: EmbeddedKv;
beforeEach(async () => {
  bench = await Workbench.make();
  kv = await startStore('data');
});
afterEach(async () => {
  await kv.close();
  await bench.close();
});

const pathOf = (name: string) => `${bench.folder}/${name}`;
const at = () => `--connect=${kv.clientAddress}`;
const run = (command: string, ...args: string[]) => runMain('kv', command, at(), ...args);
const printed = async (command: string, ...args: string[]) => (await run(command, ...args)).stdout;
const json = async (command: string, ...args: string[]): Promise<unknown> =>
  JSON.parse(await printed(command, ...args, '--json'));
const lock = (script: string, ...flags: string[]) =>
  bench.start('kv', 'lock', at(), ...flags, 'job', '--', 'sh', '-c', script);
/** A child that ignores SIGTERM. It keeps the output open, so a test sees the exit of `synod` only once it has ended too. */
const stubborn = `(trap '' TERM; echo started; sleep 30; echo survived) & wait`;

async function startStore(name: string, options: Partial<EmbeddedOptions> = {}) {
  const servers = [{ id: 'S1', address: (await freeAddresses(1))[0]! }];
  return openKv({ cluster: 'kv', servers, id: 'S1', dataDirectory: pathOf(name), client: '127.0.0.1:0', ...options });
}

test('keys are put, read, listed and deleted, and a watch replays the changes', async () => {
  expect(await printed('put', 'a/1', 'one')).toBe('a/1 written at revision 2\n');
  expect(await json('put', 'a/1', 'two\nlines')).toEqual({ key: 'a/1', revision: 3 });
  await run('put', 'b', '');
  expect(await printed('get', 'a/1', '--revision', '2')).toMatch(/^one\n?$/);
  expect(await json('get', 'b')).toEqual({
    key: 'b',
    value: '',
    version: 1,
    createRevision: 4,
    modRevision: 4,
    lease: null,
  });
  expect(await printed('list')).toBe('a/1 "two\\nlines"\nb ""\n');
  expect(await printed('list', '--keys-only', '--limit', '1')).toBe('a/1\n');
  expect(await json('delete', 'a/')).toEqual({ key: 'a/', deleted: 0 });
  expect(await printed('delete', 'a/', '--prefix')).toBe('1 key deleted\n');
  expect(await run('get', 'a/1')).toEqual({ code: 3, stdout: '', stderr: 'synod: the key "a/1" does not exist\n' });
  expect(await printed('watch', 'a', '--prefix', '--from-revision', '3', '--count', '2')).toBe(
    '3 put a/1 "two\\nlines"\n5 delete a/1\n',
  );
});

test('bad input gets one line and code 2, and changes nothing', async () => {
  const revision = await kv.put('a', 'kept');
  await writeFile(pathOf('large'), Buffer.alloc(2 << 20));
  const cases = [
    ['delete', '', '--prefix'],
    ['put', 'a'],
    ['put', '', 'x'],
    ['put', '\ufffd', 'x'],
    ['put', 'a', '--file', pathOf('large')],
    ['lock', 'job', ''],
  ];
  for (const [command, ...args] of cases) {
    expect(await run(command!, ...args)).toEqual({
      code: 2,
      stdout: '',
      stderr: expect.stringMatching(/^synod: .*\n$/),
    });
  }
  expect(await kv.revision()).toBe(revision);
});

test('bytes that are not UTF-8 are given in base64', async () => {
  await kv.put(Buffer.of(255), Buffer.of(254));
  expect(await json('list')).toMatchObject({ key: null, keyBase64: '/w==', value: null, base64: '/g==' });
});

test('bytes pass through pipes unchanged, and a terminal gets no control characters', async () => {
  const bytes = Buffer.from(Array.from({ length: 1_200_000 }, (_, i) => i % 256));
  await writeFile(pathOf('in'), bytes);
  await kv.put('text', 'a\u001b[2Jb');
  const pty = bench.openShell(
    {},
    `synod kv put ${at()} k - <in && synod kv get ${at()} k | cat >out && synod kv get ${at()} text`,
  );
  await pty.shows('a\\u001b[2Jb');
  expect(bytes.equals(await readFile(pathOf('out')))).toBe(true);
});

test('a watch ends without a message on Ctrl-C, and when its reader has gone', async () => {
  await kv.put('a', '1');
  const watches = [0, 1].map(() => bench.start('kv', 'watch', at(), 'a', '--initial'));
  for (const watch of watches) await watch.shows('2 put a "1"');
  expect((await watches[0]!.kill('SIGINT')).code).toBe(0);
  watches[1]!.stopReading();
  await kv.put('a', '2');
  expect((await watches[1]!.exit).code).toBe(1);
  expect(watches.map(({ stderr }) => stderr)).toEqual(['', '']);
});

test('leases lists the TTL of a put, and locks lists every holder of a semaphore', async () => {
  await run('put', 'pool/data', 'x', '--ttl', '600');
  expect(await json('leases')).toMatchObject({
    leases: [{ id: (await kv.get('pool/data'))!.lease!.toString(16), ttl: 600 }],
  });
  for (const [i, value] of ['a', 'b', 'c'].entries()) {
    kv.lock('pool', ({ signal }) => until(() => signal.aborted), { permits: 2, value }).catch(() => {});
    await until(async () => (await kv.list('pool/')).length === i + 2);
  }
  expect(await json('locks')).toMatchObject({
    locks: ['a', 'b'].map((holder, i) => ({ name: 'pool', holder, token: 3 + i, waiters: 1 })),
  });
  expect(await json('locks', 'other')).toEqual({ locks: [] });
});

test('lock passes on the exit code as a shell would, and releases the lock', async () => {
  const codeOf = async (...command: string[]) => (await run('lock', 'job', '--', ...command)).code;
  expect(await codeOf('sh', '-c', 'test "$0" = --json && exit 42', '--json')).toBe(42);
  expect(await codeOf('sh', '-c', 'kill -9 $$')).toBe(137);
  expect(await codeOf(pathOf('missing'))).toBe(127);
  expect(await codeOf(bench.folder)).toBe(126);
  expect(await kv.leases()).toEqual([]);
});

test('the command gets the token, the input and signals, and keeps others out until it exits', async () => {
  const holder = lock(
    `trap 'echo ending; read code; exit $code' TERM; sleep 30 & echo "$SYNOD_LOCK_NAME $SYNOD_LOCK_TOKEN"; wait`,
  );
  await holder.shows('\n');
  expect(holder.stdout).toBe(`job ${(await kv.holder('job'))!.createRevision}\n`);
  void holder.kill('SIGTERM');
  await holder.shows('ending');
  expect((await run('lock', '--wait', '0', 'job', 'true')).code).toBe(3);
  const waiter = lock('echo ran');
  await until(async () => (await kv.list('job/')).length === 2);
  expect([(await waiter.kill('SIGINT')).code, waiter.stdout]).toEqual([130, '']);
  holder.type('7');
  expect((await holder.exit).code).toBe(7);
  expect(await kv.list('job/')).toEqual([]);
});

test.each([
  ['the lock is broken', 4, () => kv.breakLock('job')],
  ['the store is gone', 4, () => kv.close()],
  ['the command exits', 143, (holder) => holder.kill('SIGTERM')],
  ['synod is killed', null, (holder) => holder.kill('SIGKILL')],
] as [string, number | null, (holder: ReturnType<typeof lock>) => Promise<unknown>][])(
  "the command's children end when %s",
  async (_, code, cause) => {
    const holder = lock(stubborn, '--ttl', '4');
    await holder.shows('started');
    await cause(holder);
    expect([(await holder.exit).code, holder.stdout]).toEqual([code, 'started\n']);
  },
);

test('a job behind a wrapper gets one SIGTERM, and cleans up under the lock', async () => {
  // The child announces itself, because a signal that comes between its fork and its exec may be lost.
  const work = `sh -c 'echo started; exec sleep 30'`;
  const job = `trap 'echo stopping' TERM; ${work}; sleep 1; echo cleaning; read _; echo cleaned`;
  await bench.write('job.sh', job);
  const holder = lock(`sh ${pathOf('job.sh')}; exit $?`);
  await holder.shows('started');
  void holder.kill('SIGTERM');
  await holder.shows('cleaning');
  expect(await kv.holder('job')).toBeDefined();
  holder.type('');
  expect([(await holder.exit).code, holder.stdout]).toEqual([143, 'started\nstopping\ncleaning\ncleaned\n']);
});

test('a job that is cleaning up ends when the lock is lost', async () => {
  const holder = lock(`(trap 'echo stopping' TERM; echo started; while :; do sleep 1; done) & wait`, '--ttl', '20');
  await holder.shows('started');
  void holder.kill('SIGTERM');
  await holder.shows('stopping');
  await kv.breakLock('job');
  expect((await holder.exit).code).toBe(4);
  expect(holder.stderr).not.toContain('have not stopped');
});

test('the command ends if synod is killed at the moment of its start', async () => {
  const release = await new Promise<() => void>((held) => void kv.lock('job', () => new Promise<void>(held)));
  const holder = lock('read synod; kill -9 $synod; sleep 30; echo survived');
  await until(async () => (await kv.list('job/')).length === 2);
  const [, waiter] = (await kv.list('job/')).sort((a, b) => a.createRevision - b.createRevision);
  // A contender's default value ends with the id of its process.
  holder.type(waiter!.value.split(':').at(-1)!);
  release();
  expect([(await holder.exit).code, holder.stdout]).toEqual([null, '']);
});

test('with TLS, a put is seen whole in the attached terminal UI, which leaves the store running', async () => {
  const ca = new TestCa();
  await using store = await startStore('tls', { tls: ca.server('S1') });
  const flags = ['--connect', store.clientAddress!];
  for (const [field, pem] of Object.entries(ca.client('app'))) {
    await bench.write(field, pem as string);
    flags.push(`--${field}`, pathOf(field));
  }
  expect((await runMain('kv', 'put', 'long', `${'x'.repeat(300)}\nthe end`, ...flags)).code).toBe(0);
  const pty = bench.open('tui', ...flags);
  await pty.shows('S1 leads');
  await pty.shows('Keys 1');
  pty.press('\t');
  await pty.shows('Enter value');
  pty.press('\r');
  await pty.shows('the end');
  pty.press('q');
  await untilRestored(pty, 0);
  expect(await store.list('')).toHaveLength(1);
});

test('a benchmark of a running store leaves its keys as they were', async () => {
  await kv.put('key/0', 'mine');
  const { code, stdout } = await runMain('bench', 'kv', at(), '--seconds', '1', '--warm-up', '0', '--keys', '20');
  expect([code, stdout]).toEqual([0, expect.stringContaining('20 verified')]);
  expect(await printed('list')).toBe('key/0 "mine"\n');
});
