import { once } from 'node:events';
import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { startReplica, type Replica, type ReplicaOptions } from '@synod/replica';
import { temporaryDirectory } from '../../../../../packages/kernel/test/temporary-directory.js';
import { exitCodes } from '../../exit-codes.js';
import { runMain } from '../../../test/run-main.js';

type Sum = Replica<number, number>;

let folder: string;
let started: Sum[];
let a: string, b: string, c: string, d: string, e: string;
beforeEach(async () => {
  folder = temporaryDirectory();
  started = [];
  [a, b, c, d, e] = (await freeAddresses(5)) as [string, string, string, string, string];
});
afterEach(() => Promise.all(started.map((replica) => replica.stop())));

async function start(id: string, options: Partial<ReplicaOptions<number, number>>): Promise<Sum> {
  let sum = 0;
  const dataDirectory = await mkdtemp(join(folder, id));
  started.push(await startReplica({ cluster: 'sum', id, dataDirectory, apply: (n) => (sum += n), ...options }));
  return started.at(-1)!;
}

async function startVoter(id: string, address: string): Promise<Sum> {
  const replica = await start(id, { address, join: [a] });
  const votes = () => replica.status().members.some((member) => member.id === id && member.role === 'voter');
  while (!votes()) await once(replica as never, 'members');
  return replica;
}

async function cluster(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runMain('cluster', ...args);
  expect({ code, stderr }).toEqual({ code: exitCodes.done, stderr: '' });
  return stdout;
}

async function membersAt(address: string): Promise<unknown> {
  return (JSON.parse(await cluster('list', '--json', '--connect', address)) as { members: unknown }).members;
}

test('synod cluster moves a cluster of replicas from one server to another', async () => {
  const founder = await start('S1', { servers: [{ id: 'S1', address: a }] });
  await founder.submit(1);
  expect(await cluster('add', 'S2', b, '--learner', '--connect', a)).toBe(`S2 at ${b} is a learner\n`);
  const second = await start('S2', { address: b, join: [a] });
  await second.sync();
  expect(await membersAt(b)).toMatchObject([
    { id: 'S1', address: a, role: 'voter', index: 1 },
    { id: 'S2', address: b, role: 'learner', index: 1 },
  ]);
  const lastVoter = { code: exitCodes.usage, stdout: '', stderr: 'synod: S1 is the last voter\n' };
  expect(await runMain('cluster', 'remove', 'S1', '--connect', b)).toEqual(lastVoter);

  expect(await cluster('add', 'S2', b, '--voter', '--connect', b)).toBe(`S2 at ${b} is a voter\n`);
  expect(await cluster('remove', 'S1', '--connect', a)).toBe('S1 was removed\n');
  expect(await founder.ended).toMatchObject({ code: 'removed' });
  expect(await second.submit(2)).toBe(3);
  expect(await membersAt(b)).toMatchObject([{ id: 'S2', role: 'voter', state: 'up' }]);
});

test('synod cluster replace replaces a replica that joined, and the founder (large)', async () => {
  const founder = await start('S1', { servers: [{ id: 'S1', address: a }] });
  await founder.submit(1);
  await startVoter('S2', b);
  await (await startVoter('S3', c)).stop();

  const third = await start('S3', { address: d, join: [a], replacement: true });
  expect(await membersAt(`${b},${d}`)).toMatchObject([{ id: 'S1' }, { id: 'S2' }, { id: 'S3', state: 'down' }]);
  expect(await cluster('replace', 'S3', d, '--connect', b)).toContain('it is ready');
  expect(await third.submit(2)).toBe(3);

  await founder.stop();
  const first = await start('S1', { address: e, join: [b], replacement: true });
  expect(await cluster('replace', 'S1', e, '--connect', b)).toContain('it is ready');
  expect(await first.submit(3)).toBe(6);
  expect(await membersAt(e)).toMatchObject([e, b, d].map((address) => ({ address, role: 'voter' })));
});

test('synod cluster replace asks for --connect if the new server knows no other', async () => {
  await start('S3', { address: c, join: [a], replacement: true });
  const stderr = `synod: ${c}: S3 knows no other server; name one with --connect\n`;
  expect(await runMain('cluster', 'replace', 'S3', c)).toEqual({ code: exitCodes.usage, stdout: '', stderr });
});
