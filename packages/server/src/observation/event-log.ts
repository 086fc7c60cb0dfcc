import type { EventLevel, NodeId, ServerEvent } from '@synod/kernel';
import { invalid, textOf } from '@synod/kernel/internal/arguments';
import { forward, type Log, type Logger } from './log.js';
import { Listeners } from './listeners.js';

/** How many events are kept for watchers that connect later. */
const capacity = 10_000;
/** The kinds of events that are logged only once. They concern the whole server, but each of its ports reports them. */
const singleKinds: ReadonlySet<string> = new Set(['node-vulnerable']);

/**
 * A server's events. They are passed to the listeners, kept in memory for a while, and logged if their level is high
 * enough.
 */
export class EventLog {
  readonly #server: NodeId;
  #log: Log | undefined;
  #logger: Logger | undefined;
  readonly #listeners = new Listeners<ServerEvent>();
  /** A ring buffer: event n is at index n modulo `capacity`. */
  readonly #kept: ServerEvent[] = [];
  readonly #addedSingleKinds = new Set<string>();
  #count = 0;

  constructor(server: NodeId) {
    this.#server = server;
  }

  /** Starts writing events to a log, beginning with those that were added before it could be opened. */
  writeTo(log: Log, logger?: Logger): void {
    this.#log = log;
    this.#logger = logger;
    for (const event of this.last(capacity)) write(event, log, logger);
  }

  /** Closes the log. Later events are not written to it. */
  end(): void {
    this.#log?.close();
    this.#log = undefined;
  }

  /** Whether anything consumes debug events. If not, callers should skip building them. */
  get wantsDebug(): boolean {
    return !this.#listeners.isEmpty || this.#log?.logger.isLevelEnabled('debug') === true;
  }

  add(level: EventLevel, kind: string, message: string, fields: Readonly<Record<string, string>> = {}): void {
    if (this.#addedSingleKinds.has(kind)) return;
    if (singleKinds.has(kind)) this.#addedSingleKinds.add(kind);
    const sequence = ++this.#count;
    const event = { sequence, timeMs: Date.now(), server: this.#server, level, kind, message, fields };
    this.#kept[sequence % capacity] = event;
    if (this.#log) write(event, this.#log, this.#logger);
    this.#listeners.notify(event);
  }

  onEvent(listener: (event: ServerEvent) => void): () => void {
    return this.#listeners.add(listener);
  }

  /** The last events, oldest first, at most `count`. */
  last(count: number): readonly ServerEvent[] {
    const first = Math.max(1, this.#count - Math.min(count, capacity) + 1);
    const events: ServerEvent[] = [];
    for (let sequence = first; sequence <= this.#count; sequence++) events.push(this.#kept[sequence % capacity]!);
    return events;
  }
}

function write(event: ServerEvent, { logger }: Log, other: Logger | undefined): void {
  const { server, level, kind, message, fields } = event;
  // The level needs checking, because `Replica.log` passes on whatever a user's program has given it.
  if (!(textOf(level) in logger)) throw invalid('level', 'be debug, info, warn or error', level);
  logger[level]({ server, kind, ...fields }, message);
  if (other && logger.isLevelEnabled(level)) forward(event, other);
}
