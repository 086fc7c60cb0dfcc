import assert from 'node:assert/strict';
import { expect, test } from '@jest/globals';
import { seeded } from '../../test/commands.js';
import { includes, type Span } from '../protocol/protocol.js';
import { SpanTree } from './span-tree.js';

interface Item {
  readonly id: number;
  readonly span: Span;
}

function idsIncluding(tree: SpanTree<Item>, keys: readonly string[]): number[] {
  const ids: number[] = [];
  tree.forEachIncluding(keys, ({ id }) => ids.push(id));
  return ids.sort((a, b) => a - b);
}

test('a search finds each span that includes one of the keys, once', () => {
  const random = seeded(1);
  const below = (count: number): number => Math.floor(random() * count);
  const sortedKeys = (length: number): string[] => Array.from({ length }, () => String(below(40))).sort();
  const tree = new SpanTree<Item>();
  const items: Item[] = [];
  for (let id = 0; id < 2_000; id++) {
    const [from, to] = sortedKeys(2 + below(8));
    const item = { id, span: { from: from!, to: to! } };
    items.push(item);
    tree.add(item);
    for (const removed of items.splice(below(100), 2)) tree.delete(removed);
    const keys = sortedKeys(below(4));
    const expected = items.filter(({ span }) => keys.some((key) => includes(span, key))).map((each) => each.id);
    assert.deepEqual(idsIncluding(tree, keys), expected);
  }
});

test('a search compares its key with few spans, also if they were added in order', () => {
  const tree = new SpanTree<Item>();
  for (let id = 10_000; id < 15_000; id++) tree.add({ id, span: { from: `${id}/`, to: `${id}0` } });
  let comparisons = 0;
  const countingKey = {
    toString(): string {
      comparisons++;
      return '12500/key';
    },
  };
  expect(idsIncluding(tree, [countingKey as string])).toEqual([12_500]);
  expect(comparisons).toBeLessThan(200);
});
