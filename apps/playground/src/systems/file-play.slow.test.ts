import { describe, expect, test } from '@jest/globals';
import { heights, lastFrame, perform, row } from '../../test/reading.js';
import { Run } from '../run/run.js';
import { traceOf } from '../run/trace.js';
import { setupFromFile } from './transaction-file.js';

const all = '"[S1, S2, S3, S4, S5]"';
const setupOf = (contents: string | Uint8Array<ArrayBuffer>) => setupFromFile(new File([contents], 'bank.csv'), 1);
const playSet = (run: Run, ms = 2_000) => perform(run, [{ type: 'play-set' }], ms);
const statuses = (run: Run) =>
  lastFrame(run).sets.map(({ transfers }) => transfers.map(({ status }) => status).join(' '));

test('a set gathers the logs of all live servers when an account is short', async () => {
  const text = `1,"(S1,S3,45); (S3,S5,55); (S2,S4,30); (S5,S1,50); (S1,S3,75)",${all}`;
  const run = await playSet(new Run(await setupOf(text)));
  const own = row(lastFrame(run), 'Balances').map((balances, index) => balances.split(', ')[index]);
  expect(own).toEqual(['S1 30', 'S2 70', 'S3 90', 'S4 130', 'S5 105']);
  expect(statuses(run)).toEqual(['local local local local consensus']);
  expect(traceOf(await Run.replay(run.script))).toBe(traceOf(run));
  await expect(run.act({ type: 'play-set' })).rejects.toThrow('All sets have been played');
});

test('a transfer is skipped if its home is not live, and one that is pending is paid in a later set', async () => {
  const run = new Run(await setupOf(`1,"(S2,S1,60); (S1,S2,150); (S5,S1,1)","[S1, S2]"\n2,,${all}`));
  expect(statuses(await playSet(run))).toEqual(['local pending skipped', '']);
  expect(statuses(await playSet(run))).toEqual(['local consensus skipped', '']);
});

test('the commands after a set are carried out, and one that fails says why', async () => {
  const commands = ['OpenAccount ann S2', 'CrashServer S5', 'CrashServer S5', 'Disconnect S4', 'PrintDB all'];
  const run = await playSet(
    new Run(await setupOf([`1,"(S1,S2,1)",${all}`, ...commands, `2,"(S1,ann,5); (S5,S1,5)",${all}`].join('\n'))),
  );
  expect(lastFrame(run).sets[0]!.notes).toEqual([
    'OpenAccount ann S2: done',
    'CrashServer S5: done',
    'CrashServer S5: S5 is down. Restart it first.',
    'Disconnect S4: done',
    'PrintDB all: left out, because it only prints',
  ]);
  expect([...lastFrame(run).cuts]).toEqual(['S1 S4', 'S2 S4', 'S3 S4', 'S4 S5']);
  expect(statuses(await playSet(run))[1]).toBe('local skipped');
});

test('a set that a silent server stops says so, and pays nothing twice when it is played again', async () => {
  const run = new Run(await setupOf(`1,"(S2,S1,60); (S1,S2,150)",${all}`));
  await playSet(run, 3);
  await expect(run.act({ type: 'play-set' })).rejects.toThrow('still being played');
  await perform(run, [{ type: 'silence', server: 'S4' }], 12_000);
  expect(lastFrame(run).sets[0]).toMatchObject({ state: 'stopped', notes: [expect.stringContaining('S4')] });
  await playSet(await perform(run, [{ type: 'unsilence', server: 'S4' }]));
  expect([statuses(run), heights(lastFrame(run)), run.violation]).toEqual([
    ['local consensus'],
    [1, 1, 1, 1, 1],
    undefined,
  ]);
  expect(row(lastFrame(run), 'Balances')[0]).toMatch(/^S1 10, S2 40/);
});

describe('a file', () => {
  test.each([
    ['1,"(S1,S2,5)","[S1, S2, S3]"', 5],
    ['1,"(S1,S6,5)","[S1, S2, S3]"', 6],
    ['1,"(S1,S2,5)","[S1, S7]"', 7],
  ])('with the row %s gets %i servers', async (text, servers) => {
    expect((await setupOf(text)).servers).toBe(servers);
  });

  test('may be in UTF-16', async () => {
    const text = `1,"(S1,S2,5)",${all}`;
    expect((await setupOf(new Uint8Array(Buffer.from(`\ufeff${text}`, 'utf16le')))).file!.text).toBe(text);
  });

  test.each([
    ['is empty', '', 'bank.csv contains no transactions'],
    ['is a workbook', 'PK\x03\x04', 'bank.csv: this is a workbook'],
    ['names S8', '1,"(S1,S2,5)","[S1, S8]"', /line 1: .*"S8"/],
    ['has a mistake beside a sixth server', '1,"(S1,S6,5)","[S1]"\n,"(S1,S2,0)",', /nothing was run:\nline 2: [^\n]*$/],
    ['is too large', '\n'.repeat(256 * 1024 + 1), 'larger than the limit of 256 KiB'],
    ['has too many transfers', `1,"(S1,S2,1)",${all}\n`.repeat(501), 'has 501 transfers, and the limit is 500'],
  ])('is refused if it %s', async (_, text, refusal) => {
    await expect(setupOf(text)).rejects.toThrow(refusal);
  });
});
