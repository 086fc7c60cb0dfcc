import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { freePorts } from '@synod/cluster';
import type { Pty } from '@synod/pty';
import { startRegisterServer } from '@synod/register-server';
import { loadRegisterConfig } from '@synod/tokens';
import { Workbench } from '../test/workbench.js';

let bench: Workbench;
beforeEach(async () => {
  bench = await Workbench.make();
});
afterEach(() => bench.close());

/** Types a line, waits until it would be accepted, and runs it. */
async function run(pty: Pty, line: string, answer: string): Promise<void> {
  pty.press(line);
  await pty.shows('✓ Enter');
  pty.press('\r');
  await pty.shows(answer);
  pty.press('\u001b');
  await pty.until((screen) => !screen.some((row) => row.includes('Esc closes')));
}

test('money is moved and taken back by typed commands, and the arrows say what they carried', async () => {
  await bench.write('file.csv', '');
  const pty = bench.openOn({ env: { CI: 'true' } }, 'up', '--servers', '3', 'file.csv');
  await pty.shows('3 of 3 up');
  await run(pty, 'Transfer S3 S2 40', 'S3 → S2: 40  [m1] local');
  await run(pty, 'transfer S2 S1 120', 'S2 → S1: 120  [m2] consensus');
  pty.press('t');
  await pty.shows('ms commit');
  pty.press('/pr\r\r');
  await pty.shows('S3 #1  S3 → S2: 40');
  // What S2 does on a promise depends on whose disk is faster. What S3 does on the prepare, a row earlier, does not.
  pty.press('\u001b[D');
  await pty.shows('S3 promised ballot (1, S2), because it had promised no higher one');
  pty.press('c');
  await run(pty, 'Transfer S1 S3 290', 'Withdraw S1 m3 takes it back');
  await run(pty, 'Withdraw S1 m3', 'is withdrawn');
  await run(pty, 'Withdraw S1 m3', 'S1 has no pending transfer m3: it has none');
});

test('5 and Enter while a set plays play the next set, and exit quits', async () => {
  await bench.write('file.csv', '1,"(S1, S2, 1)","[S1, S2]"\n2,"(S2, S1, 1)","[S1, S2]"\n3,"(S2, S1, 1)","[S1, S2]"\n');
  const pty = bench.open('up', '--servers', '2', 'file.csv');
  await pty.shows('2 of 2 up');
  pty.press('5\r5\r5\r');
  await pty.shows('Set 3, live');
  pty.press('exit\r');
  await bench.untilNoServers();
});

test('a withdrawn transfer of the file is not reported as paid', async () => {
  await bench.write('file.csv', '1,"(S1, S2, 150)","[S1, S2]"\n2,"(S2, S1, 1)","[S1, S2]"\n');
  const synod = bench.start('up', '--servers', '2', 'file.csv');
  expect(await synod.ask('5')).toContain('still pending: 1-1');
  expect(await synod.ask('Withdraw S1 1-2')).toBe('S1 has no pending transfer 1-2: pending are 1-1');
  expect(await synod.ask('Withdraw S1 1-1')).toBe('S1 → S2: 150  [1-1] is withdrawn, and will never be paid.');
  expect(await synod.ask('5')).not.toContain('1-1');
});

test('an open terminal UI follows a layout that adds a node and a token, and a silence marks only its token', async () => {
  const [a, b, c] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`) as [string, string, string];
  const first = { token: 101, writer: a, readers: [b] };
  await bench.write('before.yaml', JSON.stringify([first]));
  await bench.write('after.yaml', JSON.stringify([first, { token: 103, writer: b, readers: [a, c] }]));
  const pty = bench.openOn({ columns: 120, rows: 40 }, 'up', '--registers', 'before.yaml', '--no-ledger');
  await pty.shows('2 of 2 up');
  pty.press('r');
  await pty.shows('1 token');
  const config = await loadRegisterConfig(join(bench.folder, 'after.yaml'));
  const joined = await startRegisterServer({ config, id: c, dataDirectory: join(bench.folder, 'joined') });
  try {
    expect(await bench.run('cluster', 'apply', 'after.yaml', '--connect', a)).toMatchObject({ code: 0 });
    await pty.shows('3 of 3 up');
    await pty.shows('2 tokens');
    await run(pty, 'WriteToken 103 abc 1 5 25', 'token 103 "abc"');
    await run(pty, `ReadToken 103 ${c}`, 'final x=15');
    await pty.shows('✓ 3/3');
    await run(pty, `Silence ${a} 103`, 'is silent');
    await run(pty, 'WriteToken 101 xyz 1 5 25', 'token 101 "xyz"');
    await pty.shows('✓ 2/2');
    await run(pty, `CrashServer ${a}`, 'was killed');
    await run(pty, 'Tokens', 'token 103: all 3 replicas hold');
    await run(pty, `RestartServer ${a}`, 'is ready');
    pty.press(`CrashServer ${c}`);
    await pty.shows(`${c} was started elsewhere`);
  } finally {
    await joined.stop();
  }
});
