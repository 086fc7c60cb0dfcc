import { expect, test } from '@jest/globals';
import { endingOf } from './attempts.js';

const withCode = (error: Error, code: unknown) => Object.assign(error, { code });
const refused = withCode(new Error('connect ECONNREFUSED ::1:5432'), 'ECONNREFUSED');
const everyAddress = withCode(new AggregateError([refused]), 'ECONNREFUSED');

test.each([
  [new TypeError('fetch failed', { cause: refused }), /^fetch failed, caused by: connect ECONNREFUSED ::1:5432$/],
  [new TypeError('fetch failed', { cause: everyAddress }), /^fetch failed, caused by: connect ECONNREFUSED ::1:5432$/],
  [everyAddress, /^AggregateError.*ECONNREFUSED.*, caused by: connect ECONNREFUSED ::1:5432$/],
  [withCode(new Error('no such table'), '42P01'), /^no such table \(42P01\)$/],
  [new Error('cannot send: timeout', { cause: 'timeout' }), /^cannot send: timeout$/],
  [Object.defineProperty(new Error('odd'), 'cause', { get: () => JSON.parse('') as unknown }), /^odd$/],
])('a recorded error has its code and its first cause (%#)', (error, recorded) => {
  expect(endingOf(1, 'failed', 0, error).error).toMatch(recorded);
});
