import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { Newcomer } from '../test/newcomer.js';
import { Workbench } from '../test/workbench.js';

// `Newcomer` gives up on each screen by itself, and shows what came instead. This limit must not come before that.
jest.setTimeout(600_000);

let bench: Workbench;
beforeEach(async () => {
  bench = await Workbench.make();
});
afterEach(() => bench.close());

/** Where the frames, the titles of the columns and the Next line are. */
function placesIn(screen: string): string[] {
  return screen.split('\n').flatMap((line, row) => {
    const marks = line.matchAll(/╭─ \w+|╰|(?<= {2})spendable|pending {2}|last round(?= *│)|T\d(?= [●✗◐○↻◌])|^ Next /g);
    return [...marks].map((mark) => `${mark[0]} at ${row}:${mark.index}`);
  });
}

async function followTour(size: { columns: number; rows: number }): Promise<void> {
  const person = new Newcomer(bench.openOn(size, 'up', '--tokens'));
  const places = placesIn(await person.sees('5 of 5 up', '3 of 3 up', 'never written', '5 Enter', 'q quit'));
  expect(places.join()).toMatch(/╭─ Bank.*pending.*╭─ Tokens.*T3.*╭─ Menu.*Next/);
  person.press('5\r', '5 Enter');
  for (const [seen, command] of [
    ['a round of Paxos', 'WriteToken 101 abc 0 10 100'],
    [/tag 1, writer +tag 1 +tag 1 /, 'CrashServer T3'],
    ['T3 ✗ down', 'WriteToken 101 xyz 0 10 100'],
    ['has missed that write', 'RestartServer T3'],
    ['tag 1, behind', 'ReadToken 101 T3'],
    [/tag 2, writer +tag 2 +tag 2 /, 'Silence T3'],
    ['T3 ◐ silent', 'ReadToken 101 T1'],
    ['does not need T3', 'Unsilence T3'],
    ['3 of 3 servers of token 101 run', 'CrashServer T3'],
    ['2 of 3 servers of token 101 run', 'CrashServer T2'],
    ['No majority is left for token 101', 'WriteToken 101 lost 0 10 100'],
    ['uncertain: lost', 'RestartServer T2'],
    ['uncertain: lost', 'RestartServer T3'],
    ['are legal until a read settles it', 'ReadToken 101 T1'],
    [/lost \[0, 10, 100\) +tag 3, writer +tag 3 +tag 3 /, '5 Enter plays set 2'],
  ] as const) {
    await person.sees(seen, command, command === 'RestartServer T2' ? '✗ failed' : '✓ done');
    await person.closes();
    expect(placesIn(await person.sees(seen, command, 'q quit'))).toEqual(places);
    if (!command.startsWith('5')) person.press(`${command}\r`, command);
  }
}

test('the Next line leads through both systems at 80×24, and no pane or column moves', () =>
  followTour({ columns: 80, rows: 24 }));

test('the Next line leads through both systems at 140×40, and no pane or column moves', () =>
  followTour({ columns: 140, rows: 40 }));

test('a resume on a bank that has been paid warns before set 1, and never counts token servers as the bank', async () => {
  const first = bench.start('up', '--data', 'data');
  await first.shows('CrashServer <server>');
  await first.ask('5');
  first.type('quit');
  await first.exit;
  const pty = bench.open('up', '--tokens', '--data', 'data');
  const headers = new Set<string>();
  await pty.until((screen) => {
    headers.add(screen[0] ?? '');
    return screen.some((line) => line.includes('set 1 is among them, it would be paid again'));
  });
  expect([...headers].filter((header) => header.includes('of 8'))).toEqual([]);
});
