// A quiet watch outlasts a compaction only if the server has reported a later revision to it. A script plays etcd's reports.
import { status } from '@grpc/grpc-js';
import { afterEach, expect, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import { TestClock } from '@synod/kernel/testing';
import { cleanup } from '@synod/rpc/testing';
import { headerAt, pb } from '../../protocol/protocol.js';
import { Channel } from './channel.js';
import { KvClient } from '../kv-client.js';
import { RemoteBackend } from './remote-backend.js';
import { errorOf, type StreamListener, type Transport } from './transport.js';

const opened = cleanup(afterEach);
const wire = pb.WatchService.watch;
const distanceMs = 200;

/** One etcd, whose responses take `distanceMs` to arrive. */
class Etcd {
  revision = 1;
  compacted = 0;
  /** While set, events wait here, and reports overtake them, as in etcd 3.4 on a congested stream. */
  queue: (() => void)[] | undefined;
  readonly #clock: TestClock;
  readonly #history: { key: Buffer; modRevision: bigint }[] = [];
  #client: StreamListener | undefined;
  #watchers: pb.WatchCreateRequest[] = [];

  constructor(clock: TestClock) {
    this.#clock = clock;
  }

  readonly transport: Transport = {
    unary: async (_, request) => this.#range(request as pb.RangeRequest),
    open: async (path, client) => {
      if (path === wire.path) this.#client = client;
      const refuse = () => client.ended(errorOf({ code: status.UNIMPLEMENTED, details: path }, false));
      const take = (message: Buffer) => (path === wire.path ? this.#take(wire.requestDeserialize(message)) : refuse());
      return { write: (message) => this.#clock.soon(() => take(message)), end() {}, cancel() {} };
    },
    clientUrls: async () => [],
    close() {},
  };

  put(key: string): void {
    const kv = { key: Buffer.from(key), modRevision: BigInt(++this.revision) };
    this.#history.push(kv);
    for (const watcher of this.#watchers) {
      if (this.queue) this.queue.push(() => this.#sendEvent(watcher, kv));
      else this.#sendEvent(watcher, kv);
    }
  }

  /** What etcd sends every ten minutes. */
  reportUnasked(): void {
    for (const { watchId } of this.#watchers) this.#send({ watchId });
  }

  breakConnection(): void {
    this.#client!.ended(new SynodError('unavailable', 'reset'));
    this.#watchers = [];
    this.queue = undefined;
  }

  #range({ key, revision }: pb.RangeRequest): pb.RangeResponse {
    const kvs = this.#history.filter((kv) => kv.key.equals(key) && kv.modRevision === revision);
    return pb.RangeResponse.create({ header: headerAt(this.revision), kvs });
  }

  #take({ requestUnion }: pb.WatchRequest): void {
    if (requestUnion?.$case === 'createRequest') return this.#create(requestUnion.value);
    if (requestUnion?.$case === 'cancelRequest') {
      this.#watchers = this.#watchers.filter(({ watchId }) => watchId !== requestUnion.value.watchId);
      return this.#send({ watchId: requestUnion.value.watchId, canceled: true });
    }
    // From 3.5 on, one watcher that starts after the current revision silences the whole stream.
    if (this.#watchers.every(({ startRevision }) => startRevision <= this.revision)) this.#send({ watchId: -1n });
  }

  #create(watcher: pb.WatchCreateRequest): void {
    const { watchId, startRevision } = watcher;
    this.#send({ watchId, created: true });
    if (startRevision < this.compacted) {
      return this.#send({ watchId, canceled: true, compactRevision: BigInt(this.compacted) });
    }
    this.#watchers.push(watcher);
    for (const kv of this.#history) this.#sendEvent(watcher, kv);
  }

  #sendEvent({ watchId, key, startRevision }: pb.WatchCreateRequest, kv: { key: Buffer; modRevision: bigint }): void {
    if (!kv.key.equals(key) || kv.modRevision < startRevision) return;
    this.#send({ watchId, header: headerAt(Number(kv.modRevision)), events: [{ kv }] });
  }

  #send(fields: object): void {
    const client = this.#client!;
    const message = wire.responseSerialize(pb.WatchResponse.create({ header: headerAt(this.revision), ...fields }));
    this.#clock.at(this.#clock.now() + distanceMs, () => client.received(message));
  }
}

async function setUp() {
  const clock = new TestClock();
  const etcd = new Etcd(clock);
  const backend = new RemoteBackend({ endpoints: 'etcd.invalid:1' }, clock, () => new Channel(etcd.transport, clock));
  const kv = new KvClient(backend, undefined, clock);
  opened({ close: () => clock.advanceUntil(kv.close()) });
  const quiet = kv.watch('quiet').next();
  const outcome = quiet.then(
    ({ value }) => `event ${(value as { revision: number } | undefined)?.revision}`,
    ({ code }: SynodError) => code,
  );
  await clock.advance(1_000);

  /** Collects the revisions of a further watch. */
  const follow = (key: string, fromRevision?: number): number[] => {
    const revisions: number[] = [];
    const read = async () => {
      for await (const { revision } of kv.watch(key, { fromRevision })) revisions.push(revision);
    };
    read().catch(() => {});
    return revisions;
  };
  const writeFor = async (ms: number, key: string, afterEachWrite = (): void => {}) => {
    for (let passed = 0; passed < ms; passed += 100) {
      etcd.put(key);
      afterEachWrite();
      await clock.advance(100);
    }
  };
  /** Resolves to how the quiet watch goes on. */
  const reconnectAndWrite = () => {
    etcd.breakConnection();
    etcd.put('quiet');
    return clock.advanceUntil(outcome);
  };
  return { clock, etcd, follow, writeFor, reconnectAndWrite };
}

test('a quiet watch beside a busy one outlasts a compaction', async () => {
  const { etcd, follow, writeFor, reconnectAndWrite } = await setUp();
  follow('busy');
  await writeFor(1_000, 'busy');
  etcd.compacted = etcd.revision;
  await writeFor(8_000, 'busy');
  expect(await reconnectAndWrite()).toBe(`event ${etcd.revision}`);
});

test('a report that has overtaken an event of a quiet watch does not make it skip that event', async () => {
  const { etcd, follow, writeFor, reconnectAndWrite } = await setUp();
  follow('busy');
  await writeFor(1_000, 'busy');
  const queue = (etcd.queue = []) as (() => void)[];
  for (let i = 0; i < 200; i++) etcd.put('busy');
  etcd.put('quiet');
  etcd.put('busy');
  etcd.compacted = etcd.revision;
  // The stream goes on delivering the events before that of the quiet key. Each write has queued a task for each watcher.
  await writeFor(15_000, 'busy', () => queue.splice(0, 2).forEach((send) => send()));
  expect(await reconnectAndWrite()).toBe('compacted');
});

test.each([
  ['the next revision', () => undefined],
  ['a given next revision', (revision: number) => revision + 1],
  ['a later revision', (revision: number) => revision + 3],
])('a watch that begins at %s starves no quiet one, and gets only its own events', async (_, startAfter) => {
  const { clock, etcd, follow, reconnectAndWrite } = await setUp();
  for (let i = 0; i < 5; i++) etcd.put('other');
  const start = startAfter(etcd.revision);
  const first = start ?? etcd.revision + 1;
  const revisions = follow('other', start);
  await clock.advance(1_000);
  etcd.compacted = etcd.revision;
  await clock.advance(10_000);
  for (let i = 0; i < 3; i++) etcd.put('other');
  await clock.advance(1_000);
  expect(revisions).toEqual([7, 8, 9].filter((revision) => revision >= first));
  expect(await reconnectAndWrite()).toBe(`event ${etcd.revision}`);
});

test('a quiet watch goes on asking for reports after one that etcd has sent unasked', async () => {
  const { clock, etcd, writeFor, reconnectAndWrite } = await setUp();
  etcd.reportUnasked();
  await writeFor(1_000, 'other');
  etcd.compacted = etcd.revision;
  await clock.advance(20_000);
  expect(await reconnectAndWrite()).toBe(`event ${etcd.revision}`);
});

test('a watch that resumes at the compacted revision is not sent back behind it', async () => {
  const { clock, etcd, follow } = await setUp();
  const revisions = follow('other');
  await clock.advance(1_000);
  etcd.breakConnection();
  etcd.put('other');
  etcd.compacted = etcd.revision;
  await clock.advance(2_000);
  expect(revisions).toEqual([2]);
});
