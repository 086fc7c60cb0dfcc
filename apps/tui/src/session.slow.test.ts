import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import type { Feed, Want } from './feed.js';
import { screen } from './chrome/screen.js';
import { flatten } from './layout/flatten.js';
import { textOf } from './layout/line.js';
import { Session } from './session.js';
import { cluster, event, failover, five, freshBank, noonMs, report, roundMessages } from '../test/bank.js';
import { NotedCommands, rows, rowsWithTokens } from '../test/commands.js';
import { small } from '../test/frame.js';
import { bothSystems, copies, nodeReport } from '../test/tokens.js';
import type { Input, News } from './model/input.js';

class HandFeed implements Feed {
  readonly wants: (Want | undefined)[] = [];
  isOpen = false;
  #deliver: (inputs: readonly Input[]) => void = () => undefined;

  start(deliver: (inputs: readonly Input[]) => void): () => void {
    this.#deliver = deliver;
    this.isOpen = true;
    return () => (this.isOpen = false);
  }

  want(want: Want | undefined): void {
    this.wants.push(want);
  }

  send(...news: readonly News[]): void {
    this.#deliver(news.map((one) => ({ timeMs: noonMs, news: one })));
  }
}

let feed: HandFeed;
let commands: NotedCommands;
let session: Session;
let saved: string[];
let remembered: string[];
let left: number;
let frames: number;

const open = (table = rows) => {
  feed = new HandFeed();
  commands = new NotedCommands(table);
  [saved, remembered, left, frames] = [[], [], 0, 0];
  const around = {
    feed,
    commands,
    save: async (name: string) => `/here/${saved[saved.push(name) - 1]!}`,
    remember: (line: string) => void remembered.push(line),
    leave: () => void left++,
  };
  session = new Session(around, small, ['PrintDB S3']);
  session.subscribe(() => void frames++);
  feed.send(cluster(), ...five.map((server) => report(server)));
};

beforeEach(() => {
  jest.useFakeTimers({ now: noonMs });
  open();
});
afterEach(() => {
  session.close();
  jest.useRealTimers();
});

/** `:`, `Enter`, `Ctrl-C` as keys of one character or by name in angle brackets: `:PrintLog <tab>`. */
function press(keys: string): void {
  for (const [key] of keys.matchAll(/<[^>]+>|./gu)) {
    const isNamed = key.startsWith('<');
    session.press(isNamed ? { name: key.slice(1, -1), text: '' } : { name: key, text: key });
  }
}

const seen = () => {
  const { model, ui } = session.shown();
  return screen(model, ui, commands).map((one) => textOf(one).trimEnd());
};
const last = (n: number) => seen().at(-n);
const settle = () => jest.advanceTimersByTimeAsync(200);

describe('frames', () => {
  test('are drawn at most fifteen times a second, however much is delivered, and the newest is always drawn', () => {
    jest.advanceTimersByTime(1_000);
    const before = frames;
    for (let i = 1; i <= 1_000; i++) {
      feed.send(event(i, 'S1', i, 'transfer-decided', 'S1 → S3: 45 local'));
      jest.advanceTimersByTime(1);
    }
    expect(frames - before).toBeGreaterThanOrEqual(14);
    expect(frames - before).toBeLessThanOrEqual(15);
    jest.advanceTimersByTime(100);
    expect(session.shown().model.eventLog.events.last).toMatchObject({ sequence: 1_000 });
  });

  test('of mere figures are drawn once a second, and the newest is always drawn', () => {
    jest.advanceTimersByTime(2_000);
    const before = frames;
    for (let i = 1; i <= 1_000; i++) {
      feed.send(report('S1', { status: { logLength: i } }));
      jest.advanceTimersByTime(1);
    }
    expect(frames - before).toBe(2); // at once, and a second later
    jest.advanceTimersByTime(1_000);
    expect(session.shown().model.servers[0]!.ledger?.status.logLength).toBe(1_000);
    feed.send(report('S1', { status: { height: 7 } }));
    jest.advanceTimersByTime(100);
    expect(session.shown().model.servers[0]!.ledger?.status.height).toBe(7);
  });

  test('are not drawn while nothing happens: no timer runs', () => {
    jest.advanceTimersByTime(1_000);
    const before = frames;
    expect(jest.getTimerCount()).toBe(0);
    jest.advanceTimersByTime(60_000);
    expect(frames).toBe(before);
  });

  test('of keys are drawn at once', () => {
    press('l');
    expect(last(23 - 1)).toContain('[l Ledger]');
  });
});

