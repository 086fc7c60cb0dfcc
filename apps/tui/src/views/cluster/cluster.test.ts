import { describe, expect, test } from '@jest/globals';
import { after, failover, freshBank, played, playing, report } from '../../../test/bank.js';
import { NotedCommands, rowsWithTokens } from '../../../test/commands.js';
import { small } from '../../../test/frame.js';
import { rendered } from '../../../test/ink-screen.js';
import { performanceOf } from '../../../test/performance.js';
import { bothSystems, copies, nodeReport, tokenCluster } from '../../../test/tokens.js';
import { screen, screenLayout, wantOf } from '../../chrome/screen.js';
import { textOf } from '../../layout/line.js';
import type { News } from '../../model/input.js';
import { emptyModel, type Model } from '../../model/model.js';
import { newUi, withView, type Ui } from '../../ui/ui.js';
import { freshView } from '../view.js';

const commands = new NotedCommands(rowsWithTokens);
const wide = { columns: 140, rows: 39 };
const both = after(emptyModel, ...bothSystems(), ...copies({ T1: 2, T2: 2, T3: 1 }));
const result = { number: 1, scroll: 0 };

function draw(model: Model, changes: Partial<Ui> = {}, offered = commands): string {
  return rendered(screenLayout(model, { ...newUi(small), ...changes }, offered)).join('\n');
}

test.each([small, wide, { columns: 60, rows: 17 }])('shares a screen of $columns×$rows between its panes', (size) => {
  expect(draw(both, { size })).toMatchSnapshot();
});

test('counts the servers of each system by themselves, also one that has never answered', () => {
  const news = bothSystems().filter((one) => one.type !== 'register-report' || one.report.node !== 'T3');
  expect(draw(after(emptyModel, ...news))).toContain('bank ● 5 of 5 up   tokens ● 2 of 3 up');
});

test('a selected row has no colours, and its bar of money is not inverted', () => {
  const rows = screen(played(), newUi(small), commands);
  const selected = rows.find((row) => /^│.S1 /.test(textOf(row)))!;
  const inside = selected.slice(1, -1);
  expect(inside.filter(({ style }) => style !== undefined && style !== 'strong')).toEqual([]);
  expect(textOf(inside.filter(({ inverse }) => !inverse))).toMatch(/^ {2}█[▏▎▍▌▋▊▉] {5}$/);
});

describe('the sum of the money', () => {
  test('includes what is in no block yet', () => {
    expect(draw(played())).toContain('500 = 425 spendable + 75 paid by S1, in no block yet');
  });

  test('is not claimed while a server is down, or lacks blocks', () => {
    expect(draw(failover())).toContain('the money of S1 is unknown');
    expect(draw(after(played(), report('S5')))).toContain('in no block yet; blocks are missing at S5');
  });
});

test.each([
  ['PrintLog S1', 2, ['Bank', 'Tokens']],
  ['PrintLog S1', 6, ['Bank']],
  ['6 T3', 10, ['Tokens']],
])('the result of %s with %d lines leaves the panes %j', (line, length, titles) => {
  const model = after(
    both,
    { type: 'command-began', number: 1, line },
    { type: 'command-ended', number: 1, failed: false, lines: Array<string>(length).fill('output') },
  );
  expect(draw(model, { result }).match(/(?<=╭─ )\w+/g)).toEqual(titles);
});

describe.each([
  ['short names', ['T1', 'T2', 'T3']],
  ['addresses', [1, 2, 3, 4, 5].map((n) => `host.example:${n}`)],
])('of 800 tokens on servers with %s', (_, servers) => {
  const model = after(emptyModel, ...bothSystems(800, servers));

  test.each([0, 400, 1000])('exactly the shown ones are fetched, with the cursor at %d', (cursor) => {
    const ui = withView(newUi(small), { ...freshView, cursor });
    const shown = draw(model, ui).match(/(?<=^.{1,2})\d{3}(?= +\?)/gm)!;
    expect(wantOf(model, ui, commands)).toEqual({ type: 'cells', keys: shown.map((id) => `token/${id}`) });
  });
});

