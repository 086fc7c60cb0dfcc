// The keys that filter a result or act on the terminal, and the completion of `StartOver`.
import { afterEach, describe, expect, jest, test } from '@jest/globals';
import { cluster, five, noonMs, report } from '../test/bank.js';
import { NotedCommands, rows, startOverRow } from '../test/commands.js';
import { small } from '../test/frame.js';
import { helpLines } from './chrome/help.js';
import { screen } from './chrome/screen.js';
import { complete } from './input/completion.js';
import { textOf } from './layout/line.js';
import { Session } from './session.js';

let session: Session | undefined;
afterEach(() => session?.close());

function open(suspend?: () => void) {
  const commands = new NotedCommands();
  const feed = { start: () => () => {}, want() {} };
  const opened = new Session({ feed, commands, save: async () => '', remember() {}, leave() {}, suspend }, small);
  session = opened;
  opened.deliver([cluster(), ...five.map((server) => report(server))].map((news) => ({ timeMs: noonMs, news })));

  /** Named keys stand in angle brackets. */
  function press(keys: string): void {
    for (const [key] of keys.matchAll(/<[^>]+>|./gu)) {
      opened.press(key.startsWith('<') ? { name: key.slice(1, -1), text: '' } : { name: key, text: key });
    }
  }
  const seen = () => screen(opened.shown().model, opened.shown().ui, commands).map(textOf).join('\n');
  const help = () => helpLines(opened.shown().ui, { model: opened.shown().model, commands: rows }).map(textOf).join();
  return { commands, press, seen, help };
}

const endOfCommand = () => new Promise((resolve) => setImmediate(resolve));

test('in a long result, /5 Enter filters and plays no set; Esc clears the filter, and then closes', async () => {
  const { commands, press, seen } = open();
  commands.outcome = { failed: false, lines: Array.from({ length: 40 }, (_, i) => `row ${i}`) };
  press(':PrintDB all<enter>');
  await endOfCommand();

  press('/5<enter>');
  expect(commands.given).toEqual(['PrintDB all']);
  expect(seen().match(/row \d+/g)).toEqual(['row 5', 'row 15', 'row 25', 'row 35']);
  press('<esc>');
  expect(seen()).toContain('row 0');
  press('<esc>');
  expect(seen()).not.toContain('row 0');
});

describe('Ctrl-Z', () => {
  test('is refused while a command runs, and suspends after it', async () => {
    const suspend = jest.fn();
    const { press, seen } = open(suspend);
    press('5<enter><ctrl+z>');
    expect(seen()).toContain('not suspended');
    expect(suspend).not.toHaveBeenCalled();
    await endOfCommand();
    press('<ctrl+z>');
    expect(suspend).toHaveBeenCalledTimes(1);
  });

  test('is in the help where it works', () => {
    expect(open(() => {}).help()).toContain('Ctrl-Z');
  });

  test('is not in the help where it does nothing, as on Windows', () => {
    const { help } = open(undefined);
    expect(help()).toContain('Ctrl-L');
    expect(help()).not.toContain('Ctrl-Z');
  });
});

test.each([
  ['sta', 'RestartServer '],
  ['start', 'RestartServer '],
  ['starto', 'StartOver '],
  ['over', 'StartOver '],
])('%j completes only to %j', (typed, line) => {
  expect(complete(typed, [...rows, startOverRow]).map((candidate) => candidate.line)).toEqual([line]);
});
