import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { temporaryDirectory } from '../../kernel/test/temporary-directory.js';
import { openKv } from '../src/index.js';

let dataDirectory: string;
let warnings: string[];
beforeEach(() => {
  dataDirectory = temporaryDirectory();
  warnings = [];
  jest.spyOn(process, 'emitWarning').mockImplementation((message, options: unknown) => {
    if ((options as { code?: string }).code === 'SYNOD_STORE_STARTS_EMPTY') warnings.push(String(message));
  });
});
afterEach(() => {
  jest.restoreAllMocks();
});

/** Opens the store so many times at once, and closes it. */
async function run(options: object, opens = 1): Promise<void> {
  const all = await Promise.all(Array.from({ length: opens }, () => openKv({ dataDirectory, ...options })));
  for (const kv of all.toReversed()) await kv.close();
}

const deleteStore = () => rmSync(join(dataDirectory, 'store'), { recursive: true });
const warningsInLog = () =>
  readFileSync(join(dataDirectory, 'server.log'), 'utf8').split('store-starts-empty').length - 1;

describe.each([
  ['that is not shared', {}, 1],
  ['that racing workers share', { shared: true }, 3],
])('a single-node store %s', (_, options, opens) => {
  test('warns only at the start after its folder was deleted, in the log and as a process warning', async () => {
    writeFileSync(join(dataDirectory, 'notes.txt'), 'a file of the program');
    await run(options, opens);
    expect([warnings, warningsInLog()]).toEqual([[], 0]);
    deleteStore();
    await run(options, opens);
    await run(options, opens);
    expect([warnings, warningsInLog()]).toEqual([[expect.stringMatching(/starts empty.*restore a backup/)], 1]);
  });
});

test('a store whose folder was emptied warns too, although its log has no line', async () => {
  await run({ logLevel: 'error' });
  deleteStore();
  mkdirSync(join(dataDirectory, 'store'));
  await run({});
  expect(warnings).toHaveLength(1);
});

test('a logger gets the warning in place of the process', async () => {
  const logger = { debug() {}, info() {}, warn: jest.fn(), error() {} };
  await run({});
  deleteStore();
  await run({ logger });
  const fields = expect.objectContaining({ kind: 'store-starts-empty' });
  expect(logger.warn).toHaveBeenCalledWith(expect.stringContaining('starts empty'), fields);
  expect(warnings).toEqual([]);
});

test.each([
  [1, 1],
  [2, 0],
])('of %i listed servers, one whose store was deleted gives %i such warnings', async (count, expected) => {
  const servers = (await freeAddresses(count)).map((address, index) => ({ id: `S${index + 1}`, address }));
  const options = { cluster: 'kv', servers, id: 'S1' };
  await run(options);
  deleteStore();
  await run(options);
  expect(warnings).toHaveLength(expected);
});
