// The two refusals after lost register disks, and the commands that their messages advise.
import { rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { connect, type SynodClient } from '@synod/client';
import { freeAddresses } from '@synod/cluster';
import { ByteWriter, invariant } from '@synod/kernel';
import { until } from '@synod/kernel/testing';
import { registerKeys, registerRecordCodec } from '@synod/register';
import { startRegisterServer, type RegisterServer } from '@synod/register-server';
import { LevelStorage } from '@synod/storage';
import { loadRegisterConfig } from '@synod/tokens';
import { ServerConnection } from '@synod/transport/client';
import { temporaryDirectory } from '../../../packages/kernel/test/temporary-directory.js';
import { runMain } from '../test/run-main.js';

const ids = 'ABCD';

let folder: string;
let addresses: string[];
let file: string;
let client: SynodClient;
const running = new Map<string, RegisterServer>();
const addressOf = (id: string) => addresses[ids.indexOf(id)]!;
const at = (...names: string[]) => join(folder, ...names);

/** Each letter is a server. The first of a set writes its key. */
async function fileOf(name: string, sets: Record<string, string>) {
  const servers = [...ids].map((id) => ({ id, address: addressOf(id) }));
  const registers = Object.entries(sets).map(([key, [writer, ...readers]]) => ({ key, writer, readers }));
  await writeFile(at(`${name}.yaml`), JSON.stringify({ cluster: 'lost-disks', servers, registers }));
  return at(`${name}.yaml`);
}

async function start(servers: string, { parent = '', replacement = false } = {}) {
  const config = await loadRegisterConfig(file);
  const starts = [...servers].map(async (id) => {
    running.set(id, await startRegisterServer({ config, id, dataDirectory: at(parent, id), replacement }));
  });
  await Promise.all(starts);
}

async function stop(servers: Iterable<string>) {
  for (const id of [...servers]) {
    await running.get(id)!.stop();
    running.delete(id);
  }
}

const read = async (key: string) => Buffer.from((await client.register(key).read()).value ?? []).toString();

async function untilHealthy() {
  const isHealthy = async () => (await runMain('status', '--connect', addressOf('A'))).code === 0;
  await until(isHealthy, 'status exits with 0');
}

beforeEach(async () => {
  folder = temporaryDirectory();
  addresses = await freeAddresses(ids.length);
  file = await fileOf('first', { x: 'ABC', y: 'CD' });
  client = connect({ servers: addresses, timeoutMs: 30_000 });
  await start(ids);
  await client.register('x').write(Buffer.from('one'));
  await client.register('y').write(Buffer.from('two'));
  await untilHealthy();
});

afterEach(async () => {
  client.close();
  await stop(running.keys());
});

describe('a replacement whose only peer in a set has an empty disk too says why it cannot finish', () => {
  const replace = (seconds: string) => runMain('cluster', 'replace', 'C', addressOf('C'), '--timeout', seconds);

  async function hasRecorded(id: string, peer: string) {
    const connection = new ServerConnection(addressOf(id));
    const { peers } = await connection.registers.changeLayout({}).finally(() => connection.close());
    return peers.some(({ node }) => node === peer);
  }

  beforeEach(async () => {
    await stop('CD');
    for (const id of 'CD') await rename(at(id), at(`former-${id}`));
    await start('CD');
    await until(() => hasRecorded('C', 'D'), 'C has recorded the empty disk of D');
    await stop('C');
    await start('C', { replacement: true });
    const { code, stderr } = await replace('3');
    expect(stderr).toMatch(/the new C is accepted, but .* D has no data of this cluster.*`synod recover`/s);
    expect(code).not.toBe(0);
  });

  test('and it finishes once that peer is back on its former disk', async () => {
    await stop('D');
    await rm(at('D'), { recursive: true });
    await rename(at('former-D'), at('D'));
    await start('D');
    expect(await replace('30')).toMatchObject({ code: 0 });
    expect([await read('x'), await read('y')]).toEqual(['one', 'two']);
  });

  test('and a recovery makes a cluster of what the other servers hold', async () => {
    await stop(ids);
    const recovered = await runMain('recover', at('A'), at('B'), '--config', file, '--out', at('recovered'), '--yes');
    expect(recovered).toMatchObject({ code: 0 });
    await start(ids, { parent: 'recovered' });
    await untilHealthy();
    expect([await read('x'), await read('y')]).toEqual(['one', '']);
  });
});

/** Stores what release 0.9.0 stores on a disk that recovers during a vote. */
async function markAsForgetful(id: string) {
  const identity = { cluster: 'lost-disks', node: id, format: 'register-1' };
  const storage = await LevelStorage.open({ directory: at(id, 'store'), identity });
  const key = registerKeys.node;
  const vote = { number: 0, state: { promised: '', accepted: undefined, mayHaveForgotten: true } };
  const layouts = { layout: undefined, isInHistory: false, copiedLayout: 0, vote };
  const writer = new ByteWriter();
  const record = registerRecordCodec.decode(key, storage.get(key)!);
  invariant(record.kind === 'node', 'that key holds the record of the node');
  registerRecordCodec.encode(key, { ...record, layouts }, writer);
  await new Promise((resolve) => storage.write([{ key, value: writer.finish() }], resolve));
  await storage.close();
}

test('a change is refused if most disks may have forgotten a vote, and the backup and restore that it advises make it', async () => {
  await stop(ids);
  for (const id of 'BCD') await markAsForgetful(id);
  await start(ids);
  await untilHealthy();
  file = await fileOf('next', { x: 'ABD', y: 'CD' });
  expect(await runMain('cluster', 'apply', file, '--connect', addressOf('A'))).toMatchObject({
    code: 3,
    stderr: expect.stringMatching(
      /layout 1 cannot be chosen safely: B, C, D got new disks.*`synod backup`.*`synod restore`/,
    ),
  });

  expect(await runMain('backup', '--connect', addressOf('A'), '--out', at('night.backup'))).toMatchObject({ code: 0 });
  await stop(ids);
  for (const id of ids) {
    const restored = await runMain(
      'restore',
      at('night.backup'),
      '--config',
      file,
      '--id',
      id,
      '--data',
      at('restored', id),
    );
    expect(restored).toMatchObject({ code: 0 });
  }
  await start(ids, { parent: 'restored' });
  await untilHealthy();
  const later = await fileOf('later', { x: 'ABC', y: 'CD' });
  expect(await runMain('cluster', 'apply', later, '--connect', addressOf('A'))).toMatchObject({ code: 0 });
  expect([await read('x'), await read('y')]).toEqual(['one', 'two']);
});
