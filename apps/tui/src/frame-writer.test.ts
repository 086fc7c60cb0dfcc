import { PassThrough } from 'node:stream';
import { expect, test } from '@jest/globals';
import { FrameWriter } from './frame-writer.js';

/** The numbers and texts of the rows that are erased and written when one frame follows another. */
function rowsWritten(before: string, after: string) {
  const terminal = new PassThrough({ encoding: 'utf8' });
  const writer = new FrameWriter(terminal);
  writer.write(before);
  terminal.read();
  writer.write(after);
  const written = (terminal.read() as string | null) ?? '';
  return [...written.matchAll(/\u001b\[(\d+);1H\u001b\[K([^\u001b]*)/g)].map(([, row, text]) => [Number(row), text]);
}

test('a changed row is written from its first column, because a terminal may give its beginning another width', () => {
  expect(rowsWritten('title\n│ नमस्ते 10 │\nfooter', 'title\n│ नमस्ते 11 │\nfooter')).toEqual([[2, '│ नमस्ते 11 │']]);
});

test('a frame that equals the previous one writes no row', () => {
  expect(rowsWritten('title\nfooter', 'title\nfooter')).toEqual([]);
});

test('a shorter frame erases the rows below it', () => {
  expect(rowsWritten('title\nresult\nfooter', 'title\nfooter')).toEqual([
    [2, 'footer'],
    [3, ''],
  ]);
});
