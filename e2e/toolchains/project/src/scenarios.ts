// What must work in every toolchain. Between them, the scenarios reach the modules that Synod loads only on demand.
import assert from 'node:assert/strict';
import { mkdtempSync } from 'node:fs';
import { connect as connectHttp2 } from 'node:http2';
import { buffer } from 'node:stream/consumers';
import { connect, SynodError as ClientError } from 'synod/client';
import { openKv, runOnce, scheduleJob, SynodError, type Kv } from 'synod/kv';
import { startTestKv } from 'synod/kv/testing';
import { startReplica, structuredCodec, SynodError as ReplicaError } from 'synod/replica';
import { simulateStateMachine, startTestCluster } from 'synod/replica/testing';

// The suite replaces these ports with free ones.
const client = '127.0.0.1:7001';
const admin = '127.0.0.1:7002';
const servers = [
  { id: 'S1', address: '127.0.0.1:7003' },
  { id: 'S2', address: '127.0.0.1:7004' },
  { id: 'S3', address: '127.0.0.1:7005' },
];

export const scenarios = {
  async 'SynodError is one class'() {
    assert.equal(ReplicaError, SynodError);
    assert.equal(ClientError, SynodError);
    await assert.rejects(openKv({ memory: true, timeoutMs: -1 }), SynodError);
    // @ts-expect-error The types are not `any`.
    await assert.rejects(startReplica({ after: 'x' }), SynodError);
  },

  async 'a store works in memory'() {
    const kv = await openKv({ memory: true });
    await useStore(kv);
    await kv.close();
  },

  async 'a data directory is locked and keeps its keys'() {
    const dataDirectory = mkdtempSync('data-');
    const kv = await openKv({ dataDirectory });
    await useStore(kv);
    await assert.rejects(openKv({ dataDirectory }), /is locked/);
    await kv.close();
    const reopened = await openKv({ dataDirectory });
    assert.equal((await reopened.get('text'))?.value, 'hello');
    await reopened.close();
  },

  async 'a shared store runs a job once and outlasts its owner'() {
    const options = { dataDirectory: mkdtempSync('data-'), shared: true } as const;
    const owner = await openKv(options);
    const other = await openKv(options);
    assert.equal((await runOnce(owner, 'job', () => 1)).ran, true);
    await owner.close();
    assert.equal((await runOnce(other, 'job', () => 2)).ran, false);
    await other.close();
  },

  async 'a schedule ticks in a time zone'() {
    const kv = await openKv({ dataDirectory: mkdtempSync('data-'), shared: true });
    const tick = await new Promise<string>((resolve) => {
      scheduleJob(kv, 'job', '* * * * * *', ({ id }) => resolve(id), { timeZone: 'Europe/Berlin', keep: 60 });
    });
    assert.match(tick, /:\d\d\.000Z$/);
    await kv.close({ graceMs: 60_000 });
  },

  async 'a server answers a remote client, HTTP and reflection'() {
    const server = await openKv({ dataDirectory: mkdtempSync('data-'), client, admin });
    const remote = await openKv({ endpoints: client });
    await useStore(remote);
    await remote.close();
    const metrics = await page(`http://${admin}/metrics`);
    const runtime = ['Bun', 'Deno'].find((name) => name in globalThis) ?? 'Node';
    assert.match(metrics, new RegExp(`synod_build_info.version="\\d[^"]+",runtime="${runtime.toLowerCase()}"`));
    assert.match(await page(`http://${client}/version`), /etcdserver/);
    assert.match(await listServices(client), /etcdserverpb\.KV/);
    await server.close();
  },

  async 'three replicas agree and answer a client'() {
    const common = { cluster: 'counter', servers, codec: structuredCodec };
    const replicas = await Promise.all(
      servers.map(({ id }) => startReplica({ ...common, ...counter(), id, dataDirectory: mkdtempSync('data-') })),
    );
    for (const [index, replica] of replicas.entries()) assert.equal(await replica.submit(1), index + 1);
    const connection = connect(servers[0].address);
    assert.equal((await connection.describe(servers[0].address)).server, 'S1');
    connection.close();
    await Promise.all(replicas.map((replica) => replica.stop()));
  },

  async 'a client of the test store loses its lock when it is cut off'() {
    const store = await startTestKv();
    const kv = store.client();
    const job = kv.lock('job', async ({ signal }) => {
      kv.faults.cut();
      await new Promise((lost) => signal.addEventListener('abort', lost));
    });
    await assert.rejects(store.advanceUntil(job), (error) => error instanceof SynodError && error.code === 'lock_lost');
    await store.stop();
  },

  async 'a state machine runs on the test cluster and in the simulator'() {
    const cluster = await startTestCluster({ machine: counter });
    assert.equal(await cluster.replica('S2').submit(5), 5);
    await cluster.stop();
    await simulateStateMachine({ machine: counter, command: () => 1, seeds: 1 });
  },
};

async function useStore(kv: Kv): Promise<void> {
  const fromRevision = await kv.lock('job', () => kv.put('text', 'hello'), { ttl: 600 });
  const watch = kv.watch('text', { fromRevision });
  assert.equal((await watch.next()).value.type, 'put');
  await watch.return?.();
  // Node makes the last two, so under Jest they come from another realm.
  for (const bytes of [Uint8Array.of(97), Buffer.from('b'), new TextEncoder().encode('c')]) {
    await kv.put(bytes, bytes);
    const entry = await kv.get(bytes);
    assert.ok(entry?.bytes instanceof Uint8Array);
    assert.deepEqual([...entry.bytes], [...bytes]);
  }
  await assert.rejects(kv.put('key', 'value', { lease: 12345n }), SynodError);
}

function counter(): { apply: (amount: number) => number } {
  let total = 0;
  return {
    apply(amount) {
      total += amount;
      return total;
    },
  };
}

async function page(url: string): Promise<string> {
  const response = await fetch(url);
  return response.text();
}

/** Asks gRPC's reflection for the services, and returns the undecoded answer. */
async function listServices(address: string): Promise<string> {
  const session = connectHttp2(`http://${address}`);
  const call = session.request({
    ':method': 'POST',
    ':path': '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo',
    'content-type': 'application/grpc',
  });
  // One frame of three bytes, which say `list_services: "*"`.
  call.end(Buffer.from('00000000033a012a', 'hex'));
  const answer = await buffer(call);
  session.close();
  return answer.toString();
}
