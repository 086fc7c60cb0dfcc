import type { MethodStats, PerformanceReport } from '@synod/kernel';
import { join, line, span, type Line, type Size } from '../layout/line.js';
import type { PaneContent } from '../layout/pane.js';
import { histogram } from '../layout/histogram.js';
import { bar, sparkline } from '../layout/sparkline.js';
import { beside } from '../layout/stack.js';
import { table, type Column } from '../layout/table.js';
import { count, ms, rate } from '../layout/text.js';
import { padEnd } from '../layout/width.js';
import { clamp, showWindow, windowAround } from '../layout/window.js';
import type { Model } from '../model/model.js';
import type { ServerModel } from '../model/server-model.js';
import { showServer, showState } from './server-sign.js';
import { moveCursor, type PaneView, type ViewState } from './view.js';

/** What one server measured: its RPC methods, its requests, and how long the last ones took. */
export const performanceView: PaneView = {
  id: 'performance',
  title: 'Performance',
  short: 'Perf',

  draw({ model }, state, size): PaneContent {
    const server = serverIn(model, state);
    if (!server) return { title: 'Performance', about: 'no server yet', lines: [] };
    const about = join(span(server.id, 'strong'), '  ', showState(server), span('  s: next server', 'quiet'));
    const { performance } = server;
    if (!performance) {
      const why = server.reach === 'answers' ? '… loading' : 'No stats: they are not stored on disk.';
      return { title: 'Performance', about, lines: [line(`  ${why}`, 'quiet')] };
    }
    // A low terminal has room only for the chosen server.
    const overview = serverTable(size.rows - model.servers.length >= leastStatsRows ? model.servers : [server], size);
    const stats = drawStats(performance, state, { ...size, rows: size.rows - overview.length }, about);
    return { ...stats, lines: [...stats.lines, ...overview] };
  },

  move(model, state, motion) {
    const { length } = methodsOf(serverIn(model, state)?.performance);
    return { ...state, cursor: moveCursor(state.cursor ?? 0, length, motion) };
  },

  want(model, state) {
    const server = serverIn(model, state);
    return server && { type: 'performance', server: server.id };
  },
};

const leastStatsRows = 23;
const leastRowsBesideHistogram = 4;

const serverColumns: readonly Column[] = [
  { title: '  server' },
  { title: 'requests/s', align: 'right' },
  { title: 'p50 ms', align: 'right', priority: 1 },
  { title: 'p99 ms', align: 'right', priority: 1 },
  { title: 'fsync p50', align: 'right', priority: 2 },
  { title: 'fsync p99', align: 'right', priority: 2 },
  { title: 'linked to', grows: true, min: 14 },
];

/** Compares the rates, latencies and links of the servers. */
function serverTable(servers: readonly ServerModel[], { columns: width }: Size): Line[] {
  const rows = servers.map((server) => {
    const { ledger, registers, rates, reach } = server;
    const name = join('  ', showServer(server));
    const figures = (ledger ?? registers)?.performance;
    if (!figures || reach !== 'answers') return [name];
    const perSecond = 'transfersPerSecond' in figures ? figures.transfersPerSecond : figures.operationsPerSecond;
    const links = ledger?.status.connected ?? registers?.peers.flatMap(({ node, linked }) => (linked ? [node] : []));
    const times = [figures.p50Ms, figures.p99Ms, figures.writes.p50Ms, figures.writes.p99Ms];
    const history = join(span(sparkline(rates.values, 20), 'accent'), rate(perSecond).padStart(6));
    return [name, history, ...times.map((time) => line(ms(time))), line(links?.join(' ') || 'nobody')];
  });
  return table(serverColumns, rows, width);
}

