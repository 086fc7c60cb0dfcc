import { expect, test } from '@jest/globals';
import { ByteWriter } from '@synod/kernel';
import { decodeEntry } from './entry.js';

/** One removal, of the key `ab`. */
const withKeyLength = (length: number): Uint8Array =>
  new ByteWriter().number(1).number(0).number(1).text('ab').number(length).boolean(false).finish();

test('the lengths of the keys of an entry must add up to their text', () => {
  expect(decodeEntry(withKeyLength(2)).puts).toEqual([{ key: 'ab', value: undefined }]);
  for (const length of [1, 3]) expect(() => decodeEntry(withKeyLength(length))).toThrow('its key lengths do not match');
});