test('every view has its key, and Tab goes through all of them', () => {
  feed.send(cluster([...five, 'T1']), nodeReport('T1'));
  for (const key of 'lbgrpetc') {
    press(key);
    expect(seen()[1]).toMatch(new RegExp(`\\[${key} `));
  }
  const views = Array.from({ length: 9 }, () => {
    press('<tab>');
    return session.shown().ui.view;
  });
  expect(new Set(views).size).toBe(8);
  press('<shift+tab>');
  expect(session.shown().ui.view).toBe('cluster');
});

test('a feed hears what a view wants when that changes, and only then', () => {
  press('l');
  press('jjj');
  feed.send(report('S2'));
  jest.advanceTimersByTime(100);
  press('p');
  press('s');
  press('c');
  expect(feed.wants).toEqual([
    { type: 'balances' },
    { type: 'performance', server: 'S1' },
    { type: 'performance', server: 'S2' },
    undefined,
  ]);
});

describe('a command', () => {
  test('is given by number and Enter; its result stands below, and Esc closes it', async () => {
    commands.outcome = { failed: false, lines: ['Set 1, live S1: 0 transfers'] };
    press('5');
    expect(last(2)).toBe(': 5');
    expect(last(1)).toBe(' ✓ Enter play the next set of the file');
    press('<enter>');
    expect(seen().join('\n')).toContain('── 5  … running');
    await settle();
    expect(seen().join('\n')).toContain('── 5  ✓ done');
    expect(seen().join('\n')).toContain('Set 1, live S1: 0 transfers');
    expect([commands.given, remembered]).toEqual([['5'], ['5']]);
    press('<esc>');
    expect(seen().join('\n')).not.toContain('✓ done');
    press('o');
    expect(seen().join('\n')).toContain('✓ done');
  });

  test('may follow Esc at once: the two together look like a key with Alt', async () => {
    press('5<enter>');
    await settle();
    press('<alt+:>PrintLog S2<enter>');
    expect(commands.given).toEqual(['5', 'PrintLog S2']);
    press(':Pr<alt+b>i');
    expect(last(2)).toBe(': Pri');
  });

  test('that fails says so', async () => {
    commands.outcome = { failed: true, lines: ['S2 has crashed'] };
    press(':PrintLog S2<enter>');
    await settle();
    expect(seen().join('\n')).toMatch(/✗ failed[^]*S2 has crashed/);
  });

  test('that is wrong stays to be corrected, and is not given', () => {
    press(':CrashServer S9<enter>');
    expect(last(2)).toBe(': CrashServer S9');
    expect(last(1)).toContain('✗ there is no "S9"');
    expect(commands.given).toEqual([]);
    press('<backspace>2<enter>');
    expect(commands.given).toEqual(['CrashServer S2']);
  });

  test('that is not available here says why, and is not given', () => {
    session.close();
    open([{ ...rows[5]!, unavailable: 'these servers were started elsewhere' }]);
    press(':Crash');
    expect(seen().join('\n')).toContain('⊘ these servers were started elsewhere');
    press('<tab>S1<enter>');
    expect(last(1)).toBe(' ✗ these servers were started elsewhere');
    expect(commands.given).toEqual([]);
  });

  test('is completed by Tab, one candidate after the other', () => {
    press(':crash<tab>');
    expect(last(2)).toBe(': CrashServer');
    press('<tab><tab>');
    expect(last(2)).toBe(': CrashServer S2');
    press('<shift+tab>');
    expect(last(2)).toBe(': CrashServer S1');
    press('<enter>');
    expect(commands.given).toEqual(['CrashServer S1']);
  });

  test('of an earlier run is found with the arrow keys, and what was typed is not lost', () => {
    press(':Pr<up>');
    expect(last(2)).toBe(': PrintDB S3');
    press('<down>');
    expect(last(2)).toBe(': Pr');
  });

  test('is left by Esc, or by deleting from an empty line', () => {
    press(':x<esc>');
    expect(session.shown().ui.mode).toBe('view');
    press(':<backspace>');
    expect(session.shown().ui.mode).toBe('view');
  });
});

