import { expect, test } from '@jest/globals';
import { showValue } from './show-value.js';
import { encodeToken } from './token-codec.js';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

test('a token is shown by name, domain and partial state', () => {
  const domain = { low: 1n, mid: 5n, high: 25n };
  const token = encodeToken({ kind: 'written', name: 'abc', domain, partial: { x: 4n, hash: 7n } });
  expect(showValue('token/101', token)).toBe('"abc" [1, 5, 25) partial x=4');
});

test('other values are shown as text or in hex, and long ones are cut between characters', () => {
  expect(showValue('token/101', bytes('no\ntoken'))).toBe('"no\\ntoken"');
  expect(showValue('a', Uint8Array.of(255, 0))).toBe('0xff00');
  expect(showValue('a', bytes(`a${'é'.repeat(100)}`))).toBe(`"a${'é'.repeat(29)}"… (201 bytes)`);
});
