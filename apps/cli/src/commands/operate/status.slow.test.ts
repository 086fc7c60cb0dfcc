import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { ownBuild } from '@synod/kernel/internal/build-info';
import { connect as connectClient } from '@synod/client';
import { defaultCluster, freeAddresses } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { startPaxosServer } from '@synod/paxos-server';
import { startReplica } from '@synod/replica';
import { temporaryDirectory } from '../../../../../packages/kernel/test/temporary-directory.js';
import { RegisterServers } from '../../../test/register-servers.js';
import { runMain } from '../../../test/run-main.js';
import type { ClusterStatus } from './status-answer.js';

const hasPromtool = spawnSync('promtool', ['--version']).status === 0;
const timeoutMs = 60_000;

let folder: string;
let cleanUp: (() => unknown)[];
beforeEach(() => {
  folder = temporaryDirectory();
  cleanUp = [];
});
afterEach(() => Promise.all(cleanUp.map(async (step) => step())));

/** Runs `synod status --json` until it exits with this code, and with servers in these states. */
function untilStatus(code: number, states: string, ...flags: string[]): Promise<ClusterStatus> {
  return until(async () => {
    const ran = await runMain('status', '--json', ...flags);
    const status = JSON.parse(ran.stdout) as ClusterStatus;
    return ran.code === code && status.servers?.map(({ state }) => state).join(' ') === states && status;
  }, `the exit code is ${code} and the servers are ${states}`);
}

/** Returns the lines of `/metrics` without the label `server`. Where promtool is installed, it checks them. */
async function scrape(admin: string): Promise<string[]> {
  const input = await (await fetch(`http://${admin}/metrics`)).text();
  if (hasPromtool) {
    expect(spawnSync('promtool', ['check', 'metrics'], { input, encoding: 'utf8' })).toMatchObject({
      status: 0,
      stderr: '',
    });
  }
  return input.replaceAll(/\{server="\w+"\}|,server="\w+"/g, '').split('\n');
}

test(
  'a ledger is healthy, degraded while a server hangs, and at last without a majority',
  async () => {
    const [admin, ...addresses] = await freeAddresses(4);
    const cluster = defaultCluster(3, { addresses });
    const servers = await Promise.all(
      cluster.servers.map(({ id }) =>
        startPaxosServer({ cluster, id, dataDirectory: join(folder, id), admin: id === 'S1' ? admin : undefined }),
      ),
    );
    cleanUp.push(...servers.map((server) => () => server.stop()));
    const connect = ['--connect', servers[0]!.address];
    expect((await untilStatus(0, 'ready ready ready', ...connect)).health).toBe('healthy');
    const client = connectClient({ servers: addresses });
    cleanUp.push(() => client.close());
    await client.ledger.transfer({ from: 'S1', to: 'S2', amount: 1n }, { durability: 'committed', timeoutMs });
    expect(await scrape(admin!)).toEqual(
      expect.arrayContaining([
        'synod_height 1',
        'synod_lag_blocks 0',
        expect.stringMatching(/^synod_rounds_total [1-9]/),
      ]),
    );

    await servers[2]!.stop();
    const sockets: Socket[] = [];
    const hung = createServer((socket) => sockets.push(socket.on('error', () => {})));
    cleanUp.push(() => [hung.close(), sockets.map((socket) => socket.destroy())]);
    await once(hung.listen(Number(servers[2]!.address.split(':')[1]), '127.0.0.1'), 'listening');
    expect((await untilStatus(1, 'ready ready down', ...connect, '--timeout', '1')).health).toBe('degraded');
    hung.close();

    await servers[1]!.stop();
    await untilStatus(5, 'not-ready down down', ...connect);
    const { stdout } = await runMain('status', ...connect);
    const lastColumns = / +(synod +runtime|\S+ +node \S+|unknown +unknown)$/gm;
    expect(stdout.match(lastColumns)!.map((text) => text.trim().split(/  +/))).toEqual([
      ['synod', 'runtime'],
      [ownBuild().version, `node ${process.versions.node}`],
      ['unknown', 'unknown'],
      ['unknown', 'unknown'],
    ]);
    const lines = stdout.replace(lastColumns, '').split('\n');
    expect(lines.map((line) => line.replace(/127\S+ +|address +/, '').replace(/; S2.*/, ''))).toEqual([
      `cluster ${cluster.id}: no majority`,
      '  server  state      height  lag  peers  problem',
      '  S1      not-ready       1    0  0/2    no majority',
      '  S2      down            -    -  -      its port refuses connections, so it does not respond: start it, and if it exits, read its error or server.log',
      '  S3      down            -    -  -      its port refuses connections, so it does not respond: start it, and if it exits, read its error or server.log',
      '',
    ]);
  },
  timeoutMs,
);

test(
  'a register server is not ready while one of its replica sets has no majority',
  async () => {
    const servers = await RegisterServers.start({ tokens: ['101'] });
    cleanUp.push(() => servers.close());
    const config = ['--config', join(servers.folder, 'cluster.yaml')];
    await untilStatus(0, 'ready ready ready', ...config);
    await servers.stop('S3'); // shares `pair` with S2 alone
    expect((await untilStatus(1, 'ready not-ready down', ...config)).servers[1]).toMatchObject({
      problem: 'no majority',
      build: ownBuild(),
    });
  },
  timeoutMs,
);