test('a bank that is longer than the screen scrolls to the selected server', () => {
  const model = freshBank(Array.from({ length: 25 }, (_, i) => `S${i + 1}`));
  expect(draw(model, withView(newUi(small), { ...freshView, cursor: 24 }))).toMatch(/Bank: \d+–25 of 25[^]*>S25 /);
});

test('a failed write that only a dead server holds is not shown as the value', () => {
  const killed = { type: 'reach', server: 'T1', reach: 'down', reason: 'killed' } as const;
  const model = after(both, ...copies({ T3: 2 }), ...copies({ T1: 3 }, 'failed'), killed);
  expect(draw(model)).toMatch(/101 +abc .* \? +tag 2 +tag 2 /);
});

describe('a value that only one of three servers is known to hold', () => {
  const model = after(both, ...copies({ T1: 3 }, 'lost'));
  const wrote = (token: string) =>
    after(
      model,
      { type: 'command-began', number: 1, line: `WriteToken ${token} lost 0 10 100` },
      { type: 'command-ended', number: 1, failed: false, lines: [], request: { kind: 'write', token, tag: [3, 'T1'] } },
    );

  test.each(['cluster', 'registers'] as const)('is uncertain in the view %s', (view) => {
    expect(draw(model, { view })).toMatch(/101 .*uncertain: lost/);
  });

  test('is certain if a majority was seen to hold it before, whoever has written it', () => {
    const silences = [{ key: undefined, phase: undefined, active: true }];
    const hidden = ['T2', 'T3'].flatMap((server): News[] => [
      nodeReport(server, { silences }),
      { type: 'cells', server, cells: [], inspected: [] },
    ]);
    expect(draw(after(both, ...hidden))).toMatch(/101 +abc/);
  });

  test('is certain if its write has just succeeded, and the other copies are still being fetched', () => {
    expect(draw(wrote('101'))).not.toContain('uncertain');
    expect(draw(wrote('102'))).toContain('uncertain');
  });
});

test('at 80×24, the menu gives way to all five tokens while a token is the subject', () => {
  const model = after(emptyModel, ...bothSystems(5));
  const ran = (line: string) => after(model, { type: 'command-began', number: 1, line });
  const tokensIn = (drawn: string) => drawn.match(/^│.10\d /gm)?.length;
  expect(tokensIn(draw(model, withView(newUi(small), { ...freshView, cursor: 8 })))).toBe(5);
  expect(tokensIn(draw(ran('ReadToken 101')))).toBe(5);
  expect(draw(ran('PrintLog S1'))).toContain('─ Menu');
});

test('the menu offers CreateToken beside the seven numbered commands', () => {
  expect(draw(both)).toMatch(/╭─ Menu[^]*1 PrintBalance[^]*7 BalanceMap[^]*CreateToken/);
});

test('a cluster without a bank offers none of its views', () => {
  expect(draw(tokenCluster())).not.toMatch(/Ledger|Blocks|Bank/);
  expect(draw(tokenCluster(), { view: 'ledger' })).toContain('This cluster has no bank');
});

test('servers that were started elsewhere are offered no crash and no restart', () => {
  const remote = rowsWithTokens.map((row) =>
    row.name.endsWith('Server') ? { ...row, unavailable: 'elsewhere' } : row,
  );
  expect(draw(both, {}, new NotedCommands(remote))).not.toMatch(/crash|restart/i);
});

test('a running set and a long error are each shown once', () => {
  const running = after(playing(), { type: 'command-began', number: 1, line: '5' });
  expect(draw(running, { size: wide, result }).match(/Set 1/g)).toHaveLength(1);
  const text = 'x'.repeat(60);
  const refused = draw(both, { mode: 'command line', editor: { text, cursor: 0 }, typed: text, isRefused: true });
  expect(refused.match(/unknown command/g)).toHaveLength(1);
});

test("the UI's own streams are not among the calls of the Performance view", () => {
  const performance = performanceOf('S1');
  const method = { ...performance.methods[0]!, method: 'synod.ledger.v1.LedgerService/WatchStatus', failed: 7 };
  const model = after(both, { type: 'performance', report: { ...performance, methods: [method] } });
  expect(draw(model, { view: 'performance' })).toContain('No calls yet');
});
