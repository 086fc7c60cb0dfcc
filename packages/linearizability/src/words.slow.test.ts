import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import type { Value } from './operation.js';
import { SpelledWords } from './spelled-words.js';
import { noWord, Words } from './words.js';

const lookAlikes: Value[] = [null, 'null', 1, '1', '"1', '"1"', true, 'true', '', '"', '\ud800', '\ufffd', 'é', '\\'];
const value = fc.oneof(fc.constantFrom(...lookAlikes), fc.string({ unit: 'binary' }), fc.string(), fc.integer());

test.each([Words, SpelledWords])(
  'values have one word exactly if they are the same, and come back: %p',
  async (Kind) => {
    const property = fc.property(fc.array(value, { maxLength: 300, size: 'max' }), (values) => {
      const words = new Kind();
      const numbered = values.map((one) => words.of(one));
      expect(numbered.map((word) => words.value(word))).toEqual(values);
      expect(values.map((one) => words.of(one))).toEqual(numbered);
      expect(new Set(numbered).size).toBe(new Set(values).size);
    });
    await fc.assert(property, { seed: 3, numRuns: 200 });
  },
);

test('null is no word, and the empty text is one', () => {
  const words = new SpelledWords();
  expect(words.of(null)).toBe(noWord);
  expect(words.of('')).not.toBe(noWord);
});

test('words that share a place in the table are told apart', () => {
  const words = new SpelledWords();
  const bytes = Buffer.from('onetwo');
  const read = () => [words.spelled(bytes, 0, 3, 5), words.spelled(bytes, 3, 6, 5), words.spelled(bytes, 0, 2, 5)];
  expect([...read(), ...read()].map((word) => words.value(word))).toEqual(['one', 'two', 'on', 'one', 'two', 'on']);
});

test('a text that is longer than all room so far is kept whole', () => {
  const words = new SpelledWords();
  const long = 'x'.repeat(100_000);
  expect(words.value(words.of(long))).toBe(long);
});
