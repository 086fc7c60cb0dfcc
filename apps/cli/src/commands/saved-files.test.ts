import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { text as textOf } from 'node:stream/consumers';
import { expect, test } from '@jest/globals';
import { loadCluster } from '@synod/cluster';
import { readDump } from '@synod/lab/internal/audit';
import { judge } from '@synod/lab/internal/check';
import { temporaryDirectory } from '../../../../packages/kernel/test/temporary-directory.js';
import { readTransactions } from './run/transaction-source.js';
import { pipedText } from './run/up.js';

const folder = temporaryDirectory();

function saved(text: string, encoding: BufferEncoding): string {
  const path = join(folder, 'file');
  writeFileSync(path, text, encoding);
  return path;
}

const names = { servers: ['S1'], accounts: new Map(['a', 'é'].map((id) => [id, 'S1'])) };
const transfersIn = async (path: string) => (await readTransactions(path, names)).file.sets[0]?.transfers;

test('a transaction file in UTF-16 is read', async () => {
  const path = saved('\uFEFF1\t(a, é, 3)\t[S1]\r\n', 'utf16le');
  expect(await transfersIn(path)).toMatchObject([{ from: 'a', to: 'é', amount: 3n }]);
});

test('Latin-1 is ignored in a header, and named as the cause in a transfer', async () => {
  expect(await transfersIn(saved('Numéro,Opération,Serveurs\n1,,[S1]', 'latin1'))).toEqual([]);
  await expect(transfersIn(saved('1,(a,é,3),[S1]', 'latin1'))).rejects.toThrow('line 1 is not UTF-8 text');
});

test('a history in UTF-16 is checked', async () => {
  const lines = ['invoke', 'ok'].map((type, time) =>
    JSON.stringify({ process: 0, type, f: 'write', key: 'k', value: 'v', time }),
  );
  const path = saved(`\uFEFF${lines.join('\r\n')}`, 'utf16le');
  expect(await judge(path, {})).toMatchObject({ verdict: 'linearizable', operations: 1 });
});

test('a history with CR line ends is checked, and one JSON array is refused with the cause', async () => {
  const events = ['invoke', 'ok'].map((type, time) => ({ process: 0, type, f: 'write', key: 'k', value: 'v', time }));
  const lines = events.map((event) => `${JSON.stringify(event)}\r`);
  expect(await judge(saved(lines.join(''), 'utf8'), {})).toMatchObject({ verdict: 'linearizable', operations: 1 });
  for (const indent of [0, 2]) {
    await expect(judge(saved(JSON.stringify(events, null, indent), 'utf8'), {})).rejects.toThrow(
      'line 1: this is a JSON array',
    );
  }
});

test('a line feed in a file name does not split the error', async () => {
  const path = join(folder, 'a\nb');
  await expect(transfersIn(path)).rejects.toThrow('a\\u000ab: no such file');
  await expect(loadCluster(path)).rejects.toThrow('a\\u000ab: there is no such file');
});

test('a dump that is not JSON is refused in one line', () => {
  expect(() => readDump('```json\n{\n}')).toThrow(/^invalid JSON: .*$/);
});

test('a history without operations is refused', async () => {
  await expect(judge(saved('\n', 'utf8'), {})).rejects.toThrow('the history contains no operations');
});

test('piped commands may be UTF-16, and their pipe may be destroyed while it is open', async () => {
  expect(await textOf(pipedText(new PassThrough().end('\uFEFFquit\n', 'utf16le')))).toBe('quit\n');
  const open = new PassThrough();
  const read = textOf(pipedText(open));
  open.destroy();
  expect(await read).toBe('');
});
