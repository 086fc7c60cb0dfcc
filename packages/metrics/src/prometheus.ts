import type { NodeId, PerformanceReport } from '@synod/kernel';
import type { Metric } from '@prometheus-io/client';
import type { Times } from './times.js';

type Labels = Readonly<Record<string, string>>;

/** One metric with all its samples. */
export interface MetricFamily {
  readonly name: string;
  readonly help: string;
  readonly type: 'counter' | 'gauge' | 'summary' | 'histogram';
  /** `metricName` is set for a sample whose name has a suffix, such as `_sum`. */
  readonly values: readonly { readonly value: number; readonly labels?: Labels; readonly metricName?: string }[];
}

/** What a server has counted. */
export interface Totals {
  readonly report: PerformanceReport;
  readonly methods: ReadonlyMap<string, { readonly times: Times }>;
  readonly requests: Times;
  /** Decided requests by status. */
  readonly statuses: ReadonlyMap<string, { readonly count: number }>;
  readonly writes: Times;
  /** Puts in durable writes. */
  readonly puts: number;
  readonly writeStalls: Sum;
  readonly loopStalls: Sum | undefined;
}

type Sum = Pick<Times, 'count' | 'totalMs'>;

type Timed = readonly { readonly times: Times; readonly labels?: Labels }[];

/** That of the Prometheus client's registries. */
export const PROMETHEUS_CONTENT_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

/** The upper bounds of every histogram's buckets, in seconds. */
const buckets = [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

/**
 * Formats metrics for Prometheus. The registry lives for one scrape: counting stays free of Prometheus, and nothing is
 * shared with other users of the Prometheus client in the process.
 */
export async function prometheusText(server: NodeId, families: readonly MetricFamily[]): Promise<string> {
  const { Registry } = await import('@prometheus-io/client'); // a hundred modules, for servers that are scraped
  const registry = new Registry();
  registry.setDefaultLabels({ server });
  // The client's own histograms and summaries cannot be set to counts that were kept elsewhere.
  for (const family of families) registry.registerMetric({ ...family, get: () => family } as unknown as Metric);
  return registry.metrics();
}

/** The totals as metrics, with times in seconds as Prometheus' naming rules ask. */
export function familiesOf(totals: Totals): MetricFamily[] {
  const { report, methods, requests, statuses, writes, puts, writeStalls, loopStalls } = totals;
  const calls = report.methods.map((stats) => {
    return { ...stats, times: methods.get(stats.method)!.times, labels: { method: stats.method } };
  });
  const byMethod = (valueOf: (call: (typeof calls)[number]) => number): MetricFamily['values'] =>
    calls.map((call) => ({ labels: call.labels, value: valueOf(call) }));
  const byStatus = [...statuses].map(([status, { count }]) => ({ labels: { status }, value: count }));
  const counter = (name: string, help: string, values: MetricFamily['values']): MetricFamily => {
    return { name, help, type: 'counter', values };
  };
  const gauge = (name: string, help: string, value: number): MetricFamily => {
    return { name, help, type: 'gauge', values: [{ value }] };
  };
  return [
    counter(
      'synod_calls_total',
      'Completed RPCs',
      byMethod(({ count }) => count),
    ),
    counter(
      'synod_call_failures_total',
      'RPCs that failed',
      byMethod(({ failed }) => failed),
    ),
    counter(
      'synod_call_seconds_total',
      'Time spent in RPCs',
      byMethod(({ totalMs }) => totalMs / 1000),
    ),
    ...latency('synod_call', 'How long RPCs took', calls),
    counter('synod_requests_total', 'Decided requests', byStatus),
    ...latency('synod_request', 'Time from the arrival of a request to its decision', [{ times: requests }]),
    gauge('synod_requests_per_second', 'Over the last ten seconds', report.requests.perSecond),
    counter('synod_writes_total', 'Durable writes, one per group commit', [{ value: writes.count }]),
    counter('synod_write_puts_total', 'Puts in durable writes', [{ value: puts }]),
    ...latency('synod_write', 'How long durable writes took', [{ times: writes }]),
    ...stalls('synod_write_stall_seconds', 'Durable writes that took more than 250 ms', writeStalls),
    gauge('synod_loop_delay_seconds', 'Event loop delay, 99th percentile over time', report.loopDelayMs / 1000),
    ...stalls('synod_loop_stall_seconds', 'Event loop delays of more than 10 ms', loopStalls),
  ];
}

/** The rate of the sum is the share of time lost in stalls, whenever and however often the server is scraped. */
function stalls(name: string, help: string, sum: Sum | undefined): MetricFamily[] {
  return sum ? [{ name, help, type: 'summary', values: sumAndCount(name, sum) }] : [];
}

/** The same durations twice: as a summary, and as a histogram that can be aggregated over servers and over time. */
function latency(prefix: string, help: string, timed: Timed): MetricFamily[] {
  const [summary, histogram] = [`${prefix}_seconds`, `${prefix}_duration_seconds`];
  const quantiles = timed.flatMap(({ times, labels }) => [
    { labels: { ...labels, quantile: '0.5' }, value: times.p50Ms / 1000 },
    { labels: { ...labels, quantile: '0.99' }, value: times.p99Ms / 1000 },
    ...sumAndCount(summary, times, labels),
  ]);
  const counts = timed.flatMap(({ times, labels }) => {
    const recorded = times.recorded().counts;
    const upTo = (seconds: number): number =>
      recorded.reduce((sum, [microseconds, count]) => (microseconds / 1e6 <= seconds ? sum + count : sum), 0);
    const metricName = `${histogram}_bucket`;
    return [
      ...buckets.map((bound) => ({ metricName, labels: { ...labels, le: String(bound) }, value: upTo(bound) })),
      { metricName, labels: { ...labels, le: '+Inf' }, value: times.count },
      ...sumAndCount(histogram, times, labels),
    ];
  });
  return [
    { name: summary, help, type: 'summary', values: quantiles },
    { name: histogram, help, type: 'histogram', values: counts },
  ];
}

function sumAndCount(name: string, { totalMs, count }: Sum, labels: Labels = {}): MetricFamily['values'] {
  return [
    { metricName: `${name}_sum`, labels, value: totalMs / 1000 },
    { metricName: `${name}_count`, labels, value: count },
  ];
}
