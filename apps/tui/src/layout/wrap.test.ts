import { expect, jest, test } from '@jest/globals';
import * as width from './width.js';

const begin = jest.fn(width.begin);
jest.unstable_mockModule('./width.js', () => ({ ...width, begin }));
const { wrap } = await import('./wrap.js');

test('the work to break a long line grows with its length, not with the square of it', () => {
  const charactersMeasured = (lines: number) => {
    begin.mockClear();
    expect(wrap('x'.repeat(80 * lines), 80)).toHaveLength(lines);
    return begin.mock.calls.reduce((sum, [text]) => sum + text.length, 0);
  };
  expect(charactersMeasured(1_000) / charactersMeasured(500)).toBeCloseTo(2, 1);
});