function drawStats(report: PerformanceReport, state: ViewState, size: Size, about: Line): PaneContent {
  const { requests, writes, loopDelayMs } = report;
  const methods = methodsOf(report);
  const summary = [
    line(
      `  ${count(requests.count, 'request')}  mean ${ms(requests.meanMs)}  p50 ${ms(requests.p50Ms)}  ` +
        `p99 ${ms(requests.p99Ms)} ms  ${rate(requests.perSecond)}/s`,
    ),
    line(
      `  ${count(writes.count, 'durable write')}  p50 ${ms(writes.p50Ms)}  p99 ${ms(writes.p99Ms)} ms` +
        `   event loop delay ${ms(loopDelayMs)} ms`,
    ),
  ];
  const isWide = size.columns >= 135;
  const histogramColumns = isWide ? Math.floor(size.columns / 3) : size.columns;
  const allBuckets = drawHistogram(report, histogramColumns);
  // In a low terminal, the histogram gives way to the table of methods.
  const buckets = isWide || size.rows - allBuckets.length >= leastRowsBesideHistogram ? allBuckets : [];
  const room = size.rows - summary.length - (isWide ? 0 : buckets.length);
  const window = windowAround(clamp(state.cursor ?? 0, 0, methods.length), methods.length, Math.max(1, room - 1));
  const width = isWide ? size.columns - histogramColumns - 2 : size.columns;
  const most = Math.max(...methods.map(({ p99Ms }) => p99Ms), 0);
  const rows = methods.slice(window.from, window.to).map((method) => drawMethod(method, most));
  const calls = methods.length === 0 ? [line('  No calls yet.', 'quiet')] : table(columns, rows, width);
  const lines = [...summary, ...(isWide ? beside(calls, buckets, width + 2) : [...calls, ...buckets])];
  return { title: 'Performance', about, note: showWindow(window, methods.length), lines };
}

const barWidth = 14;

const columns: readonly Column[] = [
  { title: '  RPC method', max: 44, grows: true, min: 20 },
  { title: 'count', align: 'right', min: 6 },
  { title: 'failed', align: 'right' },
  { title: 'total ms', align: 'right', priority: 1 },
  { title: 'mean', align: 'right', min: 5 },
  { title: 'p50', align: 'right', min: 5 },
  { title: 'p99', align: 'right', min: 5 },
  { title: 'p99 compared', min: barWidth, priority: 2 },
];

function drawMethod(
  { method, count: calls, failed, totalMs, meanMs, p50Ms, p99Ms }: MethodStats,
  most: number,
): Line[] {
  return [
    line(`  ${method.replace(/^.*\./, '')}`),
    line(calls.toLocaleString('en-US')),
    failed > 0 ? line(String(failed), 'warn') : line('·', 'quiet'),
    line(ms(totalMs)),
    line(ms(meanMs)),
    line(ms(p50Ms)),
    line(ms(p99Ms)),
    line(bar(p99Ms, most, barWidth), 'accent'),
  ];
}

/** How long the last requests took, by status. */
function drawHistogram({ requests: { recent } }: PerformanceReport, columns: number): Line[] {
  if (recent.length === 0) return [];
  const buckets = histogram(recent.map(({ ms: took }) => took));
  const most = Math.max(...buckets.map((bucket) => bucket.count));
  const room = Math.max(8, Math.min(50, columns - 26));
  return [
    join(span(`  The last ${count(recent.length, 'request')}`, 'strong'), span(', by latency in ms', 'quiet')),
    ...buckets.map(({ from, to, count: n }) => {
      const bounds = `${from}–${to}`.padStart(12);
      return join(`  ${bounds}  `, span(padEnd(bar(n, most, room), 1), 'accent'), ` ${n}`);
    }),
  ];
}

/**
 * The streams through which this UI follows a server. Their duration is no latency, and those that a server refuses
 * while it starts are no failures of its work.
 */
const ownStreams = /\/Watch(Status|Events|Messages)$/;

/** The methods that were called, by descending total time. */
function methodsOf(report: PerformanceReport | undefined): readonly MethodStats[] {
  const called = (report?.methods ?? []).filter(({ method, count: calls }) => calls > 0 && !ownStreams.test(method));
  return called.sort((a, b) => b.totalMs - a.totalMs);
}

function serverIn({ servers }: Model, { server }: ViewState): ServerModel | undefined {
  return servers.find(({ id }) => id === server) ?? servers[0];
}
