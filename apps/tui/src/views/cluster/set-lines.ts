import { compareNatural } from '@synod/kernel';
import { join, span, type Line, type Span, type Style } from '../../layout/line.js';
import { bar } from '../../layout/sparkline.js';
import { count } from '../../layout/text.js';
import { cut, padEnd } from '../../layout/width.js';
import { latest } from '../../model/latest.js';
import type { Sequence } from '../../model/sequence.js';
import type { Plan, TransferDisposition, TransferRow, SetModel } from '../../model/sets.js';

const dispositionSigns: Readonly<Record<TransferDisposition, { readonly sign: string; readonly style: Style }>> = {
  local: { sign: '✓', style: 'good' },
  consensus: { sign: '◆', style: 'accent' },
  pending: { sign: '…', style: 'warn' },
  rejected: { sign: '✗', style: 'bad' },
  skipped: { sign: '–', style: 'warn' },
};

const barWidth = 12;

/** How far the set is, and what became of its transfers so far. */
export function setHead(set: SetModel): Line {
  const { name, total, fates, counts, isDone, stopped } = set;
  const done = fates.length;
  const ending = stopped === '' ? span('done  ', 'good') : span('stopped  ', 'bad');
  const progress = isDone ? ending : span(`${padEnd(bar(done, total, barWidth), barWidth)} `, 'accent');
  const summary = Object.entries(counts).flatMap(([fate, n]): Span[] => {
    const { sign, style } = dispositionSigns[fate as TransferDisposition];
    return [span('  '), span(`${sign} ${n} ${fate}`, style)];
  });
  const decided = isDone && stopped === '' ? count(done, 'transfer') : `${done} of ${count(total, 'transfer')}`;
  return join(span(`Set ${name}`, 'strong'), '  ', progress, decided, summary);
}

/**
 * The newest transfers, in the order of the file, followed by those from the queues of earlier sets. Once the set is done,
 * transfers that were not executed take precedence.
 */
export function transferLines(set: SetModel, rows: number, columns: number): Line[] {
  const late = set.late.map((row) => transferLine({ ...row, reason: 'pending since an earlier set' }, columns));
  const room = Math.max(0, rows - late.length);
  const shown = set.isDone ? mostRelevant(set.fates, room) : set.fates.slice(set.fates.length - room);
  const inFileOrder = shown.toSorted((a, b) => compareNatural(a.id, b.id));
  return [...inFileOrder.map((row) => transferLine(row, columns)), ...late].slice(-rows);
}

/** Picks the transfers that have a reason, then the newest others. Returns them in their original order. */
function mostRelevant(fates: Sequence<TransferRow>, rows: number): readonly TransferRow[] {
  const reasons = withReason(fates);
  const kept = new Set(reasons.slice(Math.max(0, reasons.length - rows)));
  for (let i = fates.length - 1; i >= 0 && kept.size < rows; i--) kept.add(i);
  return [...kept].sort((a, b) => a - b).map((i) => fates.at(i)!);
}

/** The indexes of the transfers that have a reason. */
const withReason = latest((fates: Sequence<TransferRow>): readonly number[] => {
  return Array.from(fates, ({ reason }, i) => (reason === '' ? -1 : i)).filter((i) => i >= 0);
});

function transferLine({ id, transfer, fate, reason }: TransferRow, columns: number): Line {
  const { sign, style } = dispositionSigns[fate];
  const width = Math.min(30, Math.floor(columns / 3));
  return join(
    '  ',
    padEnd(cut(id, 10), 7),
    ' ',
    padEnd(cut(transfer, width), Math.min(18, width)),
    '  ',
    span(padEnd(`${sign} ${fate}`, 11), style),
    reason === '' ? '' : `  ${reason}`,
  );
}

/** Before the first set. */
export function planHead({ source, sets, begun }: Plan): Line {
  const left = sets - begun;
  return join(
    span('File ', 'strong'),
    source,
    span(`  ${left === sets ? count(sets, 'set') : `${left} of ${sets} sets left`}`, 'quiet'),
  );
}
