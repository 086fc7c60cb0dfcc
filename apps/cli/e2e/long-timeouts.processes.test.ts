import { execFile, spawnSync } from 'node:child_process';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { openKv, type EmbeddedKv } from '@synod/kv';
import { RegisterServers } from '../test/register-servers.js';
import { runMain } from '../test/run-main.js';
import { Workbench } from '../test/workbench.js';

// These tests need etcdctl on the PATH, as a client that sends long deadlines.
const testWithEtcdctl = spawnSync('etcdctl', ['--help']).error ? test.skip : test;

let bench: Workbench;
let kv: EmbeddedKv;
let peer: string;
let registers: RegisterServers;
beforeAll(async () => {
  bench = await Workbench.make();
  peer = (await freeAddresses(1))[0]!;
  const cluster = { cluster: 'kv', servers: [{ id: 'S1', address: peer }], id: 'S1' };
  kv = await openKv({ ...cluster, dataDirectory: `${bench.folder}/kv`, client: '127.0.0.1:0' });
  await kv.put('key', 'value');
  registers = await RegisterServers.start({ tokens: ['101'] });
});
afterAll(async () => {
  await Promise.all([kv.close(), registers.close()]);
  await bench.close();
});

describe.each(['2147483.647', '2592000', '9007199254740991'])('with a timeout of %s seconds', (seconds) => {
  test.each<[string, () => string[]]>([
    ['kv put', () => ['key', 'value', '--connect', kv.clientAddress!]],
    ['kv lock', () => ['name', '--wait', seconds, '--connect', kv.clientAddress!, '--', 'true']],
    ['status', () => ['--connect', peer]],
    ['cluster list', () => ['--connect', peer]],
    ['backup', () => ['--connect', peer, '--out', `${bench.folder}/kv-${seconds}`]],
    ['watch', () => ['any/key', '--count', '1', ...registers.at('S1')]],
    ['watch', () => ['any/key', '--count', '1', '--connect', registers.addressOf('S1')]],
  ])('synod %s succeeds', async (command, flags) => {
    expect(await runMain(...command.split(' '), '--timeout', seconds, ...flags())).toMatchObject({ code: 0 });
  });
});

testWithEtcdctl.each(['597h', '1000h', '2000000h'])('etcdctl is answered with a timeout of %s', async (timeout) => {
  const words = [`--endpoints=${kv.clientAddress}`, `--command-timeout=${timeout}`, 'put', 'key', 'value'];
  const { stdout, stderr } = await promisify(execFile)('etcdctl', words, { env: { PATH: process.env.PATH } });
  expect([stdout, stderr]).toEqual(['OK\n', '']);
});
