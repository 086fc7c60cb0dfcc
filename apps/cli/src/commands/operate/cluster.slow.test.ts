import { once } from 'node:events';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { defaultCluster, freePorts, type Cluster } from '@synod/cluster';
import { SynodError } from '@synod/kernel';
import { startPaxosServer, type PaxosServer, type PaxosServerOptions } from '@synod/paxos-server';
import { LedgerConnection } from '@synod/transport/client';
import { adminService, GrpcHost, nodeService, type AdminBackend, type NodeBackend } from '@synod/transport/server';
import { temporaryDirectory } from '../../../../../packages/kernel/test/temporary-directory.js';
import { exitCodes } from '../../exit-codes.js';
import { RegisterServers } from '../../../test/register-servers.js';
import { runMain } from '../../../test/run-main.js';

async function freeAddress(): Promise<string> {
  const [port] = await freePorts(1);
  return `127.0.0.1:${port}`;
}

describe('a server of registers', () => {
  let servers: RegisterServers;
  beforeAll(async () => {
    servers = await RegisterServers.start({ tokens: ['101'] });
  });
  afterAll(() => servers.close());

  test('is listed with its peers, but cannot be added or removed', async () => {
    const connect = ['--connect', servers.addressOf('S2')];
    const { members } = JSON.parse((await runMain('cluster', 'list', '--json', ...connect)).stdout) as {
      members: unknown;
    };
    const disk = expect.stringMatching(/^[0-9a-f]{16}$/);
    expect(members).toEqual(
      ['S1', 'S2', 'S3'].map((id) => ({ id, address: servers.addressOf(id), state: 'up', disk })),
    );
    for (const change of [
      ['add', 'S4', await freeAddress()],
      ['remove', 'S3'],
    ]) {
      expect(await runMain('cluster', ...change, ...connect)).toEqual({
        code: exitCodes.usage,
        stdout: '',
        stderr:
          'synod: cluster test has a fixed set of servers: only replicas can be added and removed; see synod cluster replace\n',
      });
    }
  });

  test('is replaced, and once more with the same answer', async () => {
    await servers.stop('S3');
    const address = await freeAddress();
    await servers.start('S3', { dataDirectory: join(servers.folder, 'S3-new'), listen: address, replacement: true });
    const { code, stdout, stderr } = await runMain('cluster', 'replace', 'S3', address);
    expect({ code, stderr }).toEqual({ code: exitCodes.done, stderr: expect.stringMatching(/^(.*waiting for.*\n)*$/) });
    expect(stdout).toMatch(new RegExp(`^S3 is at ${address}, on disk [0-9a-f]{16}; it is ready\n$`));
    const again = await runMain('cluster', 'replace', 'S3', address, '--json', '--connect', servers.addressOf('S1'));
    expect(JSON.parse(again.stdout)).toEqual({
      server: 'S3',
      address,
      disk: expect.stringMatching(/^[0-9a-f]{16}$/),
      by: { type: 'configuration', version: 1 },
      takesPart: true,
    });
    const written = await runMain('put', 'pair', 'x', ...servers.at('S2'));
    expect(written.code).toBe(exitCodes.done); // S3 is one of its two replicas
  });

  test.each([
    ['by one that runs under another name', 'S2', 'is S1 of cluster test, not S2: start the new server as S2'],
    ['if there is none of that name', 'S9', 'cluster test has no server S9; expected one of S1, S2, S3'],
    [
      'by itself, and gets no advice to give up its data',
      'S1',
      'S1 was not started as a replacement, and runs on a disk with data, so keep that. To move S1 with its disk, see docs/operating/running.md#changing-the-configuration',
    ],
  ])('is not replaced %s', async (_, server, why) => {
    const address = servers.addressOf('S1');
    expect(await runMain('cluster', 'replace', server, address)).toEqual({
      code: exitCodes.usage,
      stdout: '',
      stderr: `synod: ${address}: ${why}\n`,
    });
  });
});

