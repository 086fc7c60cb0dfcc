// A cluster whose keys are on two groups of servers, and which lists a server without keys.
import { mkdtemp, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { connect, type SynodClient } from '@synod/client';
import { freeAddresses } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { successorOf } from '@synod/register/internal/layouts';
import { startRegisterServer, type RegisterServer } from '@synod/register-server';
import { loadRegisterConfig, registerFingerprint } from '@synod/tokens';
import { placementOf } from '@synod/tokens/internal/layouts';
import { ServerConnection } from '@synod/transport/client';
import { temporaryDirectory } from '../../../packages/kernel/test/temporary-directory.js';
import { runMain } from '../test/run-main.js';

const founders = 'ABCDEK';
const firstSets = { a: 'ABC', d: 'DE' };

let folder: string;
let addresses: string[];
let first: string;
let client: SynodClient;
const running = new Map<string, RegisterServer>();
const addressOf = (id: string) => addresses['ABCDEKXYZ'.indexOf(id)]!;
const directoryOf = (id: string) => join(folder, id);

/** Each letter is a server. The first of a set writes its key. */
async function fileOf(name: string, sets: Record<string, string>, ids = founders) {
  const servers = [...ids].map((id) => ({ id, address: addressOf(id) }));
  const registers = Object.entries(sets).map(([key, [writer, ...readers]]) => ({ key, writer, readers }));
  const file = join(folder, `${name}.yaml`);
  await writeFile(file, JSON.stringify({ cluster: 'groups', servers, registers }));
  return file;
}

async function start(file: string, ids: string, replacement = false) {
  const config = await loadRegisterConfig(file);
  const starts = [...ids].map(async (id) => {
    running.set(id, await startRegisterServer({ config, id, dataDirectory: directoryOf(id), replacement }));
  });
  await Promise.all(starts);
}

async function stop(ids: Iterable<string>) {
  for (const id of [...ids]) {
    await running.get(id)!.stop();
    running.delete(id);
  }
}

async function wipe(ids: string) {
  await stop(ids);
  for (const id of ids) await rename(directoryOf(id), await mkdtemp(join(folder, `${id}-former-`)));
}

const synod = (...args: string[]) => runMain(...args, '--connect', addressOf('A'));
const write = (key: string, text: string) => client.register(key).write(Buffer.from(text));
const read = async (key: string) => Buffer.from((await client.register(key).read()).value!).toString();

async function untilHealthy() {
  let shown = '';
  const isHealthy = async () => {
    const { code, stdout } = await synod('status');
    shown = stdout;
    return code === 0;
  };
  await until(isHealthy, 'status exits with 0').catch(() => expect(shown).toBe('healthy'));
}

async function withConnection<T>(id: string, use: (connection: ServerConnection) => Promise<T>) {
  const connection = new ServerConnection(addressOf(id));
  return use(connection).finally(() => connection.close());
}

const stateOf = (id: string) => withConnection(id, ({ registers }) => registers.changeLayout({}));

beforeEach(async () => {
  folder = temporaryDirectory();
  addresses = await freeAddresses(9);
  first = await fileOf('first', firstSets);
  client = connect({ servers: [...founders].map(addressOf), timeoutMs: 30_000 });
  // A group serves although the others have never started.
  await start(first, 'ABC');
  await write('a', 'one');
  await start(first, 'DEK');
  await write('d', 'two');
  await untilHealthy();
});

afterEach(async () => {
  client.close();
  await stop(running.keys());
});

test('the groups keep their ids through new keys, new servers, a lost disk and a replacement in each', async () => {
  const idsAt = async (ids: string) => Promise.all([...ids].map(async (id) => (await stateOf(id)).founding));
  const [ofFirst, ofSecond] = await idsAt('AD');
  const next = await fileOf('next', { a: 'ABC', d: 'DEK', x: 'XYZ' }, `${founders}XYZ`);
  await start(next, 'XYZ');
  expect(await runMain('cluster', 'apply', next, '--connect', addressOf('K'))).toMatchObject({ code: 0 });
  await write('x', 'three');

  await wipe('D');
  await start(next, 'D');
  await untilHealthy();
  for (const id of 'EB') {
    await wipe(id);
    await start(next, id, true);
    expect(await runMain('cluster', 'replace', id, addressOf(id))).toMatchObject({ code: 0 });
    // The command may be repeated.
    expect(await runMain('cluster', 'replace', id, addressOf(id))).toMatchObject({ code: 0 });
    // The next layout tells the other group of this replacement, but never that it has ended.
    const again = await fileOf(
      id,
      { a: 'ABC', d: 'DEK', x: 'XYZ', b: 'AB', ...(id === 'B' && { e: 'ED' }) },
      `${founders}XYZ`,
    );
    expect(await synod('cluster', 'apply', again)).toMatchObject({ code: 0 });
  }

  await untilHealthy();
  expect(await synod('cluster', 'repair')).toMatchObject({ code: 0 });
  expect([await read('a'), await read('d'), await read('x')]).toEqual(['one', 'two', 'three']);
  expect(await idsAt('ABXDEK')).toEqual([ofFirst, ofFirst, ofFirst, ofSecond, ofSecond, ofSecond]);
  expect(ofFirst!.filter((disk) => ofSecond!.includes(disk))).toEqual([]);
  expect(await readFile(join(directoryOf('A'), 'server.log'), 'utf8')).not.toMatch(/another history/);
});

test('a change that joins the groups is refused, and the backup and restore that it advises join them', async () => {
  const joined = await fileOf('joined', { a: 'ABCD', d: 'DEK' });
  for (const flags of [['--dry-run'], []]) {
    expect(await synod('cluster', 'apply', joined, ...flags)).toMatchObject({
      code: 3,
      stderr: expect.stringMatching(
        /connects [ABC] and [DE], .* nothing was changed.* `synod backup`.* `synod restore`/,
      ),
    });
  }

  const backup = join(folder, 'night.backup');
  const taken = await runMain('backup', '--connect', addressOf('K'), '--out', backup);
  expect(taken).toMatchObject({ code: 0, stdout: expect.not.stringContaining('skipped') });
  await wipe(founders);
  for (const id of founders) {
    const restored = await runMain('restore', backup, '--config', joined, '--id', id, '--data', directoryOf(id));
    expect(restored).toMatchObject({ code: 0 });
  }
  await start(joined, founders);
  await untilHealthy();
  expect([await read('a'), await read('d')]).toEqual(['one', 'two']);
});

test('the servers finish a change that only one of them has learned, also in the other group', async () => {
  const config = await loadRegisterConfig(await fileOf('next', { a: 'BCA', d: 'ED' }));
  const { layout, maxRange } = await stateOf('A');
  const placement = placementOf(config);
  const nodes = await Promise.all(
    placement.nodes.map(async (node) => ({ ...node, disk: (await stateOf(node.id)).disk })),
  );
  const learn = successorOf(layout, { ...placement, nodes }, registerFingerprint(config, maxRange));
  await withConnection('A', ({ registers }) => registers.changeLayout({ learn }));
  for (const id of founders) {
    const hasOpened = async () => {
      const { fingerprints, previous } = (await stateOf(id)).layout;
      return fingerprints.length === 2 && !previous;
    };
    await until(hasOpened, `${id} has opened the layout`);
  }
  expect(await write('d', 'three')).toMatchObject({ tag: [1_000_000_001, 'E'] });
});

test('a server without keys may come back empty with the file that gives it keys', async () => {
  const next = await fileOf('next', { a: 'ABCK', d: 'DE' });
  await wipe('K');
  await start(next, 'K');
  expect(await synod('cluster', 'apply', next)).toMatchObject({ code: 0 });
  await untilHealthy();
  expect(await client.registers.inspect('K', 'a')).toBeDefined();
});

test('a group that has bootstrapped again does not pass for the old one', async () => {
  const backup = join(folder, 'night.backup');
  expect(await synod('backup', '--out', backup)).toMatchObject({ code: 0 });
  await stop('DE');
  await rename(directoryOf('D'), directoryOf('old-D'));
  await rm(directoryOf('E'), { recursive: true });
  await start(first, 'DE');
  await write('d', 'other');
  await untilHealthy();

  await stop('D');
  await rename(directoryOf('D'), directoryOf('new-D'));
  await rename(directoryOf('old-D'), directoryOf('D'));
  await start(first, 'D');
  await until(async () => (await synod('status')).stdout.includes('another history'), 'status names the histories');
  const otherHistory = { stderr: expect.stringContaining('another cluster id') };
  expect(await synod('cluster', 'apply', await fileOf('next', { ...firstSets, b: 'AB' }))).toMatchObject(otherHistory);
  expect(await synod('backup', '--out', join(folder, 'mixed.backup'))).toMatchObject(otherHistory);

  await stop(founders);
  const recover = (...paths: string[]) =>
    runMain('recover', ...paths, '--config', first, '--out', join(folder, 'recovered'), '--yes');
  expect((await recover(...[...'ADE'].map(directoryOf))).stderr).toContain('different cluster ids');
  expect((await recover(directoryOf('A'), directoryOf('E'), backup)).stderr).toContain('knows other disks of');
  expect(await recover(directoryOf('A'), directoryOf('D'), directoryOf('K'), backup)).toMatchObject({ code: 0 });
});
