import type { PerformanceReport, ServerEvent, TracedMessage } from '@synod/kernel';
import type { CallOptions } from '../connection/call-options.js';
import { endQuietly } from '../connection/end-quietly.js';
import { ServiceConnection } from '../connection/service-connection.js';
import { NodeServiceService as methods } from '../gen/synod/node/v1/node_service.js';
import { readEvent, readMessage, readPerformance } from './stats-wire.js';
import type { InstanceDescription, NodeDescription, NodeStatus } from './node-backend.js';

export interface WatchedEvent {
  readonly event: ServerEvent;
  /** How many events were lost directly before this one, because the reader was too slow. */
  readonly missed: number;
}

export interface WatchedMessage {
  readonly message: TracedMessage;
  /** How many messages were lost directly before this one, because the reader was too slow. */
  readonly missed: number;
}

/** The calls that every kind of server offers. Every method rejects with `SynodError`. */
export class NodeConnection extends ServiceConnection {
  /** Returns the server's identity and the members of its cluster. */
  async describe(options?: CallOptions): Promise<NodeDescription> {
    const { instance, build, ...rest } = await this.connection.unary(
      methods.describe,
      {},
      { ...options, readOnly: true },
    );
    return { ...rest, ...(build && { build }), ...(instance && { instance: instance as InstanceDescription }) };
  }

  /**
   * Returns whether the server is ready, and how far its log has got. If the server runs release 0.1.0, it rejects with
   * `refused`.
   */
  async status(options?: CallOptions): Promise<NodeStatus> {
    const { log, ...rest } = await this.connection.unary(methods.status, {}, { ...options, readOnly: true });
    return { ...rest, ...log };
  }

  async performance({ recent = 20, ...options }: CallOptions & { recent?: number } = {}): Promise<PerformanceReport> {
    const { report } = await this.connection.unary(methods.performance, { recent }, { ...options, readOnly: true });
    return readPerformance(report);
  }

  /**
   * Yields up to `last` of the latest events that the server still keeps, and then new events as they happen. It ends
   * when the signal is aborted.
   */
  async *watchEvents({ last = 0, ...options }: CallOptions & { last?: number } = {}): AsyncGenerator<WatchedEvent> {
    try {
      for await (const { missed, events } of this.connection.pages(methods.watchEvents, { last }, options)) {
        for (const [i, event] of events.entries()) yield { event: readEvent(event), missed: i === 0 ? missed : 0 };
      }
    } catch (error) {
      endQuietly(error, options.signal);
    }
  }

  /**
   * Yields the messages that the server sends to its peers and receives from them, from now on. It ends when the signal
   * is aborted.
   */
  async *watchMessages(options: CallOptions = {}): AsyncGenerator<WatchedMessage> {
    try {
      for await (const { missed, messages } of this.connection.pages(methods.watchMessages, {}, options)) {
        for (const [i, message] of messages.entries())
          yield { message: readMessage(message), missed: i === 0 ? missed : 0 };
      }
    } catch (error) {
      endQuietly(error, options.signal);
    }
  }
}