describe('a server of the ledger', () => {
  let folder: string;
  let cluster: Cluster;
  const running = new Map<string, PaxosServer>();
  async function start(id: string, options: Partial<PaxosServerOptions> = {}): Promise<void> {
    const dataDirectory = join(folder, id);
    running.set(id, await startPaxosServer({ cluster, id, dataDirectory, ...options }));
  }
  beforeAll(async () => {
    folder = temporaryDirectory();
    const addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
    cluster = defaultCluster(3, { addresses });
    await Promise.all(cluster.servers.map(({ id }) => start(id)));
    await Promise.all(addresses.map(untilReady));
  });
  afterAll(() => Promise.all([...running.values()].map((server) => server.stop())));

  async function untilReady(address: string): Promise<void> {
    const calls = new LedgerConnection(address);
    try {
      for await (const { status } of calls.watchStatus()) if (status.ready) return;
    } finally {
      calls.close();
    }
  }

  test('is not replaced while it still runs', async () => {
    const [address, dataDirectory] = [await freeAddress(), join(folder, 'S3-early')];
    const early = { cluster, id: 'S3', dataDirectory, listen: address, replacement: true };
    running.set('early', await startPaxosServer(early));
    const former = cluster.servers[2]!.address;
    expect(await runMain('cluster', 'replace', 'S3', address)).toEqual({
      code: exitCodes.usage,
      stdout: '',
      stderr: `synod: S3 is still running at ${former}; stop it permanently first\n`,
    });
  });

  test('is replaced by a block; the answer says what is lost, and that a later move loses nothing', async () => {
    await running.get('S3')!.stop();
    const listed = await runMain('cluster', 'list', '--connect', cluster.servers[0]!.address);
    expect(listed.stdout).toMatch(
      /^cluster .+\n {2}server +address +state +disk\n.* up .*\n.* up .*\n {2}S3 .* down +-\n$/,
    );
    const address = await freeAddress();
    await start('S3', { dataDirectory: join(folder, 'S3-new'), listen: address, replacement: true });
    const { code, stdout } = await runMain('cluster', 'replace', 'S3', address);
    expect(code).toBe(exitCodes.done);
    expect(stdout.split('\n')).toEqual([
      expect.stringMatching(new RegExp(`^S3 is at ${address} since block 1, on disk [0-9a-f]{16}; it is ready$`)),
      'old disk: none of its transfers is in a block; later acknowledged transfers, pending transfers and rejections are lost',
      '',
    ]);

    await running.get('S3')!.stop();
    const moved = await freeAddress();
    await start('S3', { dataDirectory: join(folder, 'S3-new'), listen: moved });
    const answer = await runMain('cluster', 'replace', 'S3', moved);
    expect(answer.stdout).toContain('; if the server has moved with its own disk, nothing is lost; a new disk lacks');
  });

  test('is not replaced without a majority, and the wait and the error name the absent server (large)', async () => {
    await running.get('S2')!.stop();
    await running.get('S3')!.stop();
    const address = await freeAddress();
    await start('S3', { dataDirectory: join(folder, 'S3-third'), listen: address, replacement: true });
    const { code, stderr } = await runMain('cluster', 'replace', 'S3', address, '--timeout', '10');
    const cause = `S2 does not answer at ${cluster.servers[1]!.address}`;
    expect(stderr).toContain(`waiting for a majority to accept the new S3; ${cause}\n`);
    expect(stderr).toContain(
      `no majority has accepted the new S3 in time: ${cause}. Follow what \`synod status\` says`,
    );
    expect(code).toBe(exitCodes.unknown);

    await start('S2', { dataDirectory: join(folder, 'S2-new'), replacement: true });
    const again = await runMain('cluster', 'replace', 'S3', address, '--timeout', '2');
    expect(again.stderr).toMatch(/S2 is a replacement that has no vote yet.*synod recover/);
  }, 60_000);
});