describe('a command that is typed without a colon', () => {
  const all = { ...rows[4]!, number: undefined, name: 'all', usage: 'all' };
  const lines = [
    'all',
    'CrashServer S5',
    'crashserver S5',
    'printlog S5',
    'RESTARTSERVER S5',
    'connect S5',
    'performance S5',
    'nextiteration',
    'balancemap S5',
  ];

  test.each([...'clbgrpet'])('runs in the view %s, and leaves that view as it was', (key) => {
    session.close();
    open([...rows, all]);
    for (const line of lines) {
      press(key);
      const { view, views } = session.shown().ui;
      press(`${line}<enter>`);
      expect(session.shown().ui).toMatchObject({ view, views });
    }
    expect(commands.given).toEqual(lines);
    expect([saved, left]).toEqual([[], 0]);
  });

  test.each(['get 5', 't 5', 'restart S2'])('keeps all of %j, although its first word consists of keys', (line) => {
    const { view } = session.shown().ui;
    press(line);
    expect(session.shown().ui).toMatchObject({ view, editor: { text: line } });
  });

  test('runs from the help, which lists it', () => {
    press('?CrashServer S5<enter>help<enter>');
    expect([commands.given, session.shown().ui.mode]).toEqual([['CrashServer S5'], 'help']);
  });

  test.each(['CrashSever S5', 'pirntlog S5', 'kill 5', 'Élan 5'])(
    '%s is refused, and its digit plays no set',
    (line) => {
      press(`${line}<enter>`);
      expect(commands.given).toEqual([]);
      expect(last(1)).toContain('✗ unknown command');
    },
  );

  test('is filled in when it is pasted, and waits for Enter', () => {
    session.press({ name: 'paste', text: ': CrashServer S5' });
    expect([last(2), commands.given]).toEqual([': CrashServer S5', []]);
  });

  test.each([...'clbgrpet'])('exit quits from the view %s', (key) => {
    press(`${key}exit<enter>`);
    expect(left).toBe(1);
  });

  test('is completed behind its number and name', () => {
    press('6. CrashServer S3<backspace><tab>');
    expect(last(2)).toBe(': 6. CrashServer S1');
  });
});

describe('commands in a row', () => {
  const paste = (...lines: string[]): void => session.press({ name: 'paste', text: lines.join(' '), lines });

  test('one that cannot run yet leaves the command line, and runs after the earlier ones', async () => {
    Object.assign(commands, { isUntimely: () => commands.given.length > 0 });
    press('5<enter>5<enter>5<enter>');
    expect([commands.given, last(2)]).toEqual([['5'], '… runs next: 5 ↵ 5']);
    await jest.advanceTimersByTimeAsync(0);
    expect(commands.given).toEqual(['5', '5', '5']);
  });

  test('a number replaces one that was refused', () => {
    press('2<enter>5<enter>');
    expect(commands.given).toEqual(['5']);
  });

  test('pasted lines wait for Enter, and then run one at a time', async () => {
    paste('5', '');
    paste(': PrintLog S1', 'exit', '5');
    expect(commands.given).toEqual([]);
    press('<enter>');
    expect(commands.given).toEqual(['5']);
    await jest.advanceTimersByTimeAsync(0);
    expect([commands.given, left]).toEqual([['5', 'PrintLog S1'], 1]);
  });

  test('a failure drops the lines after it, and names them', async () => {
    commands.outcome = { failed: true, lines: ['no'] };
    paste('5', '6 S1');
    press('<enter>');
    await jest.advanceTimersByTimeAsync(0);
    expect([commands.given, last(2)]).toEqual([['5'], '✗ not run, because 5 failed: 6 S1']);
  });
});

describe('a key for the selected server', () => {
  test.each([
    ['x', 'CrashServer S2'],
    ['v', 'RestartServer S2'],
    ['m', 'Disconnect S2'],
  ])('%s only fills in %s, and Enter runs it', (key, line) => {
    press(`j${key}`);
    expect([last(2), commands.given]).toEqual([`: ${line}`, []]);
    press('<enter>');
    expect(commands.given).toEqual([line]);
  });

  test('m silences a node of the registers, or lifts its silence', () => {
    const silences = [{ key: 'a', phase: undefined, active: true }];
    feed.send(nodeReport('S1'), nodeReport('S2', { silences }));
    press('m');
    expect(last(2)).toBe(': Silence S1');
    press('<esc>jm');
    expect(last(2)).toBe(': Unsilence S2');
  });
});

test('Enter in the timeline opens the newest row, and the command line while there is none', () => {
  press('t<enter>');
  expect(session.shown().ui.mode).toBe('command line');
  feed.send({ type: 'messages', messages: roundMessages({ round: 1, leader: 'S1', height: 1 }), missed: 0 });
  press('<esc><enter>');
  expect(seen().join('\n')).toContain('commit S1 → S2');
  press('<left>');
  expect(seen().join('\n')).toContain('accepted S2 → S1');
  press('<esc>');
  expect(seen()[2]).toContain('Timeline');
});

