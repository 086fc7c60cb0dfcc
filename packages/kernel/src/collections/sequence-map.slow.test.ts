import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { SequenceMap } from './sequence-map.js';

test('holds what a Map would, in the same order, however far numbers leap and however long one stays', async () => {
  const leap = fc.constantFrom(1, 1, 1, 2, 15, 16, 17, 8191, 8192, 2 ** 32);
  const move = fc.tuple(fc.constantFrom('add', 'add', 'add', 'take', 'take', 'clear'), leap, fc.nat());
  await fc.assert(
    fc.property(fc.array(move, { minLength: 30, maxLength: 60 }), (moves) => {
      const map = new SequenceMap<object>();
      const model = new Map<number, object>();
      const numbers = [0];
      for (const [kind, by, which] of moves) {
        const next = numbers.at(-1)! + by;
        const some = numbers[which % numbers.length]!;
        expect(map.take(next)).toBeUndefined();
        if (kind === 'add') {
          numbers.push(next);
          map.add(next, { next });
          model.set(next, { next });
        } else if (kind === 'take') {
          expect(map.take(some)).toEqual(model.get(some));
          model.delete(some);
        } else {
          map.clear();
          model.clear();
        }
        expect([map.size, map.values()]).toEqual([model.size, [...model.values()]]);
      }
    }),
    { seed: 35 },
  );
});

test('a number is not given twice, even if nothing stands under it any more', () => {
  const map = new SequenceMap<object>();
  map.add(3, {});
  map.take(3);
  expect(() => map.add(3, {})).toThrow('rising order');
});
