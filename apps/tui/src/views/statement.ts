import type { AccountBalance, Movement } from '@synod/ledger';
import { line, type Line, type Size } from '../layout/line.js';
import type { PaneContent } from '../layout/pane.js';
import { table, type Column } from '../layout/table.js';
import { count } from '../layout/text.js';
import { clamp, showWindow } from '../layout/window.js';
import { serverOf, type Model } from '../model/model.js';

const columns: readonly Column[] = [
  { title: 'number', align: 'right', priority: 2 },
  { title: 'time (UTC)' },
  { title: 'block', align: 'right', priority: 2 },
  { title: 'id', max: 20, priority: 1 },
  { title: 'other', max: 24 },
  { title: 'amount', align: 'right' },
  { title: 'balance', align: 'right' },
  { title: 'memo', max: 40, priority: 3 },
];

/** The latest movements of an account, newest first. `scrolled`: how many are above the screen. */
export function drawStatement(
  model: Model,
  { account, home }: AccountBalance,
  scrolled: number,
  size: Size,
): PaneContent {
  const { movements, problem } =
    model.statement?.account === account ? model.statement : { movements: undefined, problem: '' };
  const head = (about: string, note = '') => ({ title: `Statement of ${account}`, about: `${about}  Esc: back`, note });
  if (problem !== '') return { ...head(`from ${home}`), lines: [line(`  ${problem}`, 'warn')] };
  if (!movements) {
    const isUp = serverOf(model, home)?.reach === 'answers';
    return {
      ...head(`from ${home}`),
      lines: [line(isUp ? '  Loading …' : `  Waiting for its home, ${home} …`, 'quiet')],
    };
  }
  const total = movements.at(-1)?.number ?? 0;
  const warnings = drawWarnings(model);
  if (total === 0)
    return { ...head(`from ${home}`), lines: [...warnings, line('  No committed movements yet.', 'quiet')] };
  const from = clamp(scrolled, 0, lastScroll(model, size));
  const shown = movements.toReversed().slice(from, from + size.rows - 1 - warnings.length);
  const about = `${movements.length < total ? `${movements.length} of ` : ''}${count(total, 'movement')}, newest first`;
  const note = showWindow({ from, to: from + shown.length }, movements.length);
  return { ...head(about, note), lines: [...warnings, ...table(columns, shown.map(drawMovement), size.columns)] };
}

/** How far the statement can be scrolled. */
export function lastScroll(model: Model, { rows }: Size): number {
  return Math.max(0, (model.statement?.movements.length ?? 0) - (rows - 1 - drawWarnings(model).length));
}

function drawWarnings({ statement }: Model): Line[] {
  return (statement?.warning?.split('\n') ?? []).map((warning) => line(`  ${warning}`, 'warn'));
}

/** `2026-05-31 18:00:00` */
function showTime(time: number | undefined): string {
  return time === undefined ? '' : new Date(time).toISOString().replace('T', ' ').slice(0, -'.000Z'.length);
}

function drawMovement({ number, time, height, id, other, amount, balance, memo = '' }: Movement): Line[] {
  const signed = amount < 0n ? line(String(amount)) : line(`+${amount}`, 'good');
  return [
    line(String(number), 'quiet'),
    line(showTime(time)),
    line(String(height)),
    line(id),
    line(other),
    signed,
    line(String(balance)),
    line(memo),
  ];
}
