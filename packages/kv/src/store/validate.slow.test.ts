import { expect, jest, test } from '@jest/globals';
import { startCluster } from '../../test/cluster.js';
import { nest, remove, seeded, txn, write } from '../../test/commands.js';
import { includes, pb, spanOf, type Span } from '../protocol/protocol.js';
import { commandCodec } from './commands.js';
import { hasDuplicateKey } from './duplicate-keys.js';
import { validateSize } from './validate.js';

/** etcd's own algorithm, which compares each put with each delete. Throws at a duplicate. */
function writesOf(operations: pb.RequestOp[]): { puts: Set<string>; deletes: Span[] } {
  const requests = operations.map(({ request }) => request!);
  const puts = new Set<string>();
  const deletes = requests.flatMap(({ $case, value }) =>
    $case === 'requestDeleteRange' && String(value.rangeEnd) !== '\0' ? [spanOf(value)] : [],
  );
  const addPut = (key: string) => {
    if (puts.has(key) || deletes.some((span) => includes(span, key))) throw new Error('duplicate');
    puts.add(key);
  };
  for (const { $case, value } of requests) {
    if ($case !== 'requestTxn') continue;
    const [success, failure] = [writesOf(value.success), writesOf(value.failure)];
    new Set([...success.puts, ...failure.puts]).forEach(addPut);
    deletes.push(...success.deletes, ...failure.deletes);
  }
  for (const { $case, value } of requests) if ($case === 'requestPut') addPut(String(value.key));
  return { puts, deletes };
}

const many = <T>(length: number, make: (i: number) => T) => Array.from({ length }, (_, i) => make(i));

test('random nested transactions have a duplicate key exactly when etcd finds one', () => {
  const random = seeded(1);
  const below = (count: number) => Math.floor(random() * count);
  const key = () => 'abcdefgh'[below(8)]! + ['', '\0', 'x'][below(3)]!;
  const branch = (depth: number): pb.RequestOp[] =>
    many(below(4), () => {
      const kind = below(depth > 0 ? 8 : 4);
      if (kind > 3) return nest(branch(depth - 1), branch(depth - 1));
      return kind > 0 ? write(key()) : remove(key(), ['', '\0', key()][below(3)]);
    });
  let duplicates = 0;
  for (let round = 0; round < 3_000; round++) {
    const operations = branch(3);
    let expected = false;
    try {
      writesOf(operations);
    } catch {
      expected = true;
      duplicates++;
    }
    expect([round, hasDuplicateKey(operations)]).toEqual([round, expected]);
  }
  expect(Math.min(duplicates, 3_000 - duplicates)).toBeGreaterThan(500);
});

test('the search for duplicate keys does not compare each put with each delete, however deep they are', () => {
  const deletes = many(20, (i) => nest(many(50, (j) => remove(`a${i}/${j}`))));
  let operations = [...deletes, ...many(20, (i) => nest(many(50, (j) => write(`b${i}/${j}`))))];
  for (let depth = 0; depth < 40; depth++) operations = [nest(operations, [write('c')])];
  let reads = 0;
  const { sort } = Array.prototype;
  const spy = jest.spyOn(Array.prototype, 'sort').mockImplementationOnce(function (this: string[]) {
    return new Proxy(sort.call(this) as string[], {
      get: (keys, name) => {
        reads++;
        return keys[name as never];
      },
    });
  });
  const found = hasDuplicateKey(operations);
  spy.mockRestore();
  expect(found).toBe(false);
  expect(reads).toBeGreaterThan(2_000);
  expect(reads).toBeLessThan(2_000 * 50);
});

test('a write is too large exactly when the log would refuse it, whatever else is wrong with it', async () => {
  const { a } = await startCluster();
  const sized = (bytes: number) => txn([write('a', 'x'.repeat(bytes))]);
  const encoded = commandCodec.encode({ type: 'txn', request: sized(1e6), quotaBytes: 1 << 30 });
  const most = 1e6 + (3 << 19) - encoded.length;
  await a.node.call('txn', sized(most), {});
  for (const request of [sized(most + 1), txn(many(200, () => write('a', 'x'.repeat(9_000))))]) {
    await expect(a.node.call('txn', request, {})).rejects.toThrow('request is too large');
  }
  const compare = [pb.Compare.create({ key: Buffer.alloc(1_900_000) })];
  await a.node.call('txn', { ...txn([]), compare }, {}); // it is not logged
});

test('a transaction is refused if it is nested deeper than the log can be decoded', () => {
  const nested = (levels: number) => txn(many(levels - 1, String).reduce((inner) => [nest(inner)], [write('a')]));
  const decode = (request: pb.TxnRequest) => pb.TxnRequest.decode(pb.TxnRequest.encode(request).finish());
  validateSize('txn', decode(nested(49)), 1);
  expect(() => decode(nested(50))).toThrow();
  for (const levels of [50, 20_000]) expect(() => validateSize('txn', nested(levels), 1)).toThrow('nested too deeply');
});
