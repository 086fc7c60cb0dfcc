import { afterAll, expect, test } from '@jest/globals';
import { MemoryRegisters, readScheme, SearchPool, TokenManager } from './index.js';

const pool = new SearchPool({ threads: 1 });
afterAll(() => pool.close());

const scheme = readScheme('- { token: 101, writer: 127.0.0.1:7001, readers: [127.0.0.1:7002] }', { file: 'a.yaml' });
const start = () => new TokenManager({ self: '127.0.0.1:7001', scheme, registers: new MemoryRegisters('S1'), pool });
const good = { id: '101', name: 'abc', domain: { low: 1n, mid: 5n, high: 9n } };

test.each<[string, unknown, unknown]>([
  ['token', null, {}],
  ['id', { ...good, id: 101 }, {}],
  ['name', { ...good, name: Buffer.from('abc') }, {}],
  ['domain', { ...good, domain: undefined }, {}],
  ['low', { ...good, domain: [1n, 5n, 9n] }, {}],
  ['mid', { ...good, domain: { low: 1, mid: 2.5, high: 9 } }, {}],
  ['options', good, null],
  ['signal', good, { signal: 'stop' }],
])('a write with a wrong %s is refused, and stores nothing', async (field, token, options) => {
  const tokens = start();
  const error = { code: 'invalid_argument', message: expect.stringMatching(`^${field}: must`) };
  await expect(tokens.write(token as never, options as never)).rejects.toMatchObject(error);
  await expect(tokens.read('101')).rejects.toMatchObject({ code: 'never_written' });
});

test.each(['create', 'drop', 'read'] as const)('%s refuses an id that is no string', async (call) => {
  await expect(start()[call](undefined as never)).rejects.toMatchObject({ code: 'invalid_argument' });
});

test.each([Number, String])('a domain whose bounds are made by %p is stored as bigints', async (convert) => {
  const tokens = start();
  await tokens.write({ ...good, domain: { low: convert(1), mid: convert(5), high: convert(9) } as never });
  expect((await tokens.read('101')).token).toMatchObject(good);
});
