import { Readable } from 'node:stream';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import type { LedgerClient } from '@synod/client';
import type { LocalLog } from '@synod/ledger';
import { temporaryDirectory } from '../../../../../packages/kernel/test/temporary-directory.js';
import { Screen } from '../screen.js';
import { captureOutput } from '../../../test/captured-output.js';
import { FakeOperator } from '../../../test/fake-operator.js';
import { logWithoutTimes } from '../../../test/without-times.js';
import { Menu } from './menu.js';

let folder: string;
let screen: Screen;
let fake: FakeOperator;
beforeEach(() => {
  folder = temporaryDirectory();
  screen = new Screen(folder, { toStderr: false });
  fake = new FakeOperator();
});
afterEach(() => {
  jest.restoreAllMocks();
  fake.close();
  screen.close();
});

/** The output of printing this log as that of S1, and then killing S2. */
async function shown(log: Pick<LocalLog, 'entries' | 'pending'>): Promise<string[]> {
  fake.ledger.answers = { status: async () => ({}), log: async () => log } as unknown as LedgerClient;
  const output = captureOutput();
  expect(await new Menu(fake.interpreter, screen).run(Readable.from('PrintLog S1\n6 S2\n'), false)).toBe(2);
  expect(logWithoutTimes(screen.path)).toBe(output.stdout);
  return output.stdout.split('\n');
}

test('an answer of any length is shown, and the menu goes on', async () => {
  const value = { id: '1-1', from: 'S1', to: 'S2', amount: 5n };
  const entries = Array.from({ length: 200_000 }, (_, i) => ({ owner: 'S1', sequence: i + 1, value }));
  const lines = await shown({ entries, pending: [] });
  expect(lines.slice(0, 3)).toEqual([
    '> PrintLog S1',
    'S1: 200000 transfers in the log, 0 pending',
    '  1. S1 → S2: 5  [1-1]',
  ]);
  expect(lines.slice(200_001, 200_003)).toEqual(['  200000. S1 → S2: 5  [1-1]', '> 6 S2']);
  expect(lines[200_003]).toMatch(/^S2 was killed/);
});

test('a rendering error is reported with its stack trace, and the menu continues', async () => {
  const lines = await shown({ entries: [undefined], pending: [] } as unknown as LocalLog);
  expect(lines[1]).toMatch(/^TypeError: /);
  expect(lines[2]).toContain('render.ts');
  expect(lines.find((line) => line.startsWith('S2'))).toMatch(/^S2 was killed/);
});
