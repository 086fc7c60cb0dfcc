import { expect, test } from '@jest/globals';
import { keyPart } from './key-part.js';

test('is what encodeURIComponent makes of a name, whichever character stands in it', () => {
  const names = Array.from({ length: 0x2200 }, (_, code) => `a${String.fromCharCode(code)}`);
  expect(names.map(keyPart)).toEqual(names.map(encodeURIComponent));
});
