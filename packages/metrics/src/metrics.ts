import type { CallObserver, MethodStats, NodeId, Observer, PerformanceReport, Time } from '@synod/kernel';
import { monitorLoopDelay, type DelayGauge } from './loop-delay.js';
import { familiesOf, prometheusText, type MetricFamily } from './prometheus.js';
import { Rate } from './rate.js';
import { RecentRequests } from './recent-requests.js';
import { Times } from './times.js';

export interface MetricsOptions {
  readonly server: NodeId;
  /** Milliseconds on a monotonic clock, the node's. */
  readonly now: () => Time;
  /** How many decided requests are kept one by one. Default 1,000. */
  readonly keepRequests?: number;
  /** Default: the process's own event loop. */
  readonly loopDelay?: DelayGauge;
}

export interface ReportOptions {
  /** How many of the last requests the report lists one by one, as far as they are kept. Default 20. */
  readonly recent?: number;
}

/** A durable write that takes longer is a stall. */
const WRITE_STALL_MS = 250;

interface Calls {
  readonly times: Times;
  failed: number;
}

/**
 * Counts what a server does. Pass it to the node loop as its observer and to the services as their call observer, and
 * report every decided request to it. Recording takes well below a microsecond, and no memory once a method is known.
 */
export class Metrics implements Pick<Required<Observer>, 'written'>, CallObserver {
  readonly #server: NodeId;
  readonly #now: () => Time;
  readonly #methods = new Map<string, Calls>();
  readonly #requests = new Times();
  readonly #statuses = new Map<string, { count: number }>();
  readonly #rate: Rate;
  readonly #recent: RecentRequests;
  readonly #writes = new Times();
  readonly #writeStalls = { count: 0, totalMs: 0 };
  readonly #loopDelay: DelayGauge;
  #puts = 0;

  constructor({ server, now, keepRequests = 1000, loopDelay = monitorLoopDelay() }: MetricsOptions) {
    this.#server = server;
    this.#now = now;
    this.#rate = new Rate(now());
    this.#recent = new RecentRequests(keepRequests);
    this.#loopDelay = loopDelay;
  }

  /** A group of puts became durable. */
  written(puts: number, ms: number): void {
    this.#puts += puts;
    this.#writes.record(ms);
    if (ms <= WRITE_STALL_MS) return;
    this.#writeStalls.count++;
    this.#writeStalls.totalMs += ms;
  }

  /** A call of an RPC method ended. */
  called(method: string, ms: number, ok: boolean): void {
    const calls = this.#methods.get(method) ?? this.#firstCallOf(method);
    calls.times.record(ms);
    if (!ok) calls.failed++;
  }

  /** A request was decided, `ms` after it arrived. */
  decided(id: string, status: string, ms: number): void {
    this.#requests.record(ms);
    const decided = this.#statuses.get(status);
    if (decided) decided.count++;
    else this.#statuses.set(status, { count: 1 });
    this.#rate.count(this.#now());
    this.#recent.add(id, status, ms);
  }

  report({ recent = 20 }: ReportOptions = {}): PerformanceReport {
    const { count, meanMs, p50Ms, p99Ms } = this.#requests;
    return {
      server: this.#server,
      methods: this.#methodStats(),
      requests: {
        count,
        meanMs,
        p50Ms,
        p99Ms,
        perSecond: this.#rate.perSecond(this.#now()),
        recent: this.#recent.last(recent),
      },
      writes: { count: this.#writes.count, p50Ms: this.#writes.p50Ms, p99Ms: this.#writes.p99Ms },
      loopDelayMs: this.#loopDelay.p99Ms,
    };
  }

  /** The figures in Prometheus' text format, of the type `PROMETHEUS_CONTENT_TYPE`, followed by `more`. */
  prometheus(more: readonly MetricFamily[] = []): Promise<string> {
    const own = familiesOf({
      report: this.report({ recent: 0 }),
      methods: this.#methods,
      requests: this.#requests,
      statuses: this.#statuses,
      writes: this.#writes,
      puts: this.#puts,
      writeStalls: this.#writeStalls,
      loopStalls: this.#loopDelay.stalls,
    });
    return prometheusText(this.#server, [...own, ...more]);
  }

  /** Stops watching the event loop. */
  close(): void {
    this.#loopDelay.close();
  }

  #firstCallOf(method: string): Calls {
    const calls = { times: new Times(), failed: 0 };
    this.#methods.set(method, calls);
    return calls;
  }

  #methodStats(): MethodStats[] {
    const names = [...this.#methods.keys()].sort();
    return names.map((method) => {
      const { times, failed } = this.#methods.get(method)!;
      const { count, totalMs, meanMs, p50Ms, p99Ms } = times;
      return { method, count, failed, totalMs, meanMs, p50Ms, p99Ms };
    });
  }
}
