import assert from 'node:assert/strict';
import { describe, expect, test } from '@jest/globals';
import { after, cluster, five, freshBank, noonMs, played, report } from '../../test/bank.js';
import { NotedCommands, rowsWithTokens } from '../../test/commands.js';
import { small, viewFrame } from '../../test/frame.js';
import { bothSystems, copies, nodeReport } from '../../test/tokens.js';
import { textOf, type Size } from '../layout/line.js';
import type { News } from '../model/input.js';
import { emptyModel, type Model } from '../model/model.js';
import { act } from '../ui/act.js';
import { placesOf } from '../ui/places.js';
import { newUi, withView, type Ui } from '../ui/ui.js';
import { freshView, viewIds } from '../views/view.js';
import { screen } from './screen.js';

const commands = new NotedCommands(rowsWithTokens);
const sizes = [small, { columns: 140, rows: 39 }, { columns: 60, rows: 17 }];
const plan = { type: 'plan', source: 'test.csv', sets: 2, begun: 0 } as const;
const both = after(emptyModel, ...bothSystems(), plan, ...copies({ T1: 1, T2: 1, T3: 1 }));
const result = { number: 1, scroll: 0 };

function draw(model: Model, size: Size = small, changes: Partial<Ui> = {}): string {
  const lines = screen(model, { ...newUi(size), ...changes }, commands);
  return lines.map((line) => textOf(line).trimEnd()).join('\n');
}

function ran(line: string, lines: string[], failed = false): News[] {
  return [
    { type: 'command-began', number: 1, line },
    { type: 'command-ended', number: 1, failed, lines },
  ];
}

const killed = (server: string): News => ({ type: 'reach', server, reach: 'down', reason: 'killed' });
const cutOff = (server: string): News =>
  nodeReport(server, { peers: [{ node: 'T3', linked: false, knowsThis: true }] });

/** Where the panes and the titles of the columns are. */
function landmarks(text: string): string[] {
  return text.split('\n').flatMap((line, row) => {
    const marks = line.matchAll(
      /[╭╰]|─ [A-Z]\w+(?=[: ]+[a-z─])(?! at)|(?<= {2})spendable|pending {2}|last round|T\d(?= [●◌✗◐])/g,
    );
    return [...marks].map((mark) => `${mark[0]} at ${row}:${mark.index}`);
  });
}

describe.each(sizes)('at $columns×$rows', (size) => {
  test.each<[string, News[]]>([
    ['a long explanation', ['S2', 'S3', 'S4', 'T2', 'T3'].map(killed)],
    ['long states', [report('S2', { status: { connected: [] } }), cutOff('T1')]],
    ['a pending transfer', [report('S1', { status: { pending: 3 } })]],
    ['a copy that is behind', copies({ T1: 2, T2: 2 }, 'a long name '.repeat(9))],
    ['a set', [{ type: 'set-began', set: '1', live: five, total: 3 }]],
  ])('%s moves no pane and no column', (_, news) => {
    expect(landmarks(draw(after(both, ...news), size))).toEqual(landmarks(draw(both, size)));
  });

  test('a long error covers the lowest rows and moves nothing', () => {
    const text = 'x'.repeat(100);
    const refused = draw(both, size, {
      mode: 'command line',
      editor: { text, cursor: 0 },
      typed: text,
      isRefused: true,
    });
    const upperRows = (drawn: string) => drawn.split('\n').slice(0, -6);
    expect(refused).toContain('unknown command');
    expect(upperRows(refused)).toEqual(upperRows(draw(both, size)));
  });

  test.each(viewIds.slice(1))('the view %s has a frame with a title, and a named tab', (view) => {
    const lines = draw(both, size, { view }).split('\n');
    expect(lines[1]).toMatch(/\[\w \w+\]/);
    expect(lines[2]).toMatch(/^╭─ \w+: .*╮$/);
    expect(lines.slice(3, -3).filter((line) => !/^│.*│$/.test(line))).toEqual([]);
    expect(lines.at(-3)).toMatch(/^╰─+╯$/);
  });
});

test('one more row or column never takes a pane, a frame or a column away (large)', () => {
  const parts = [
    'Bank',
    'Tokens:',
    'Menu',
    '╭',
    '█',
    'pending',
    'last round',
    ' 101 ',
    'Transfers',
    '─ Events',
    '<id>',
  ];
  const shownAt = (columns: number, rows: number) => {
    const text = draw(both, { columns, rows });
    return parts.filter((part) => text.includes(part));
  };
  for (const columns of [50, 60, 79, 80, 110, 139, 179, 180]) {
    for (let rows = 12; rows < 42; rows++) {
      const larger = [shownAt(columns + 1, rows), shownAt(columns, rows + 1)];
      const lost = shownAt(columns, rows).filter((part) => !larger.every((shown) => shown.includes(part)));
      assert.deepEqual(lost, [], `${lost.join()} after ${columns}×${rows}`);
    }
  }
});

