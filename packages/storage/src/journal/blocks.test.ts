import { describe, expect, jest, test } from '@jest/globals';
import { BLOCK, encodeFrame, encodeHeader, newUse, readFrames } from './blocks.js';
import { encodeEntry } from './entry.js';

const use = newUse({ number: 7, checksum: 1 });
const earlier = newUse({ number: 2, checksum: 1 });
const frame = (number: number, of = use): Buffer =>
  encodeFrame(of, encodeEntry({ number, previous: 0, puts: [] }, 0)).bytes;
const file = (...blocks: Buffer[]): Buffer => Buffer.concat([encodeHeader(use), ...blocks]);

describe('what stands behind the last whole entry', () => {
  test('is damage, if it is a later entry of this use', () => {
    const torn = Buffer.alloc(BLOCK, 9);
    const message = `the entry at byte ${2 * BLOCK} is incomplete, but another follows at byte ${3 * BLOCK}`;
    expect(() => readFrames(file(frame(8), torn, frame(10)), use)).toThrow(message);
  });

  test('is passed over, if earlier uses of the file left it', () => {
    expect(readFrames(file(frame(8), frame(4, earlier), frame(10, earlier)), use)).toHaveLength(1);
  });

  test('is not read again from each block on, if it is what clients stored', () => {
    const bytes = file(frame(8), Buffer.alloc(18 * 1024 * 1024, 1)); // each block passes for the beginning of 16 MiB
    const look = jest.spyOn(bytes, 'subarray');
    expect(readFrames(bytes, use)).toHaveLength(1);
    const read = look.mock.results.reduce((sum, { value }) => sum + (value as Buffer).length, 0);
    expect(read).toBeLessThan(bytes.length);
  });
});
