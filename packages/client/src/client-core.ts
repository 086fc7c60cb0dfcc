import { randomInt } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { SynodError, cachedNow, type NodeId } from '@synod/kernel';
import { checkNotNull, invalid, textOf } from '@synod/kernel/internal/arguments';
import { numberOf } from './calls/arguments.js';
import { Deadline } from './calls/deadline.js';
import { Hedging } from './calls/hedging.js';
import { QuorumReadBatches } from './register/quorum-read-batches.js';
import { WatchWarner } from './register/watch-warner.js';
import { Layout } from './routing/layout.js';
import { readSources, type CallOptions, type ConnectOptions } from './options.js';
import { Servers } from './routing/servers.js';
import { TimerWheel } from './calls/timer-wheel.js';

/** What the services of one client share. */
export class ClientCore {
  readonly servers: Servers;
  readonly layout: Layout;
  readonly hedging: Hedging;
  /** The timers of all operations in flight: for an answer, a deadline or the next try. */
  readonly wheel = new TimerWheel();
  readonly batches: QuorumReadBatches;
  /** @internal */
  readonly watchWarner = new WatchWarner();
  /** Reads of registers ask a majority of the replicas, not one server. */
  readonly readsFromReplicas: boolean;
  readonly #timeoutMs: number;
  readonly #closed = new AbortController();
  #isClosed = false;
  readonly #prefer: NodeId | undefined;
  readonly #random = randomInt(2 ** 32);
  #watches = this.#random;
  #shared: Deadline | undefined;

  /** Throws `SynodError` `invalid_argument`. */
  constructor(options: ConnectOptions) {
    const { timeoutMs = 10_000, hedgeMs = 200, readFrom = 'server' } = options;
    const hedgeAfterMs = numberOf(hedgeMs);
    if (!(hedgeAfterMs >= 0)) throw invalid('hedgeMs', 'be 0 or greater', hedgeMs);
    if (!readSources.includes(readFrom)) {
      throw new SynodError(
        'invalid_argument',
        `readFrom: must be ${readSources.join(' or ')}, got ${textOf(readFrom)}`,
      );
    }
    this.readsFromReplicas = readFrom === 'replicas';
    this.servers = new Servers(options);
    this.layout = new Layout(this.servers);
    this.hedging = new Hedging(hedgeAfterMs === 0 ? Infinity : hedgeAfterMs);
    this.batches = new QuorumReadBatches(this.servers, this.wheel, this.hedging);
    this.#timeoutMs = timeoutMs;
    this.#prefer = options.prefer;
    // Every call that waits for a server listens to this signal, so Node's limit of listeners must not apply.
    setMaxListeners(0, this.#closed.signal);
  }

  /** Aborted when the client is closed. */
  get closed(): AbortSignal {
    return this.#closed.signal;
  }

  /** Equals `closed.aborted`, and is meant for code that checks it often. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /**
   * Returns the deadline of a call. Calls that begin at the same moment, and set neither `timeoutMs` nor `signal`,
   * share one object. Throws `SynodError` `invalid_argument`.
   */
  deadline(options: CallOptions): Deadline {
    checkNotNull('options', options);
    if (options.timeoutMs !== undefined || options.signal) return new Deadline(options, this.#timeoutMs);
    const moment = cachedNow();
    if (this.#shared?.start !== moment) this.#shared = new Deadline({}, this.#timeoutMs, moment);
    return this.#shared;
  }

  /**
   * Returns the index of the server that this client uses, as long as it answers, when any of `nodes` would do. The
   * client keeps to one server, because requests to the same server are sent and written in batches. Without `prefer`
   * the choice is random, so that different clients use different servers.
   */
  placeIn(nodes: readonly NodeId[]): number {
    const preferred = this.#prefer === undefined ? -1 : nodes.indexOf(this.#prefer);
    return preferred >= 0 ? preferred : this.#random % nodes.length;
  }

  /** Returns a number that rises with each watch. Watches last long, so this spreads them over the servers in turn. */
  nextWatch(): number {
    return this.#watches++;
  }

  /** Ends every call in flight with `cancelled`. */
  close(): void {
    this.#isClosed = true;
    this.#closed.abort();
    this.wheel.close('the client was closed');
    this.servers.close();
  }
}
