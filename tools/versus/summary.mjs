// From runs to what is said about them.

export function median(values) {
  const sorted = [...values].sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  return sorted.length % 2 === 1 ? sorted[middle] : (sorted[middle - 1] + sorted[middle]) / 2;
}

/** The median of each side, and the median and range of the pairs' ratios. A slow moment affects both runs of a pair alike. */
export function summarise(row, pairs) {
  const figures = (side) => pairs.map((pair) => pair[side][row.measure]);
  const ratios = pairs.map(({ ours, theirs }) => ours[row.measure] / theirs[row.measure]);
  return {
    ours: median(figures('ours')),
    theirs: median(figures('theirs')),
    ratio: median(ratios),
    lowest: Math.min(...ratios),
    highest: Math.max(...ratios),
    notes: [...new Set(pairs.flatMap(({ ours, theirs }) => [...ours.notes, ...theirs.notes]))],
  };
}

const whole = (figure) => Math.round(figure).toLocaleString('en-US');

function shown({ measure }, figure) {
  if (measure === 'locksLost') return figure;
  return measure === 'perSecond' ? `${whole(figure)}/s` : `${figure.toFixed(2)} ms`;
}

/** A figure of 0 on either side gives no ratio. */
export const hasRatio = ({ lowest, highest }) => lowest > 0 && Number.isFinite(highest);
const times = (ratio) => `${ratio.toPrecision(2)}×`;

function ratioCells({ ratio, lowest, highest }, pairCount) {
  const range = pairCount > 1 ? `${times(lowest)} … ${times(highest)}` : '';
  return [`**${times(ratio)}**`, range];
}

/** The results as a Markdown table. A row without figures gives the reason instead. */
export function markdownTable(results) {
  const header = ['work', 'against', 'Synod', 'other', 'ratio', 'range', 'pairs'];
  const lines = results.map(({ row, pairs, summary, missing, earlier }) => {
    const work = earlier ? `${row.work}†` : row.work;
    if (missing) return [work, row.against, missing, '', '', '', ''];
    const { ours, theirs } = summary;
    const ratios = hasRatio(summary) ? ratioCells(summary, pairs.length) : ['', ''];
    return [work, row.against, shown(row, ours), shown(row, theirs), ...ratios, pairs.length];
  });
  return [...tableOf(header, lines), ...costsTable(results)];
}

/** The medians of what a transfer has cost each side, below an empty line. Most tables have no such rows. */
function costsTable(results) {
  const header = ['work', 'system', 'CPU time of all servers', 'growth of one copy', 'memory of all servers'];
  const units = { cpuMicroseconds: 'µs each', diskBytes: 'bytes each', memoryMiB: 'MiB' };
  const costsOf = (runs) =>
    Object.entries(units).map(([cost, unit]) => `${whole(median(runs.map((run) => run[cost])))} ${unit}`);
  const lines = results
    .filter(({ row, missing }) => row.showsCosts && !missing)
    .flatMap(({ row, pairs }) => [
      [row.work, 'Synod', ...costsOf(pairs.map(({ ours }) => ours))],
      ['', row.against, ...costsOf(pairs.map(({ theirs }) => theirs))],
    ]);
  return lines.length === 0 ? [] : ['', ...tableOf(header, lines)];
}

function tableOf(header, lines) {
  return [header, header.map((_, i) => (i > 1 ? '---:' : '---')), ...lines].map((cells) => `| ${cells.join(' | ')} |`);
}
