// A user corrects the file of transfers, or chooses another, without leaving the screen.
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { untilRestored } from '../test/until-restored.js';
import { Workbench } from '../test/workbench.js';

const small = { columns: 80, rows: 24 };
const paying = (amount: string) => `1,"(S1, S2, ${amount})","[S1, S2, S3]"\n`;

let bench: Workbench;
beforeEach(async () => {
  bench = await Workbench.make();
  await bench.write('test.csv', paying('35'));
});
afterEach(() => bench.close());

test('an edit is announced, a mistake costs nothing, and StartOver plays the corrected file and another one', async () => {
  const pty = bench.openOn(small, 'up', '--servers', '3');
  await pty.shows('3 of 3 up');
  await pty.shows('5 Enter plays set 1 of 1 from test.csv');
  pty.press('5');
  await pty.shows('✓ Enter plays set 1 of 1 from test.csv: 1 transfer, live S1 S2 S3');
  pty.press('\r');
  await pty.shows('balances: S1 65, S2 100');
  await pty.shows('all sets have been played; StartOver begins again');
  const first = bench.servers();

  await bench.write('test.csv', paying('5O'));
  await pty.shows('test.csv has changed since the start. StartOver loads it');
  pty.press('StartOver');
  await pty.shows('discards all balances and blocks, and reads test.csv');
  pty.press('\r');
  await pty.until((screen) => screen.some((line) => /^line 1: .*"5O"/.test(line)));
  expect(bench.servers()).toEqual(first);

  await bench.write('test.csv', paying('53'));
  pty.press('StartOver\r');
  await pty.shows('All servers are new.');
  expect(bench.servers().filter((pid) => first.includes(pid))).toEqual([]);
  pty.press('5\r');
  await pty.shows('balances: S1 47, S2 100');
  expect(pty.screen.join('\n')).not.toContain('has changed');

  await bench.write('second file.csv', paying('1'));
  pty.press('StartOver "second file.csv"\r');
  await pty.shows('plays set 1 of 1 from second file.csv');
  pty.press('5\r');
  await pty.shows('balances: S1 99, S2 100');
  pty.press('q');
  await untilRestored(pty, 0);
  expect(bench.servers()).toEqual([]);
  expect(bench.files().filter((name) => name.startsWith('synod-'))).toEqual([]);
  expect(bench.logs()).toEqual([expect.stringMatching(/S1 → S2: 35[^]*S1 → S2: 53[^]*S1 → S2: 1 /)]);
});

test('the screen says that it plays the example, and notices a test.csv that appears', async () => {
  await bench.remove('test.csv');
  const pty = bench.openOn(small, 'up');
  await pty.shows('5 Enter plays set 1 of 5 from the example');
  pty.press('5');
  await pty.shows('✓ Enter plays set 1 of 5 from the example: 5 transfers, live S1 S2 S3 S4 S5');
  await bench.write('test.csv', paying('35'));
  await pty.shows('test.csv has changed');
});

test('StartOver is refused, with the reason, on --data and on an attached cluster', async () => {
  const owner = bench.openOn(small, 'up', '--servers', '3', '--data', 'data');
  await owner.shows('3 of 3 up');
  const servers = bench.servers();
  const attached = bench.openOn(small, 'tui', '--config', 'data/cluster.yaml', 'test.csv');
  await attached.shows('3 of 3 up');
  await bench.write('test.csv', paying('135'));
  for (const [pty, reason] of [
    [owner, '--data is never erased'],
    [attached, 'started elsewhere, so their data stays'],
  ] as const) {
    await pty.shows('test.csv has changed since the start. To play it, quit and start again.');
    pty.press('StartOver\r');
    await pty.shows(reason);
  }
  expect(bench.servers()).toEqual(servers);
});

test('StartOver is refused in the line menu, and a file that has it is refused at that line', async () => {
  const menu = bench.start('up', '--servers', '3');
  await menu.shows('7. BalanceMap');
  expect(await menu.ask('StartOver')).toBe('the line menu cannot start over: quit, and start again');

  await bench.write('discarding.csv', `${paying('1')},StartOver,\n`);
  const { code, stderr } = await bench.run('up', '--servers', '3', 'discarding.csv');
  expect({ code, stderr }).toEqual({ code: 2, stderr: expect.stringMatching(/nothing was run:\nline 2: /) });
});