test('at 60×18 both systems are shown', () => {
  expect(draw(both, sizes[2])).toMatch(/S5 100[^]*101 +abc/);
});

test.each([2, 3, 9, 800])('at 80×24, %i tokens scroll in their pane, and move no frame and no column', (count) => {
  const model = after(both, ...bothSystems(count));
  const frames = (text: string) => text.split('\n').map((line) => line[0]);
  expect(frames(draw(model))).toEqual(frames(draw(both)));
  expect(draw(model).split('\n').slice(0, 11)).toEqual(draw(both).split('\n').slice(0, 11));
  const atEnd = withView(newUi(small), { ...freshView, cursor: 1_000 });
  expect(draw(model)).toContain(`╭─ Tokens: 1–1 of ${count} `);
  expect(draw(model, small, atEnd)).toContain(`>${100 + count} `);
});

test('after a refused write, the explanation gives the state of a named token', () => {
  const refused = after(both, ...ran('WriteToken 101 xyz 0 10 100000000', ['too long'], true));
  expect(draw(refused, small, { result })).toContain('Token 101 has tag 1 on 3 of 3 servers.');
});

test('a bank with earlier payments warns before set 1, and a new one does not', () => {
  expect(draw(after(both, { ...plan, hasEarlierPayments: true }))).toContain('it would be paid again.');
  expect(draw(both)).not.toContain('paid again');
});

test('with a layout, token servers that have not answered yet are not in the bank', () => {
  const layout = bothSystems().at(-1)!;
  expect(draw(after(emptyModel, layout, cluster([...five, 'T1', 'T2', 'T3'])))).toMatch(/bank . 0 of 5 up +tokens/);
});

test('the header says in full that a majority is cut off', () => {
  expect(draw(after(both, cutOff('T1'), killed('T2'), killed('T3')))).toContain('1 of 3 running, cut off');
});

test('the timeline names a server that is disconnected', () => {
  const model = after(freshBank(), report('S2', { status: { connected: [] } }));
  expect(viewFrame('timeline', model)).toContain('S2 cut off');
});

test('the log is not called empty while a server is down', () => {
  const logs = five.map((server): News => ({ type: 'log', log: { server, height: 0, entries: [], pending: [] } }));
  expect(viewFrame('log', after(freshBank(), ...logs))).toContain('every transfer is in a block');
  expect(viewFrame('log', after(freshBank(), ...logs, killed('S1')))).not.toContain('every transfer');
});

test('the transfers of a set are listed in the order of the file', () => {
  const decided = ['2-10', '2-9'].map((id): News => {
    return { type: 'decided', row: { id, transfer: 'S1 → S2: 1', fate: 'local', reason: '' } };
  });
  const model = after(played(), { type: 'set-began', set: '2', live: five, total: 2 }, ...decided);
  expect(draw(model, sizes[1]).match(/2-\d+/g)).toEqual(['2-9', '2-10']);
});

describe('in a result', () => {
  const content = '"abc" [0, 10, 100)  partial x=4 (hash 2207634929195471568)';

  test('a row of a table stays on one line, and scrolling shows what was shortened', () => {
    const model = after(both, ...ran('Tokens', [`  T1       writer  1@T1  ${content}`]));
    expect(draw(model, small, { result })).toMatch(/^ {2}T1 .* partial x=4 \(hash 2207…\)$/m);
    const ui = { ...newUi(small), result };
    expect(placesOf(ui, model)).toContain('wide result');
    const scrolled = act(ui, { type: 'pan', by: 1 }, { model, commands: commands.rows }).ui;
    expect(draw(model, small, scrolled)).toContain(content);
  });

  test('a long line breaks between its fields', () => {
    const final = 'final x=70 (hash 60570345165277511)  tag 1@T1';
    const model = after(both, ...ran('ReadToken 101', [`token 101 ${content}  ${final}`]));
    expect(draw(model, small, { result })).toContain(`${content}\n${final}`);
  });

  test('a long command does not hide its outcome', () => {
    expect(draw(after(both, ...ran('x'.repeat(90), ['no'], true)), small, { result })).toContain('…  ✗ failed');
  });
});

test('what several servers report alike is one row, unless it happens again or one server is chosen', () => {
  const about = { level: 'info', kind: 'link-down', message: 'the link to S3 is down', fields: {} } as const;
  const reports = ['S2', 'S1', 'S4', 'S1'].map((server, i): News => {
    return { type: 'event', missed: 0, event: { ...about, server, sequence: i + 1, timeMs: noonMs + i } };
  });
  const model = after(freshBank(), ...reports);
  const rowsIn = (text: string) => text.match(/is down( +\(.*\))?/g);
  expect(rowsIn(viewFrame('events', model))).toEqual(['is down  (S1 S2 S4)', 'is down']);
  expect(rowsIn(draw(model, sizes[1]))).toEqual(['is down  (S1 S2 S4)', 'is down']);
  expect(rowsIn(viewFrame('events', model, { server: 'S4' }))).toEqual(['is down']);
});
