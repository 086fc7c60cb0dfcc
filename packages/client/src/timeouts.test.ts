import { once } from 'node:events';
import { createServer, type AddressInfo, type Server } from 'node:net';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import { until } from '@synod/kernel/testing';
import { Relay } from '@synod/transport/testing';
import { Deadline } from './calls/deadline.js';
import { connect, type SynodClient } from './index.js';
import { clusters } from '../test/cluster.js';

const cluster = clusters(afterEach);

test('a call without any deadline waits for its answer', async () => {
  const { addresses, banks, client } = await cluster(1);
  const { ledger } = client();
  await ledger.status(addresses[0]!);
  banks[0]!.hold();
  const log = ledger.log(addresses[0]!, { timeoutMs: Infinity });
  setTimeout(() => banks[0]!.release(), 100);
  expect(await log).toMatchObject({ entries: [] });
});

describe('of servers that take connections and say nothing', () => {
  const servers: Server[] = [];
  let client: SynodClient;
  beforeEach(async () => {
    for (let i = 0; i < 5; i++) {
      const server = createServer((socket) => socket.on('error', () => {}).unref()).listen(0, '127.0.0.1');
      await once(server, 'listening');
      servers.push(server);
    }
    jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate', 'queueMicrotask'] });
    client = connect({ servers: servers.map((server) => `127.0.0.1:${(server.address() as AddressInfo).port}`) });
  });
  afterEach(() => {
    client.close();
    for (const server of servers.splice(0)) server.close();
    jest.useRealTimers();
  });

  // Whoever asks five servers, or learns first which one to ask, took 2 seconds or longer.
  const asking: readonly (readonly [
    string,
    (options: { timeoutMs?: number; signal?: AbortSignal }) => Promise<unknown>,
  ])[] = [
    ['an account', (options) => client.ledger.balance('S1', options)],
    ['a queue', (options) => client.ledger.attemptQueue('S1', undefined, options)],
    ['all accounts', (options) => client.ledger.balanceMap(undefined, options)],
    ['all registers', (options) => client.registers.layout(undefined, options)],
  ];

  /** The call's error, which must come within 250 ms of fake time. `meanwhile` runs after 150 ms. */
  async function errorOf(call: Promise<unknown>, meanwhile = () => {}): Promise<unknown> {
    let error: unknown;
    call.catch((thrown: unknown) => (error = thrown));
    await jest.advanceTimersByTimeAsync(150);
    meanwhile();
    await jest.advanceTimersByTimeAsync(100);
    return until(() => error, 'the call has failed');
  }

  test.each(asking)('%s is asked for no longer than one wants to wait', async (_, ask) => {
    expect(await errorOf(ask({ timeoutMs: 100 }))).toBeInstanceOf(SynodError);
  });

  test.each(asking)('%s is asked for until one gives up', async (_, ask) => {
    const caller = new AbortController();
    expect(await errorOf(ask({ signal: caller.signal }), () => caller.abort())).toMatchObject({ code: 'cancelled' });
  });
});

test('where the home of an account is, is asked once, however many transfers wait for it', async () => {
  const { addresses, banks, client } = await cluster(2);
  const servers = addresses.map((address, i) => ({ id: `S${i + 1}`, address }));
  const { description } = banks[0]!;
  let asked = 0;
  Object.defineProperty(banks[0], 'description', {
    get: () => {
      asked++;
      return { ...description, servers };
    },
  });
  const { ledger } = client({ servers: [addresses[0]!] });
  const transfers = Array.from({ length: 1_000 }, (_, i) => ({ id: `${i}`, from: 'S2', to: 'S1', amount: 1n }));
  const results = await ledger.transferBatch(transfers);
  expect(results.filter((result) => result instanceof SynodError)).toEqual([]);
  expect(asked).toBe(1);
});

test('a server that stands still while others are looked for costs a while, and fails nothing', async () => {
  const { addresses, banks, client } = await cluster(2);
  const relay = await Relay.before(addresses[0]!);
  const places = [relay.address, addresses[1]!].map((address, i) => ({ id: `S${i + 1}`, address }));
  const { description } = banks[0]!;
  Object.defineProperty(banks[0], 'description', { value: { ...description, servers: places } });
  const { ledger } = client({ servers: [relay.address] });
  await ledger.balance('S1');
  relay.standStill();
  const answers = [ledger.transfer({ from: 'S2', to: 'S1', amount: 1n }), ledger.balance('S2')];
  setTimeout(() => relay.goOn(), 2_500); // longer than a silent server is waited for
  expect(await Promise.all(answers)).toMatchObject([{ status: 'local' }, { account: 'S2' }]);
  await relay.close();
});

test.each([2 ** 31 - 1, 2 ** 31, 2 ** 32, 1e15, Number.MAX_SAFE_INTEGER, Infinity])(
  'calls with a timeout of %d ms, which is at or beyond the limit of a timer, are answered',
  async (timeoutMs) => {
    const { client } = await cluster(2);
    const { ledger } = client({ timeoutMs });
    expect(await ledger.balance('S1', { timeoutMs })).toMatchObject({ account: 'S1' });
    expect(await ledger.transfer({ from: 'S2', to: 'S1', amount: 1n })).toMatchObject({ status: 'local' });
  },
);

test('a deadline of 30 days is not shortened', () => {
  const timeoutMs = 30 * 86_400_000;
  expect(new Deadline({ timeoutMs }, 1, 0).end).toBe(timeoutMs);
});

test('a time that makes no sense rejects, like all that goes wrong', async () => {
  const { client } = await cluster();
  const { ledger } = client();
  await expect(ledger.balance('S1', { timeoutMs: -1 })).rejects.toMatchObject({ code: 'invalid_argument' });
  await expect(ledger.attemptQueue('S1', [], { timeoutMs: -1 })).rejects.toMatchObject({ code: 'invalid_argument' });
});
