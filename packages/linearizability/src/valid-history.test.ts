import { describe, expect, test } from '@jest/globals';
import { checkHistory, checkTags, readHistory, type History } from './index.js';

const write = { process: 0, f: 'write', key: 'x', value: 'a', outcome: 'ok', start: 10, end: 20 };
const unknown = { ...write, outcome: 'info', end: undefined };
const line = '{"process":0,"type":"invoke","f":"write","key":"x","value":"a","time":10}';

const refused: [name: string, history: unknown, message: string][] = [
  [
    'text that was not read',
    line,
    `history: '{"process":0,"type":"invoke","f":"write"'... 33 more characters is not an array of operations: use readHistory to parse JSON lines`,
  ],
  ['what is no operation', [write, null], 'history[1]: null is not an operation'],
  [
    'an object of another kind',
    [{ foo: 1 }],
    'history[0].process: is missing: write a whole number (bigint above 2^53-1)',
  ],
  ['another operation', [{ ...write, f: 'add' }], "history[0].f: 'add' is not read, write, cas, append"],
  ['a key that is a number', [{ ...write, key: 7 }], 'history[0].key: 7 is not text'],
  [
    'a value that is an object: equal ones are not the same',
    [write, { ...write, process: 1, value: { id: 7 } }],
    'history[1].value: { id: 7 } is not text, true, false, null or a number (decimal text above 2^53-1)',
  ],
  [
    'a missing value',
    [{ ...write, value: undefined }],
    'history[0].value: is missing: write text, true, false, null or a number (decimal text above 2^53-1)',
  ],
  [
    'a value that was rounded already',
    [{ ...write, value: 2 ** 53 }],
    'history[0].value: 9007199254740992 is not text, true, false, null or a number (decimal text above 2^53-1)',
  ],
  ['another outcome', [{ ...write, outcome: 'done' }], "history[0].outcome: 'done' is not ok, fail, info"],
  [
    'a start that is no whole number',
    [{ ...write, start: 0.5 }],
    'history[0].start: 0.5 is not a whole number (bigint above 2^53-1)',
  ],
  [
    'an end that is missing though the outcome is known',
    [{ ...write, end: undefined }],
    'history[0].end: is missing: write a whole number (bigint above 2^53-1)',
  ],
  [
    'an end of an unknown outcome',
    [{ ...write, outcome: 'info' }],
    'history[0].end: is only allowed on ok and fail, not on info',
  ],
  ['an end before the start', [{ ...write, end: 9n }], 'history[0].end: 9 is before 10, its start'],
  ['a tag without writer', [{ ...write, tag: [1] }], 'history[0].tag: [ 1 ] is not [counter, "writer"]'],
  [
    'a tag on what failed',
    [{ ...write, outcome: 'fail', tag: [1, 'S1'] }],
    'history[0].tag: is only allowed on ok, not on fail',
  ],
  [
    'two operations of one process at a time, in whatever order they stand',
    [{ ...write, start: 19, end: 30 }, { ...write, process: 1 }, write],
    'history[0]: process 0 has not completed history[2], and a process runs one operation at a time',
  ],
  [
    'a process that goes on after an unknown outcome',
    [unknown, { ...write, start: 30, end: 40 }],
    'history[1]: process 0 cannot be reused after the unknown outcome of history[0]',
  ],
];

describe('operations made in memory are refused by name:', () => {
  test.each(refused)('%s', (_, history, message) => {
    const error = expect.objectContaining({ name: 'SynodError', code: 'invalid_argument', message });
    expect(() => checkHistory(history as History)).toThrow(error);
    expect(() => checkTags(history as History)).toThrow(error);
  });
});

test('operations of one process may stand in any order, and begin as the last one ends', () => {
  const later = { ...write, value: 'b', start: 20, end: 20 };
  const last = { ...unknown, value: 'c', start: 20 };
  expect(checkHistory([last, later, write] as History).verdict).toBe('linearizable');
});

test('a history that was read is not looked at again', () => {
  const history = readHistory(line);
  Object.assign(history[0]!, { start: -1 });
  expect(checkHistory(history).verdict).toBe('linearizable');
  expect(() => checkHistory([...history])).toThrow('history[0].start: -1 is not a whole number');
});

test.each([true, 'a note'])("a caller's own field mismatch: %j on a read or a write is ignored", (mismatch) => {
  const read = { ...write, process: 1, f: 'read', start: 30, end: 40 };
  const verdictOf = (value: string) =>
    checkHistory([
      { ...write, mismatch },
      { ...read, value, mismatch },
    ] as History).verdict;
  expect([verdictOf('a'), verdictOf('b')]).toEqual(['linearizable', 'violated']);
});
