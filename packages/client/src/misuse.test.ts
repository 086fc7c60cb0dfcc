import { afterEach, describe, expect, jest, test } from '@jest/globals';
import { connect } from './connect.js';

const emitWarning = jest.spyOn(process, 'emitWarning').mockImplementation(() => {});
const warnings = () => emitWarning.mock.calls.map(([message]) => message);
afterEach(() => void emitWarning.mockClear());

/** Its calls fail at once, without a connection. */
function closedClient() {
  const client = connect('127.0.0.1:1');
  client.close();
  return client;
}

test.each([
  ['a:1', ['a:1']],
  ['a:1, b:2', ['a:1', 'b:2']],
  [
    ['a:1', { address: 'b:2' }],
    ['a:1', 'b:2'],
  ],
  [{ servers: 'a:1' }, ['a:1']],
])('connect accepts %j', (given, addresses) => {
  const client = connect(given as string);
  expect(client.servers.map(({ address }) => address)).toEqual(addresses);
  client.close();
  expect(warnings()).toEqual([]);
});

test.each([[undefined], [null], [7001], [''], ['a'], [{}], [[]], [[null]], [{ servers: [{}] }]])(
  'connect refuses %j with invalid_argument',
  (given) => {
    expect(() => connect(given as string)).toThrow(expect.objectContaining({ code: 'invalid_argument' }));
  },
);

test('an unknown option causes one warning, which names the nearest known option', () => {
  const options = { servers: ['a:1'], timeout: 5, useProxy: false, absent: undefined };
  connect(options).close();
  connect(options).close();
  expect(warnings()).toEqual(['connect: unknown option "timeout" is ignored; the nearest known option is "timeoutMs"']);
});

const client = closedClient();
const { ledger, registers, tokens } = client;
const [register, token] = [client.register('k'), client.token('t')];
const transfer = { from: 'A', to: 'B', amount: 1n };
const calls: Record<string, (options: object) => unknown> = {
  describe: (o) => client.describe('S', o),
  performance: (o) => client.performance('S', { recent: 1, ...o }),
  transfer: (o) => ledger.transfer(transfer, { short: 'reject', durability: 'local', gather: [], ...o }),
  transferBatch: (o) => ledger.transferBatch([], o),
  balance: (o) => ledger.balance('A', o),
  balanceMap: (o) => ledger.balanceMap('S', o),
  log: (o) => ledger.log('S', { after: 1, ...o }),
  blocks: (o) => ledger.blocks('S', { from: 1, limit: 1 }, o).next(),
  blocksRange: (o) => ledger.blocks('S', o).next(),
  attemptQueue: (o) => ledger.attemptQueue('A', undefined, o),
  withdraw: (o) => ledger.withdraw('A', 'id', o),
  pending: (o) => ledger.pending('A', o).next(),
  ledgerStatus: (o) => ledger.status('S', o),
  readMany: (o) => registers.readMany([], o),
  writeMany: (o) => registers.writeMany([], o),
  layout: (o) => registers.layout('S', o),
  inspect: (o) => registers.inspect('S', 'k', o),
  cells: (o) => registers.cells('S', o).next(),
  registersStatus: (o) => registers.status('S', o),
  read: (o) => register.read({ timeoutMs: 5, ...o }),
  write: (o) => register.write('v', { retryIndefinite: true, ...o }),
  delete: (o) => register.delete(o),
  watch: (o) => register.watch(o),
  list: (o) => tokens.list(o),
  create: (o) => token.create(o),
  drop: (o) => token.drop(o),
  tokenWrite: (o) => token.write({ name: 'n', domain: { low: 1n, mid: 2n, high: 3n } }, o),
  tokenRead: (o) => token.read(o),
};

test.each(Object.keys(calls))('%s warns of an unknown option, and of no other', async (name) => {
  await Promise.allSettled([calls[name]!({ [`${name}Typo`]: 1 })]);
  expect(warnings()).toEqual([expect.stringContaining(`"${name}Typo"`)]);
});

test('connect reads getters and inherited options, also if `servers` is a new list each time', () => {
  class Options {
    readonly #hedgeMs = -1;
    get servers() {
      return ['a:1'];
    }
    get hedgeMs() {
      return this.#hedgeMs;
    }
  }
  expect(() => connect(new Options())).toThrow('hedgeMs: must be 0 or greater, got -1');
});

test('`tls: false` means no TLS, and any other value without certificates is refused', () => {
  const settings = { tls: false };
  const client = connect({ ...settings, servers: ['a:1'] });
  expect(client.servers).toHaveLength(1);
  client.close();
  for (const tls of [true, null, 0, '', 'false', {}]) {
    expect(() => connect({ servers: ['a:1'], tls: tls as never })).toThrow(/^tls/);
  }
});

test.each([
  [{ short: 'Queue' }, `unknown value 'Queue' of the option "short"; the known values are 'queue' and 'reject'`],
  [{ short: null }, 'unknown value null of the option "short"'],
  [{ durability: false }, 'unknown value false of the option "durability"'],
  ['committed', "'committed' is ignored; the options are an object with timeoutMs, signal, short, durability, gather"],
  [5000, 'a number is ignored'],
])('the options %j of a transfer cause one warning', async (options, warning) => {
  await Promise.allSettled([ledger.transfer(transfer, options as never), ledger.transfer(transfer, options as never)]);
  expect(warnings()).toEqual([expect.stringContaining(`transfer: ${warning}`)]);
});

test('a switch that is no boolean causes a warning', async () => {
  await Promise.allSettled([ledger.balance('A', { requireMajority: 'false' as never })]);
  expect(warnings()).toEqual([expect.stringContaining(`unknown value 'false' of the option "requireMajority"`)]);
});

describe('an id that is no string', () => {
  const uses: Record<string, (id: never) => Promise<unknown>> = {
    'with a memo': (id) => ledger.transfer({ ...transfer, id, memo: 'top-up' }),
    'with a huge amount': (id) => ledger.transfer({ ...transfer, id, amount: 2n ** 60n }),
    'in a lookup': (id) => ledger.lookup('A', id),
    'in a withdrawal': (id) => ledger.withdraw('A', id),
  };

  test.each(Object.keys(uses))('is refused %s if it is NaN or an invalid date', async (use) => {
    for (const id of [NaN, new Date(NaN), Object(NaN)]) {
      await expect(uses[use]!(id as never)).rejects.toMatchObject({ code: 'invalid_argument', definite: true });
    }
  });

  test.each([[2 ** 60], [Infinity], [new Date(0)], [['a', 'b']], [Buffer.of(255)]])(
    'causes one warning if, like %p, it shares its text with others',
    async (id) => {
      await Promise.allSettled(Object.values(uses).map((use) => use(id as never)));
      expect(warnings()).toEqual([expect.stringContaining(`becomes the id ${JSON.stringify(String(id))}`)]);
    },
  );

  test('causes no warning if its text is its own', async () => {
    const ids = [17, 1.5, 2n ** 70n, Buffer.from('order'), { toString: () => '507f1f77' }];
    await Promise.allSettled(ids.map((id) => uses['with a memo']!(id as never)));
    expect(warnings()).toEqual([]);
  });
});
