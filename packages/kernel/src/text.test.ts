import { truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { temporaryDirectory } from '../test/temporary-directory.js';
import { readTextFile, utf8Pieces } from './text.js';

const folder = temporaryDirectory();
const path = join(folder, 'file');
const options = { maxMiB: 1, format: 'CSV' };

function fromFile(bytes: Uint8Array, lenient = false): Promise<string> {
  writeFileSync(path, bytes);
  return readTextFile(path, { ...options, lenient });
}

async function fromPieces(source: Iterable<Uint8Array>): Promise<string> {
  const pieces = [];
  for await (const piece of utf8Pieces(source, 'CSV')) pieces.push(Buffer.from(piece));
  return new TextDecoder().decode(Buffer.concat(pieces));
}

const byteByByte = (bytes: Uint8Array) => fromPieces(Array.from(bytes, (byte) => Uint8Array.of(byte)));
const text = 'a,é\n€,🎟';

test.each([
  ['UTF-8', Buffer.from(text)],
  ['UTF-8 with a byte order mark', Buffer.from(`\uFEFF${text}`)],
  ['UTF-16LE', Buffer.from(`\uFEFF${text}`, 'utf16le')],
  ['UTF-16BE', Buffer.from(`\uFEFF${text}`, 'utf16le').swap16()],
  ['UTF-16LE without a byte order mark', Buffer.from(text, 'utf16le')],
  ['UTF-16BE without a byte order mark', Buffer.from(text, 'utf16le').swap16()],
])('%s is read from a file and from a stream', async (_, bytes) => {
  expect([await fromFile(bytes), await byteByByte(bytes)]).toEqual([text, text]);
});

test.each([
  ['a workbook', 'PK\x03\x04rest', /workbook.*save it as CSV$/],
  ['an old workbook', '\xd0\xcf\x11\xe0rest', /workbook/],
  ['Latin-1', 'caf\xe9', /not UTF-8/],
  ['UTF-16 that is cut off', '\xff\xfea\0b', /damaged UTF-16/],
])('%s is refused with the cause', async (_, bytes, cause) => {
  await expect(fromFile(Buffer.from(bytes, 'latin1'))).rejects.toThrow(cause);
  await expect(byteByByte(Buffer.from(bytes, 'latin1'))).rejects.toThrow(cause);
});

test('a lenient read marks bytes that are not UTF-8', async () => {
  expect(await fromFile(Buffer.from('caf\xe9', 'latin1'), true)).toBe('caf\uFFFD');
});

test('a file or a line past its limit is refused', async () => {
  writeFileSync(path, '');
  truncateSync(path, 2 ** 20 + 1);
  await expect(readTextFile(path, options)).rejects.toThrow('limit of 1 MiB');
  await expect(fromPieces(Array(65).fill(Buffer.alloc(2 ** 20, 'x')))).rejects.toThrow('limit of 64 MiB');
});