test(
  'replicas report their leader, members and submits, and serve every metric that an alert uses but that of layouts',
  async () => {
    const [admin, ...addresses] = await freeAddresses(4);
    const servers = addresses.map((address, i) => ({ id: `S${i + 1}`, address }));
    const replicas = await Promise.all(
      servers.map(({ id }) => {
        const own = { id, dataDirectory: join(folder, id), admin: id === 'S1' ? admin : undefined };
        return startReplica({ cluster: 'words', servers, ...own, apply: (word: string) => word });
      }),
    );
    cleanUp.push(...replicas.map((replica) => () => replica.stop()));
    const connect = ['--connect', addresses[0]!];
    await replicas[0]!.submit('hello', { timeoutMs });
    const status = await untilStatus(0, 'ready ready ready', ...connect);
    expect(status.servers.map(({ build }) => build)).toEqual(servers.map(() => ownBuild()));
    const lines = await scrape(admin!);
    // The process belongs to the program that embeds the replica.
    expect(lines.filter((line) => line.startsWith('process_'))).toEqual([]);
    expect(lines).toEqual(
      expect.arrayContaining([
        `synod_build_info{version="${ownBuild().version}",runtime="node",runtime_version="${process.versions.node}"} 1`,
        expect.stringMatching(/^synod_data_directory_bytes [1-9]/),
        'synod_members{role="voter"} 3',
        'synod_requests_total{status="applied"} 1',
        'synod_request_duration_seconds_count 1',
      ]),
    );
    const alerts = await readFile(new URL('../../../../../deploy/prometheus/alerts.yaml', import.meta.url), 'utf8');
    const served = lines.map((line) => /^\w+/.exec(line)?.[0]);
    const ofOtherSystems = ['synod_layout_changing', 'synod_kv_used_bytes', 'synod_kv_quota_bytes'];
    const ofTls = ['synod_certificate_expiry_timestamp_seconds', 'synod_certificate_start_timestamp_seconds'];
    const unserved = new Set(alerts.match(/synod_(?!job)\w+/g)!.filter((name) => !served.includes(name)));
    expect([...unserved]).toEqual([...ofOtherSystems, ...ofTls]);

    await Promise.all(replicas.slice(1).map((replica) => replica.stop()));
    await untilStatus(5, 'not-ready down down', ...connect);
    expect((await fetch(`http://${admin}/readyz`)).status).toBe(503);
  },
  timeoutMs,
);

test('it exits with 5 if no server responds, and with 2 if none is named', async () => {
  const [address] = await freeAddresses(1);
  const stderr = `synod: no server is responding at ${address}\n`;
  expect(await runMain('status', '--connect', address!)).toEqual({ code: 5, stdout: '', stderr });
  expect((await runMain('status')).code).toBe(2);
});

test(
  'a deploy that forgets a learner shows the versions and the wait, stays healthy, and logs no error',
  async () => {
    const [admin, learnerAddress, ...addresses] = await freeAddresses(5);
    const servers = addresses.map((address, i) => ({ id: `S${i + 1}`, address }));
    const errors: string[] = [];
    const logger = { debug() {}, info() {}, warn() {}, error: (message: string) => void errors.push(message) };
    const apply = (): void => {};
    const start = async (id: string, options: object) => {
      const common = { cluster: 'queue', id, dataDirectory: join(folder, id), apply, logger, version: 1 };
      const replica = await startReplica({ ...common, admin: id === 'S1' ? admin : undefined, ...options });
      cleanUp.push(() => replica.stop());
      await replica.sync();
      return replica;
    };
    const second = { version: 2, earlierVersions: [{ version: 1, apply }] };
    const joining = { address: learnerAddress, join: addresses, learner: true };
    const voters = await Promise.all(servers.map(({ id }) => start(id, { servers })));
    await voters[0]!.submit('push');
    const learner = await start('reports', joining);
    for (const [i, { id }] of servers.entries()) {
      await voters[i]!.stop();
      voters[i] = await start(id, { servers, ...second });
    }

    const flags = ['--connect', addresses[0]!];
    await untilStatus(0, 'ready ready ready ready', ...flags);
    const { stdout } = await runMain('status', ...flags);
    expect(stdout).toMatch(/ version +active +problem +synod +runtime\n/);
    expect(stdout).toMatch(/ S1 .* 2 +1 +S1 waits for version 2 .*: it is missing on reports  \d/);
    expect(stdout).toMatch(/ reports .* 1 +1 +- +\d/);
    expect(await scrape(admin!)).toContain('synod_version_awaited{own="2",active="1"} 1');
    expect((await fetch(`http://${admin}/readyz`)).status).toBe(200);

    await learner.stop();
    await start('reports', { ...joining, ...second });
    await voters[0]!.submit('push');
    expect(await scrape(admin!)).toContain('synod_version_awaited{own="2",active="2"} 0');
    expect(errors).toEqual([]);
  },
  timeoutMs,
);