/** A mock of the replica S1, which is ready and accepts its own replacement in block 2. It first names `earlierDisks`. */
function startAcceptingServer(address: string, earlierDisks: string[] = []): Promise<GrpcHost> {
  const servers = [{ id: 'S1', address }];
  const description = { cluster: 'words', server: 'S1', servers, services: [], disk: 'a'.repeat(16), waits: false };
  const replace: AdminBackend['replace'] = async () => ({ type: 'block', height: 2, sequence: 0 });
  const node = {
    get description() {
      return { ...description, since: 1, disk: earlierDisks.shift() ?? description.disk };
    },
  };
  const services = [
    nodeService(node as unknown as NodeBackend),
    adminService({ replace } as AdminBackend, { allowFaults: false }),
  ];
  return GrpcHost.listen({ address, services });
}

test('a server of a replicated log has no transfers: nothing that it answered is lost', async () => {
  const address = await freeAddress();
  const host = await startAcceptingServer(address);
  try {
    const { stdout } = await runMain('cluster', 'replace', 'S1', address, '--connect', address);
    expect(stdout.split('\n')).toEqual([
      `S1 is at ${address} since block 2, on disk aaaaaaaaaaaaaaaa; it is ready`,
      'old disk: no acknowledged write is lost, because a majority holds its blocks',
      '',
    ]);
  } finally {
    await host.close(0);
  }
});

test('a replacement whose first attempt may have succeeded has an unknown outcome', async () => {
  const address = await freeAddress();
  const servers = [{ id: 'S1', address }];
  const description = { cluster: 'words', server: 'S1', servers, services: [], disk: 'a'.repeat(16), waits: true };
  const errors = [new SynodError('no_quorum', 'no majority', { definite: false }), new SynodError('refused', 'no')];
  const replace: AdminBackend['replace'] = () => Promise.reject(errors.shift()!);
  const services = [
    nodeService({ description: { ...description, since: 0 } } as unknown as NodeBackend),
    adminService({ replace } as AdminBackend, { allowFaults: false }),
  ];
  const host = await GrpcHost.listen({ address, services });
  try {
    expect((await runMain('cluster', 'replace', 'S1', address, '--connect', address)).code).toBe(exitCodes.unknown);
  } finally {
    await host.close(0);
  }
});

test('a new server that does not answer at first is asked again', async () => {
  const address = await freeAddress();
  const notYet = createServer((socket) => socket.destroy()).listen(Number(address.split(':')[1]), '127.0.0.1');
  await once(notYet, 'listening');
  const replaced = runMain('cluster', 'replace', 'S1', address, '--connect', address);
  await once(notYet, 'connection');
  await once(notYet.close(), 'close');
  const host = await startAcceptingServer(address);
  try {
    expect(await replaced).toMatchObject({ code: exitCodes.done, stderr: '' });
  } finally {
    await host.close(0);
  }
});

test('a new server that has not opened its disk yet is asked again', async () => {
  const address = await freeAddress();
  const earlierDisks: string[] = [];
  const host = await startAcceptingServer(address, earlierDisks);
  earlierDisks.push('', '');
  try {
    const replaced = await runMain('cluster', 'replace', 'S1', address, '--connect', address);
    expect([replaced.code, replaced.stderr, earlierDisks]).toEqual([exitCodes.done, '', []]);
  } finally {
    await host.close(0);
  }
});

test('what is no address is refused before anybody is asked', async () => {
  expect(await runMain('cluster', 'replace', 'S3', 'nowhere')).toEqual({
    code: exitCodes.usage,
    stdout: '',
    stderr: 'synod: "nowhere" is not host:port, for example 127.0.0.1:7001\n',
  });
});

test('if the new server does not run, that is said', async () => {
  const { code, stderr } = await runMain('cluster', 'replace', 'S3', await freeAddress(), '--timeout', '1');
  expect(code).toBe(exitCodes.unreachable);
  expect(stderr).toMatch(/^synod: .*\n$/);
});