describe('leaving', () => {
  test.each(['q', '<ctrl+c>', ':quit<enter>', ':q<enter>', ':<ctrl+c>', '?<ctrl+c>', 't/<ctrl+c>'])(
    'with %s',
    (keys) => {
      press(keys);
      expect(left).toBe(1);
    },
  );

  test('with q where the terminal is too small, also from a line that can not be seen; other keys do nothing', () => {
    press(':CrashServer S1');
    session.resize({ columns: 39, rows: 23 });
    press('2<enter><esc>');
    expect([commands.given, session.shown().ui.editor.text, left]).toEqual([[], 'CrashServer S1', 0]);
    press('q');
    expect(left).toBe(1);
  });

  test('nothing is delivered or drawn afterwards', () => {
    feed.send(report('S1'));
    session.close();
    const before = frames;
    jest.advanceTimersByTime(1_000);
    expect([feed.isOpen, frames, jest.getTimerCount()]).toEqual([false, before, 0]);
  });
});

describe('filters', () => {
  test('work while they are typed, stay with Enter, go with Esc', () => {
    press('e/abc');
    expect(seen().join('\n')).toContain('filter "abc"');
    press('<enter>');
    expect(seen().join('\n')).toContain('filter "abc"');
    press('c');
    press('e<esc>');
    expect(seen().join('\n')).not.toContain('filter "');
    press('/xyz<esc>');
    expect(seen().join('\n')).not.toContain('filter "');
  });

  test('of server and level go round', () => {
    press('e');
    const about = () => seen()[2]!.trim();
    const shown = Array.from({ length: 7 }, () => {
      press('s');
      return /Events: ([^,]+),/.exec(about())![1];
    });
    expect(shown).toEqual([...five, 'all servers', 'S1']);
    press('v');
    expect(about()).toContain('warn and above');
    press('vv');
    expect(about()).toContain('all levels');
  });
});

describe('export', () => {
  test('writes the timeline as SVG and JSON, and says where', async () => {
    press('tx');
    await settle();
    const stem = `synod-timeline-${new Date(noonMs).toISOString().replace(/[:.]/g, '-')}`;
    expect(saved).toEqual([`${stem}.svg`, `${stem}.json`]);
    expect(last(2)).toContain('✓ exported: /here/synod-timeline-');
  });

  test('that fails says why', async () => {
    session.close();
    session = new Session(
      {
        feed,
        commands,
        save: () => Promise.reject(new Error('EACCES: permission denied')),
        remember: () => undefined,
        leave: () => undefined,
      },
      small,
    );
    press('tx');
    await settle();
    expect(last(2)).toBe('✗ export failed: EACCES: permission denied');
  });
});

test('help is opened with ?, scrolled, and closed with Esc', () => {
  press('b?');
  expect(seen()[2]).toContain('Keys');
  expect(seen()[3]).toContain('In Blocks');
  press('<down><down>');
  expect(seen()[3]).not.toContain('In Blocks');
  press('<pagedown><pagedown><pagedown><pagedown><pagedown>');
  expect(seen().join('\n')).toContain('Symbols: ● up');
  press('<esc>');
  expect(session.shown().ui).toMatchObject({ mode: 'view', view: 'blocks' });
});

test('a terminal that changes its size is filled again', () => {
  session.resize({ columns: 120, rows: 39 });
  expect(screen(session.shown().model, session.shown().ui, commands)).toHaveLength(39);
});

test('Enter opens a block, Esc closes it, in Blocks; elsewhere it begins a command', () => {
  feed.send(...failover().servers.map(({ ledger }): News => ({ type: 'ledger-report', report: ledger! })));
  press('b<enter>');
  expect(seen()[2]).toContain('Block 2');
  press('<esc>');
  expect(seen()[2]).toContain('Blocks: 2 blocks');
  press('l<enter>');
  expect(session.shown().ui.mode).toBe('command line');
});

test('a session that begins with nothing shows that it waits', () => {
  session.close();
  open();
  expect(freshBank().servers).toHaveLength(5);
  session = new Session(
    { feed: new HandFeed(), commands, save: async (name) => name, remember: () => undefined, leave: () => undefined },
    small,
  );
  expect(seen().join('\n')).toContain('waiting for the servers');
});

