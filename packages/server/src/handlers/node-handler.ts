import type { PerformanceReport, ServerEvent, TracedMessage } from '@synod/kernel';
import type { NodeBackend, NodeDescription, NodeStatus, PerformanceOptions } from '@synod/rpc/server';
import type { Instruments } from '../observation/instruments.js';
import type { Listeners } from '../observation/listeners.js';
import type { Monitor } from '../observation/monitor.js';

/** Answers the node service, which every kind of server offers. */
export class NodeHandler implements NodeBackend {
  readonly #describe: () => NodeDescription;
  readonly #messages: Listeners<TracedMessage>;
  readonly #instruments: Instruments;
  readonly #monitor: Monitor;

  constructor(
    describe: () => NodeDescription,
    messages: Listeners<TracedMessage>,
    instruments: Instruments,
    monitor: Monitor,
  ) {
    this.#monitor = monitor;
    this.#messages = messages;
    this.#describe = describe;
    this.#instruments = instruments;
  }

  get description(): NodeDescription {
    return this.#describe();
  }

  status(): Promise<NodeStatus> {
    return this.#monitor.observe();
  }

  performance(options: PerformanceOptions): PerformanceReport {
    return this.#instruments.metrics.report(options);
  }

  onEvent(listener: (event: ServerEvent) => void): () => void {
    return this.#instruments.events.onEvent(listener);
  }

  onMessage(listener: (message: TracedMessage) => void): () => void {
    return this.#messages.add(listener);
  }

  events(count: number): readonly ServerEvent[] {
    return this.#instruments.events.last(count);
  }
}
