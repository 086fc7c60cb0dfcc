import { expect, test } from '@jest/globals';
import { dictionary, list, mapping, optional, text, type Problem } from './shapes.js';

const word = text(/^\w+$/, 'a word', 'a');
const shape = mapping({ words: optional(list(word, '[a]')), names: optional(dictionary(word, word, '{a: b}')) });

test.each<[string, unknown, string]>([
  ['a hole in a list', { words: Array(1) }, 'is missing, for example a'],
  ['null for an optional field', { words: null }, 'is not a list, for example [a]'],
  ['a Map', { names: new Map([['a', 'b']]) }, 'is not a mapping, for example {a: b}'],
  ['a key that every object inherits', { constructor: 'a' }, 'unknown key "constructor": known keys are words, names'],
])('%s is a problem', (_, written, message) => {
  const problems: Problem[] = [];
  shape.read(written, [], problems);
  expect(problems).toMatchObject([{ message }]);
});

test('an inherited field is read, and an absent one stays absent', () => {
  expect(shape.read(Object.create({ words: ['a'] }), [], [])).toStrictEqual({ words: ['a'] });
});
