// The states in which a cluster refuses or stalls writes (docs/operating/troubleshooting.md). In each, `synod status` must
// name the cause, and the advised step must make the cluster serve again.
import { readFileSync } from 'node:fs';
import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import { afterEach, expect, jest, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { LevelStorage } from '@synod/storage';
import { openKv } from '@synod/kv';
import { importStore } from '@synod/kv/internal/import';
import { successorOf } from '@synod/register/internal/layouts';
import { HaltError } from '@synod/replica';
import { loadRegisterConfig, registerFingerprint } from '@synod/tokens';
import { placementOf } from '@synod/tokens/internal/layouts';
import { ServerConnection } from '@synod/transport/client';
import { describe } from '../src/cluster/remote-cluster/find-clusters.js';
import { runMain } from '../test/run-main.js';
import { ids, TroubledCluster, type System } from '../test/troubled-cluster.js';

interface State {
  readonly name: string;
  readonly systems: readonly System[];
  readonly enter: () => Promise<unknown>;
  /** Several, if the systems differ. */
  readonly exitCode: number | readonly number[];
  readonly says: RegExp;
  /** What both S1 and S3 log. */
  readonly logs?: RegExp;
  readonly repair: () => Promise<unknown>;
}

const all: readonly System[] = ['ledger', 'registers', 'kv'];
const timeoutMs = 180_000;
const smallQuota = { quotaBytes: 20_000 };
const secondVersion = { version: 2, earlierVersions: [{ version: 1, apply: (word: string) => word }] };

let cluster: TroubledCluster;
/** Ends a fault that lies outside the servers. */
let endFault = (): unknown => undefined;
afterEach(async () => {
  await endFault();
  await cluster.close();
}, timeoutMs);

const states: readonly State[] = [
  {
    name: 'a first start that lacks a member',
    systems: all,
    enter: () => cluster.start(['S1', 'S3']),
    exitCode: 5,
    says: /S1 is waiting for S2, because the first start .*: start S2/,
    logs: /is waiting for S2, because the first start/,
    repair: () => cluster.start(['S2']),
  },
  {
    name: 'a first start with a member that joins',
    systems: ['kv'],
    async enter() {
      await cluster.start(['S1', 'S2']);
      await joinS3();
    },
    exitCode: 5,
    says: /not-ready .* S3 is waiting for the first start .* Restart S3 without that option, on an empty directory/,
    logs: /S3 started empty with --join/,
    repair: startS3Afresh,
  },
  {
    name: 'a first start with a replacement',
    systems: all,
    async enter() {
      await cluster.start(['S1', 'S2']);
      await cluster.start(['S3'], { replacement: true });
    },
    exitCode: 5,
    logs: /S3 started empty with --join or --replacement/,
    says: /not-ready .* S3 is waiting for the first start .* Restart S3 without that option, on an empty directory/,
    repair: startS3Afresh,
  },
  {
    name: 'a disk that is lost during the first start',
    systems: ['ledger', 'kv'],
    async enter() {
      await cluster.start(['S1', 'S3']);
      await cluster.untilLogged('S3', /is waiting for S2/);
      await cluster.wipe('S3');
      expect(await cluster.refusalOf('S3')).toMatch(/never served.*start all its servers on new directories/);
    },
    exitCode: 5,
    says: /S3 .* down .* read its error/,
    async repair() {
      await cluster.wipe(...ids);
      await cluster.start(ids);
    },
  },
  {
    name: 'a restored cluster with a member that joins',
    systems: ['kv'],
    async enter() {
      await startRestoredWithoutS3();
      await joinS3();
    },
    exitCode: 5,
    says: /not-ready .* S3 is waiting .* Restore the same backup for S3 into an empty directory/,
    logs: /Restore the same backup for S3/,
    async repair() {
      await restore('S3');
      await joinS3();
    },
  },
  ...(['empty', 'a replacement'] as const).map((form): State => ({
    name: `a restored cluster with a member that is ${form}`,
    systems: all,
    async enter() {
      await startRestoredWithoutS3();
      if (form === 'empty') expect(await cluster.refusalOf('S3')).toMatch(/restore that backup for S3/);
      else await cluster.start(['S3'], { replacement: true });
    },
    exitCode: 5,
    says: /S1 is waiting for .*estore the same backup for S3/,
    async repair() {
      await restore('S3');
      await cluster.start(['S3']);
    },
  })),
  {
    name: 'a restored cluster with a member from before the restore',
    systems: all,
    async enter() {
      await backUpAndStop();
      await restore('S1');
      await restore('S2');
      await cluster.start(ids);
    },
    exitCode: 5,
    says: /estore the same backup for S3.*another generation/,
    async repair() {
      await restore('S3');
      await cluster.start(['S3']);
    },
  },
  {
    name: 'a replacement that a restored cluster can accept',
    systems: ['registers'],
    async enter() {
      await startRestoredWithoutS3();
      await cluster.start(['S3'], { replacement: true });
    },
    exitCode: 5,
    says: /run `synod cluster replace S3/,
    repair: () => cluster.synod('cluster', 'replace', 'S3', cluster.addressOf('S3')),
  },
  {
    name: 'a lost majority',
    systems: all,
    async enter() {
      await cluster.bootstrap();
      await cluster.wipe('S2', 'S3');
      await cluster.start(['S2', 'S3'], { replacement: true });
    },
    exitCode: 5,
    says: /S3 .* not-ready .*`synod recover`/,
    async repair() {
      await cluster.stop(...ids);
      await cluster.synod(
        'recover',
        cluster.path('S1'),
        '--config',
        cluster.file,
        '--out',
        cluster.path('new'),
        '--yes',
      );
      for (const id of ids) await cluster.start([id], { dataDirectory: cluster.path(`new/${id}`) });
    },
  },
  {
    name: 'a sealed layout',
    systems: ['registers'],
    enter: sealWithoutS3,
    exitCode: 1,
    says: /layout 1 is not open yet.* no answer from S3 .*: start it/,
    repair: () => cluster.start(['S3']),
  },
  {
    name: 'no majority',
    systems: all,
    async enter() {
      await cluster.bootstrap();
      await cluster.stop('S2', 'S3');
    },
    exitCode: 5,
    says: /S1 .* no majority.*\n.* S2 .* it does not respond: start it/,
    repair: () => cluster.start(['S2', 'S3']),
  },
  {
    name: 'a hung disk',
    systems: [...all, 'replica'],
    async enter() {
      await cluster.bootstrap();
      hangDisks();
      await cluster.write().catch(() => {});
    },
    exitCode: [1, 5],
    says: /not-ready .* is stalled: its disk has not finished a write/,
    repair: async () => endFault(),
  },
  {
    name: 'a frozen server',
    systems: ['ledger'],
    async enter() {
      await cluster.bootstrap();
      await cluster.stop('S3');
      await listenSilently(cluster.addressOf('S3'));
      const alone = await runMain('status', '--connect', cluster.addressOf('S3'), '--timeout', '1');
      expect(alone.stderr).toContain('accepts connections, but gives no answer');
    },
    exitCode: 1,
    says: /^(?![^]*start it)[^]*S3 .* down .* accepts connections, but gives no answer.* frozen/,
    async repair() {
      await endFault();
      await cluster.start(['S3']);
    },
  },
  {
    name: 'a server that listens on another address',
    systems: all,
    async enter() {
      await cluster.bootstrap();
      const [listen] = await freeAddresses(1);
      await cluster.start(['S3'], { listen });
    },
    exitCode: 1,
    says: /S3 .* down .* it runs, .* the address on which it listens/,
    repair: () => cluster.start(['S3']),
  },
  {
    name: 'a replacement that a restored cluster cannot accept',
    systems: ['ledger', 'kv'],
    async enter() {
      await startRestoredWithoutS3();
      await cluster.start(['S3'], { replacement: true });
      await cluster.untilStatus(5, /S1 is waiting for the first start[^]*S2 is waiting for the first start/);
      const { stderr } = await runMain('cluster', 'replace', 'S3', cluster.addressOf('S3'), '--timeout', '3');
      expect(stderr).toMatch(/^(?![^]*cannot reach)[^]*estore the same backup for S3/);
    },
    exitCode: 5,
    says: /estore the same backup for S3/,
    async repair() {
      await restore('S3');
      await cluster.start(['S3']);
    },
  },
  {
    name: 'a replacement that is not accepted',
    systems: all,
    async enter() {
      await cluster.bootstrap();
      await cluster.wipe('S3');
      await cluster.start(['S3'], { replacement: true });
    },
    exitCode: 1,
    says: /S3 is waiting to be accepted as a replacement: run `synod cluster replace S3 127/,
    repair: () => cluster.synod('cluster', 'replace', 'S3', cluster.addressOf('S3')),
  },
  {
    name: 'a lost disk that lacks a peer to copy from',
    systems: ['registers'],
    async enter() {
      await cluster.bootstrap();
      await cluster.stop('S2');
      await startS3Afresh();
    },
    exitCode: 5,
    says: /S3 is waiting for S2, because a new disk .*: start S2/,
    repair: () => cluster.start(['S2']),
  },
  {
    name: 'a server of a foreign cluster',
    systems: all,
    enter: () => startWithOtherS3({ cluster: 'other' }),
    exitCode: 5,
    says: /S3 of cluster other runs at its address/,
    repair: startS3Afresh,
  },
  {
    name: 'a server with another configuration',
    systems: ['ledger', 'registers'],
    enter: () => startWithOtherS3({ servers: cluster.servers.filter(({ id }) => id !== 'S2'), ...withoutS2() }),
    exitCode: 5,
    says: /start S3 with the same configuration.*S3: .*(configuration|layout)/,
    repair: startS3Afresh,
  },
  {
    name: 'a server with another list of servers',
    systems: ['kv'],
    async enter() {
      await cluster.start(['S1', 'S2']);
      await cluster.start(['S3'], { servers: cluster.servers.filter(({ id }) => id !== 'S2') });
    },
    exitCode: 5,
    says: /S3 was started with the servers S1 S3, not S1 S2 S3; correct the wrong list/,
    repair: startS3Afresh,
  },
  {
    name: 'a server that alone has certificates',
    systems: ['kv'],
    async enter() {
      await cluster.synod('init', cluster.path('tls'), '--server', `S3=${cluster.addressOf('S3')}`);
      const read = (name: string): string => readFileSync(cluster.path(`tls/certs/${name}`), 'utf8');
      await cluster.start(['S1', 'S2']);
      await cluster.start(['S3'], { tls: { ca: read('ca.pem'), cert: read('S3.pem'), key: read('S3.key') } });
    },
    exitCode: 5,
    says: /S3 .* down .*TLS/,
    repair: () => cluster.start(['S3']),
  },
  {
    name: 'a full store whose quota is raised',
    systems: ['kv'],
    enter: fillStore,
    exitCode: 1,
    says: / ready .* the store is full .* raise the quota on all servers/,
    repair: () => cluster.start(ids, { quotaBytes: 22_000 }),
  },
  {
    name: 'a full store whose keys are deleted',
    systems: ['kv'],
    enter: fillStore,
    exitCode: 1,
    says: /the store is full .* delete keys and compact/,
    async repair() {
      const kv = await openKv({ endpoints: [cluster.clientPort] });
      for (let i = 0; i < 10; i++) await kv.delete(`filler/${i}`);
      await kv.compact(await kv.revision());
      await kv.close();
    },
  },
  {
    name: 'an unfinished import',
    systems: ['kv'],
    async enter() {
      await cluster.start(ids);
      await cluster.untilStatus(0, /healthy/);
      await expect(runImport(throwing(new Error('interrupted')))).rejects.toThrow('interrupted');
    },
    exitCode: 1,
    says: /an import is unfinished.* run it again/,
    repair: () => runImport(() => {}),
  },
  {
    name: 'divergence',
    systems: ['replica'],
    enter: () => failApplyOnS3(new Error('only here')),
    exitCode: 1,
    says: /S3 has diverged.* Remove it from the cluster/,
    async repair() {
      await cluster.synod('cluster', 'remove', 'S3', '--connect', cluster.addressOf('S1'));
      await cluster.wipe('S3');
      await joinS3();
      await cluster.untilStatus(0, /S3 .* ready/);
    },
  },
  {
    name: 'a halt',
    systems: ['replica'],
    async enter() {
      await failApplyOnS3(new HaltError('the disk is full'));
      await cluster.untilLogged('S3', /the disk is full/);
    },
    exitCode: 1,
    says: /S3 .* down .* server\.log/,
    repair: () => cluster.start(['S3']),
  },
  {
    name: 'a pending switch of versions',
    systems: ['replica'],
    async enter() {
      await cluster.bootstrap({ version: 1 });
      await cluster.start(['S1', 'S2'], secondVersion);
    },
    exitCode: 0,
    says: /S1 waits for version 2 .* it is missing on S3/,
    repair: () => cluster.start(['S3'], secondVersion),
  },
];

test.each(states.flatMap((state) => state.systems.map((system) => ({ ...state, system }))))(
  '$system: the status names $name, and the advised step repairs it',
  async ({ system, enter, exitCode, says, logs, repair }) => {
    cluster = await TroubledCluster.make(system);
    await enter();
    await cluster.untilStatus(exitCode, says);
    if (system === 'kv') await cluster.untilStatus(exitCode, says, ['--connect', cluster.clientPort]);
    if (logs) await Promise.all(['S1', 'S3'].map((id) => cluster.untilLogged(id, logs)));
    await repair();
    await cluster.untilHealthy();
  },
  timeoutMs,
);

test(
  'a client port is named as such where a peer address is needed',
  async () => {
    cluster = await TroubledCluster.make('kv');
    await cluster.start(['S1'], { servers: cluster.servers.slice(0, 1) });
    expect((await runMain('cluster', 'list', '--connect', cluster.clientPort)).stderr).toContain('is a client port');
    await joinS3(cluster.clientPort);
    await cluster.untilStatus(5, /S3 is waiting to join.* is a client port/, ['--connect', cluster.addressOf('S3')]);
    await joinS3();
    await cluster.untilStatus(0, /S3 .* ready/);
  },
  timeoutMs,
);

test(
  'a single-node store warns once it is full, and not after one write that is too large',
  async () => {
    cluster = await TroubledCluster.make('kv');
    const dataDirectory = cluster.path('single');
    const kv = await openKv({ dataDirectory, shared: true, client: cluster.clientPort, ...smallQuota });
    try {
      await expect(kv.put('large', 'x'.repeat(30_000))).rejects.toMatchObject({ code: 'resource_exhausted' });
      await cluster.untilStatus(0, /healthy/, ['--data', dataDirectory]);
      await fillThroughClientPort();
      await cluster.untilStatus(1, /the store is full/, ['--data', dataDirectory]);
      await cluster.untilStatus(1, /the store is full/, ['--connect', cluster.clientPort]);
      expect((await fetch(`http://${cluster.clientPort}/readyz`)).status).toBe(200);
    } finally {
      await kv.close();
    }
  },
  timeoutMs,
);

test(
  'a shared store with a hung disk fails its probes, and one that cannot write has its last error quoted',
  async () => {
    cluster = await TroubledCluster.make('kv');
    const dataDirectory = cluster.path('single');
    const [admin] = await freeAddresses(1);
    const logger = { debug() {}, info() {}, warn() {}, error() {} };
    const kv = await openKv({ dataDirectory, shared: true, client: cluster.clientPort, admin, logger });
    const probes = [`${admin}/readyz`, `${cluster.clientPort}/readyz`, `${cluster.clientPort}/health`];
    const untilProbes = (status: number) =>
      Promise.all(probes.map((probe) => until(async () => (await fetch(`http://${probe}`)).status === status)));
    try {
      await kv.put('key', 'before');
      hangDisks();
      // The hang may outlast the server's own time limit, and the caller then learns only that the outcome is unknown.
      const write = kv.put('key', 'during', { timeoutMs }).catch((error: unknown) => {
        expect(error).toMatchObject({ definite: false });
      });
      await untilProbes(503);
      await cluster.untilStatus(1, /not-ready .* its disk has not finished a write/, ['--data', dataDirectory]);
      expect(await (await fetch(`http://${admin}/metrics`)).text()).toMatch(/^synod_ready\S* 0$/m);
      endFault();
      await write;
      await untilProbes(200);
      await until(async () => (await kv.get('key'))?.value === 'during', 'the held write has taken effect');

      jest
        .spyOn(LevelStorage.prototype, 'write')
        .mockImplementation((_, done) => void setImmediate(done, new Error('ENOSPC')));
      kv.put('key', 'full').catch(() => {});
      await cluster.untilStatus(5, /server\.log says ".*ENOSPC/, ['--data', dataDirectory]);
      jest.restoreAllMocks();
      await cluster.untilStatus(0, /healthy/, ['--data', dataDirectory]);
    } finally {
      endFault();
      await kv.close();
    }
    await cluster.untilStatus(5, /start a program/, ['--data', dataDirectory]);
  },
  timeoutMs,
);

/** Holds back the writes of all stores in this process. */
function hangDisks(): void {
  const held: (() => void)[] = [];
  jest.spyOn(LevelStorage.prototype, 'write').mockImplementation(function (this: LevelStorage, ...given) {
    held.push(() => this.write(...given));
  });
  endFault = () => {
    jest.restoreAllMocks();
    for (const write of held.splice(0)) write();
  };
}

/** Accepts connections and never answers, as the system does for a frozen process. */
async function listenSilently(address: string): Promise<void> {
  const sockets: Socket[] = [];
  const server = createServer((socket) => sockets.push(socket.on('error', () => {})));
  await once(server.listen(Number(address.split(':')[1]), '127.0.0.1'), 'listening');
  endFault = () => {
    for (const socket of sockets) socket.destroy();
    return new Promise((closed) => server.close(closed));
  };
}

function joinS3(through = cluster.addressOf('S1')): Promise<void> {
  return cluster.start(['S3'], { servers: undefined, address: cluster.addressOf('S3'), join: [through] });
}

async function startS3Afresh(): Promise<void> {
  await cluster.wipe('S3');
  await cluster.start(['S3']);
}

function withoutS2(): object {
  return { registers: [{ key: 'key', writer: 'S1', readers: ['S3'] }] };
}

async function startWithOtherS3(changes: object): Promise<void> {
  await cluster.configure(changes);
  await cluster.start(['S3']);
  await cluster.configure();
  await cluster.start(['S1', 'S2']);
}

async function restore(id: string): Promise<void> {
  await cluster.wipe(id);
  await cluster.synod(
    'restore',
    cluster.path('backup'),
    '--config',
    cluster.file,
    '--id',
    id,
    '--data',
    cluster.path(id),
  );
}

async function backUpAndStop(): Promise<void> {
  await cluster.bootstrap();
  await cluster.synod('backup', '--connect', cluster.addressOf('S1'), '--out', cluster.path('backup'));
  await cluster.stop(...ids);
}

async function startRestoredWithoutS3(): Promise<void> {
  await backUpAndStop();
  await cluster.wipe(...ids);
  await restore('S1');
  await restore('S2');
  await cluster.start(['S1', 'S2']);
}

/** Leaves what `synod cluster apply` leaves if it dies together with S3, just after it has told S1 of the layout. */
async function sealWithoutS3(): Promise<void> {
  await cluster.bootstrap();
  await cluster.configure(withoutS2());
  const config = await loadRegisterConfig(cluster.file);
  await cluster.configure();
  const placement = placementOf(config);
  const nodes = [];
  for (const node of placement.nodes) {
    const { disk } = await describe(node.address, timeoutMs);
    nodes.push({ ...node, disk });
  }
  await cluster.stop('S3');
  const connection = new ServerConnection(cluster.addressOf('S1'));
  try {
    const { layout, maxRange } = await connection.registers.changeLayout({});
    const learn = successorOf(layout, { ...placement, nodes }, registerFingerprint(config, maxRange));
    await connection.registers.changeLayout({ learn });
  } finally {
    connection.close();
  }
}

async function fillStore(): Promise<void> {
  await cluster.bootstrap(smallQuota);
  await fillThroughClientPort();
}

async function fillThroughClientPort(): Promise<void> {
  const kv = await openKv({ endpoints: [cluster.clientPort] });
  const fill = async (): Promise<void> => {
    for (let i = 0; i < 100; i++) await kv.put(`filler/${i}`, 'x'.repeat(500));
  };
  await expect(fill().finally(() => kv.close())).rejects.toMatchObject({ code: 'resource_exhausted' });
}

async function runImport(onProgress: () => void): Promise<void> {
  const source = await openKv({ dataDirectory: cluster.path('source'), client: '127.0.0.1:0' });
  try {
    await source.put('greeting', 'hello');
    await importStore({ endpoints: [source.clientAddress!] }, { endpoints: [cluster.clientPort] }, onProgress);
  } finally {
    await source.close();
  }
}

async function failApplyOnS3(error: Error): Promise<void> {
  await cluster.start(['S1', 'S2']);
  await cluster.start(['S3'], { apply: throwing(error) });
  await cluster.untilHealthy();
}

function throwing(error: Error): () => never {
  return () => {
    throw error;
  };
}
