// How a remote client leaves a server, and what its watches survive.
import { describe, expect, jest, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import { TestClock } from '@synod/kernel/testing';
import { startCluster } from '../../../test/cluster.js';
import { WatchStream } from '../../node/watch-stream.js';
import { pb } from '../../protocol/protocol.js';
import { ClientProcess } from '../../testing/client-process.js';
import { memoryClient, MemoryPort } from '../../testing/memory-channel.js';
import type { Channel } from './channel.js';
import { RemoteBackend } from './remote-backend.js';
import { keysOf, putOf } from '../../protocol/requests.js';

/** A client with one endpoint, which leads each new connection to `balancer.port`. */
function behindBalancer(clock: TestClock, port: MemoryPort | undefined) {
  const [process, balancer] = [new ClientProcess(clock, () => 0), { port }];
  return { process, balancer, kv: memoryClient(process, [() => balancer.port], { random: Math.random }) };
}

test('behind a balancer, a client reconnects when its server is cut off, and keeps its lock and its watch', async () => {
  const { clock, cluster, a, c } = await startCluster();
  const { kv, balancer } = behindBalancer(clock, new MemoryPort(c.node));
  const changed = kv.watch('k').next();
  const task = async () => {
    balancer.port = new MemoryPort(a.node);
    cluster.partition([c.id]);
    await new Promise<void>((resolve) => clock.at(clock.now() + 12_000, resolve));
    return kv.put('k', '');
  };
  const revision = await clock.advanceUntil(kv.lock('x', task));
  expect((await changed).value).toMatchObject({ revision });
});

test('behind a balancer, a watch soon leaves a server that is catching up, however often it is led there', async () => {
  const { clock, a, b } = await startCluster();
  jest.spyOn(b.node, 'isJoining', 'get').mockReturnValue(true);
  const { kv, balancer } = behindBalancer(clock, new MemoryPort(b.node));
  const revision = await a.put('k', '');
  const changed = kv.watch('k', { fromRevision: revision }).next();
  await clock.advance(10_000);
  balancer.port = new MemoryPort(a.node);
  expect((await clock.advanceUntil(changed, 1_000)).value).toMatchObject({ revision });
});

describe('a watch', () => {
  test.each([
    ['as Synod does', 0],
    ['only when it is asked, as etcd does', 6_500],
  ])(
    'that has missed nothing survives a compaction and a lost connection, if the server reports the revision %s',
    async (_, ms) => {
      const { clock, a } = await startCluster();
      const spy = jest.spyOn(WatchStream.prototype, 'create').mockImplementationOnce(function (
        this: WatchStream,
        request,
      ) {
        spy.mockRestore();
        this.create({ ...request, progressNotify: ms === 0 });
      });
      const { kv, process } = behindBalancer(clock, new MemoryPort(a.node));
      const changed = kv.watch('k').next();
      await clock.advance(0);
      await a.put('other', '');
      await a.compact(await a.put('other', ''));
      await clock.advance(ms);
      process.reset();
      await clock.advance(500);
      const revision = await a.put('k', '');
      expect((await clock.advanceUntil(changed)).value).toMatchObject({ revision });
    },
  );

  test.each([
    ['is behind it', 1],
    ['has passed it with other writes', 5],
  ])('fails on a store that %s', async (_, writes) => {
    const [first, second] = [await startCluster(), await startCluster()];
    const { clock } = first;
    const { kv, process, balancer } = behindBalancer(clock, new MemoryPort(first.a.node));
    for (let i = 0; i < 3; i++) await first.a.put('k', 'first');
    const watch = kv.watch('k', { fromRevision: 4 });
    await watch.next();
    for (let i = 0; i < writes; i++) await second.a.put('k', 'second');
    const failure = watch.next().catch((error: unknown) => error);
    balancer.port = new MemoryPort(second.a.node);
    process.reset();
    await clock.advance(500);
    expect(await failure).toMatchObject({ code: 'refused', message: expect.stringContaining('gone back') });
  });

  test('goes on at a server that is only behind', async () => {
    const { clock, cluster, a, c } = await startCluster();
    const { kv, process, balancer } = behindBalancer(clock, new MemoryPort(a.node));
    const watch = kv.watch('k');
    await kv.revision();
    cluster.partition([c.id]);
    await a.put('k', '1');
    await watch.next();
    const next = watch.next();
    balancer.port = new MemoryPort(c.node);
    process.reset();
    await clock.advance(60);
    cluster.heal();
    await a.put('k', '2');
    expect((await clock.advanceUntil(next)).value).toMatchObject({ entry: { value: '2' } });
  });
});

describe('endpoints', () => {
  /** `answer` decides what each address does with a put. */
  function connect(answer: (address: string) => SynodError | undefined, options = {}) {
    const [clock, asked] = [new TestClock(), [] as string[]];
    const dial = (address: string) =>
      ({
        async call() {
          asked.push(address);
          const error = answer(address);
          if (error) throw error;
          return pb.PutResponse.create();
        },
        clientUrls: async () => ['http://c:1', 'https://needs-tls:1', 'unix://socket'],
        close() {},
      }) as unknown as Channel;
    const backend = new RemoteBackend({ endpoints: 'a:1,b:1', ...options }, clock, dial);
    const put = () =>
      clock.advanceUntil(backend.call('put', putOf(keysOf('k').key, '', undefined), { timeoutMs: 500 }));
    return { asked, put };
  }
  const badCertificate = new SynodError('refused', 'no TLS connection');

  test('one with a bad certificate is passed over, and the call is refused only if all have one', async () => {
    const one = connect((address) => (address === 'a:1' ? badCertificate : undefined));
    await one.put();
    const all = connect(() => badCertificate);
    await expect(all.put()).rejects.toBe(badCertificate);
    expect([one.asked, all.asked]).toEqual(Array(2).fill(['a:1', 'b:1']));
  });

  test.each([true, false])('are learned from the member list only if asked (%s)', async (learnEndpoints) => {
    let isDown = false;
    const down = new SynodError('unavailable', 'down');
    const { asked, put } = connect((address) => (isDown && address !== 'c:1' ? down : undefined), { learnEndpoints });
    await put();
    isDown = true;
    expect(
      await put().then(
        () => true,
        () => false,
      ),
    ).toBe(learnEndpoints);
    expect(new Set(asked)).toEqual(new Set(learnEndpoints ? ['a:1', 'b:1', 'c:1'] : ['a:1', 'b:1']));
  });
});

describe('when its server is known to be back', () => {
  const down = new SynodError('unavailable', 'down');

  /** A put whose first connection fails as `fail` says. Later connections work. */
  async function failingPut(fail: () => Promise<never>) {
    const clock = new TestClock();
    const served = jest.fn(async () => pb.PutResponse.create());
    const dial = jest.fn(() => ({ call: served, close() {} }) as unknown as Channel);
    dial.mockReturnValueOnce({ call: fail, close() {} } as unknown as Channel);
    const backend = new RemoteBackend({ endpoints: 'a:1' }, clock, dial);
    const outcome = backend.call('put', putOf('k', '', undefined), {}).catch((error: unknown) => error);
    await clock.advance(1_100);
    expect(served).not.toHaveBeenCalled();
    return { clock, backend, dial, served, outcome };
  }

  test('a write that pauses is sent at once and only once, and the working connection is kept', async () => {
    const { clock, backend, dial, served } = await failingPut(() => Promise.reject(down));
    backend.retryNow();
    await clock.advance(0);
    expect(served).toHaveBeenCalledTimes(1);
    backend.retryNow();
    await clock.advance(1_000);
    expect(served).toHaveBeenCalledTimes(1);
    expect(dial).toHaveBeenCalledTimes(2);
  });

  test.each([
    ['is sent again at once if it had no effect', true, 1],
    ['is not sent again if its outcome is unknown', false, 0],
  ])('a write that fails just afterwards %s', async (_, definite, repeats) => {
    let fail: (error: Error) => void;
    const { clock, backend, served, outcome } = await failingPut(() => new Promise((_, reject) => (fail = reject)));
    backend.retryNow();
    fail!(new SynodError('unavailable', 'down', { definite }));
    await clock.advance(0);
    expect(served).toHaveBeenCalledTimes(repeats);
    expect(await outcome).toMatchObject(definite ? { prevKv: undefined } : { definite: false });
  });

  test('a closed client does not connect', async () => {
    const { backend, dial } = await failingPut(() => Promise.reject(down));
    await backend.close();
    backend.retryNow();
    expect(dial).toHaveBeenCalledTimes(1);
  });
});