test('a search shows its progress with its result closed, and Ctrl-X cancels it and shows the outcome', async () => {
  session.commands.run = (_line, search) =>
    new Promise((resolve) => {
      search!.onProgress('searching 9 numbers');
      search!.signal.addEventListener('abort', () => resolve({ failed: true, lines: ['outcome unknown'] }));
    });
  const drawn = () => flatten(session.layout()).map(textOf).join('\n');
  press(':PrintDB S3<enter><esc>');
  expect(drawn()).toContain('Ctrl-X cancels  searching 9 numbers');
  press('<ctrl+x>');
  await jest.advanceTimersByTimeAsync(100);
  expect(drawn()).toContain('outcome unknown');
  expect(drawn()).not.toContain('searching');
});

test('the error of a refused line is shown in full if the footer is too narrow for it', () => {
  session.commands.check = () => ({ ok: false, text: `${'long '.repeat(20)}advice` });
  press(':PrintDB X<enter>');
  expect(flatten(session.layout()).map(textOf).join()).toContain('advice');
});

describe('a long result', () => {
  beforeEach(async () => {
    commands.outcome = { failed: false, lines: Array.from({ length: 200 }, (_, i) => `line ${i + 1}`) };
    press(':PrintDB S3<enter>');
    await settle();
  });

  test('has all rows between the tabs and the command line', () => {
    expect(seen()[2]).toContain('1–18 of 200');
    expect(last(3)).toBe('line 18');
  });

  test('goes to its last line with End, and back with Home', () => {
    press('<end>');
    expect(last(3)).toBe('line 200');
    press('<home>');
    expect(seen()[3]).toBe('line 1');
  });

  test('takes the keys that would move in the hidden view', () => {
    press(' jjk');
    expect(seen()[3]).toBe('line 20');
  });

  test.each(['e', 'c', '<tab>'])('gives way to the view that %s asks for', (key) => {
    press(key);
    expect(seen()).not.toContain('line 1');
    press('<esc>o');
    expect(seen()).toContain('line 1');
  });
});

test('End and Home scroll the help', () => {
  press('b?<end>');
  expect(last(5)).toContain('Symbols: ● up');
  press('<home>');
  expect(seen()[3]).toContain('In Blocks');
});

test('several long notes are shown whole without a key, and o brings them back', async () => {
  const lines = ['a', 'b', 'c', 'd', 'e'].map((name) => `${name}.csv: ${'word '.repeat(35)}end of ${name}`);
  const text = (): string => seen().join(' ');
  feed.send({ type: 'notes', lines });
  await settle();
  for (const note of lines) expect(text()).toContain(note);
  press('<esc>');
  expect(text()).not.toContain('a.csv');
  press('o');
  expect(text()).toContain('a.csv');
});

test('a notice appears in any view, and the events list all that came with it', async () => {
  press('b');
  feed.send({ type: 'notice', lines: ['Paid one'] });
  await settle();
  expect(last(2)).toBe('Paid one');
  feed.send({ type: 'notice', lines: ['Paid two', 'Paid three'] });
  await settle();
  expect(last(2)).toBe('Paid two, and 1 more; e lists all');
  press('e');
  expect(seen().slice(0, -2).join('\n')).toMatch(/Paid one.*\n.*Paid two.*\n.*Paid three/);
});

test('Tab skips the views that the cluster cannot fill, and their keys say what is missing', () => {
  press('g<tab>');
  expect(session.shown().ui.view).toBe('performance');
  press('r');
  expect(seen()[1]).not.toContain('Tokens');
  expect(seen()[2]).toContain('This cluster has no tokens');
});

describe('on a selected token', () => {
  beforeEach(() => {
    open(rowsWithTokens);
    feed.send(...bothSystems(), ...copies({ T1: 1, T2: 1, T3: 1 }, 'two words'));
  });

  test.each(['<end>', 'r'])('reached by %s, keys fill in its commands and run nothing', (keys) => {
    press(`${keys}f`);
    expect(last(2)).toBe(': ReadToken 101');
    press('<esc>w');
    expect(last(2)).toBe(': WriteToken 101 "two words" 0 10 100');
    expect(commands.given).toEqual([]);
  });

  test('a command that begins with w can still be typed in lower case', () => {
    press('<end>writetoken 101');
    expect(last(2)).toBe(': writetoken 101');
  });

  test('the row above it is the last token server', () => {
    press('<end><up>x');
    expect(last(2)).toBe(': CrashServer T3');
  });
});
