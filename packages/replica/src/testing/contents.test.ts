import { expect, test } from '@jest/globals';
import { contentsOf, differences } from './contents.js';

const compare = (a: unknown, b: unknown) =>
  differences({ on: 'A', contents: contentsOf({ state: a }) }, { on: 'B', contents: contentsOf({ state: b }) });
const circular = () => {
  const list: unknown[] = [];
  list.push(list);
  return list;
};

test.each<[string, unknown, unknown]>([
  ['the order of keys', { a: new Set([1, 2]), b: 2 }, { b: 2, a: new Set([2, 1]) }],
  ['the order of a map', new Map().set('a', 1).set('b', 2), new Map().set('b', 2).set('a', 1)],
  ['prototypes', Object.assign(Object.create(null), { a: Buffer.from([1]) }), { a: Uint8Array.of(1) }],
  ['undefined properties and the sign of zero', { a: undefined, b: -0 }, { b: 0 }],
  ['stack traces', new Error('no'), new Error('no')],
  ['circular references', circular(), circular()],
])('values that differ only in %s are equal', (_, a, b) => {
  expect(compare(a, b)).toBeUndefined();
});

test.each<[unknown, unknown, string]>([
  [{ a: [1, 2] }, { a: [1] }, 'state.a[1]: 2 on A, but missing on B'],
  [new Map(), new Map([['k', 1n]]), "state.get('k'): missing on A, but 1n on B"],
  [new Map([[1, 0]]), new Map([['1', 0]]), 'state.get(1): 0 on A, but missing on B'],
  [new Set([{}, {}]), new Set([{}]), 'state.has({})#2: true on A, but missing on B'],
  [new Map(), {}, 'state: a Map on A, but an object on B'],
  [new Date(0), new Date(0).toJSON(), "state: 1970-01-01T00:00:00.000Z on A, but '1970-01-01T00:00:00.000Z' on B"],
  [Infinity, null, 'state: Infinity on A, but null on B'],
  [`${'x'.repeat(20_000)}a`, `${'x'.repeat(20_000)}b`, `state: …${'x'.repeat(50)}a' on A`],
])('a difference is named by its path: %#', (a, b, line) => {
  expect(compare(a, b)).toContain(line);
});
