// Delivers the events of a watch in order, once and without gaps, across lost connections and changes of server. If a
// compaction or a restore makes that impossible, the watch fails. A *report* is a progress notification: a response
// without events, which gives the revision that the server has reached.
import { crc32 } from 'node:zlib';
import { SynodError } from '@synod/kernel';
import { every, type KvClock } from '../../common/clock.js';
import { errorIn, EtcdError, hasCode, isFromServer, isTransient, WentBack } from '../../protocol/errors.js';
import { EventType, noBytes, type Backend, type Event, type KeyValue, type pb } from '../../protocol/protocol.js';
import { Refusals, type Endpoints, type Link } from './endpoints.js';
import { rangeOf, revisionOf, type Keys } from '../../protocol/requests.js';
import type { WatchFeed, WatchReader } from './watch-reader.js';

const limits = {
  /**
   * The period in which silence is counted. From the second silent period on, a watch requests progress notifications,
   * unless its server sends them by itself.
   */
  quietMs: 2_000,
  /**
   * After more silent periods of `quietMs` than this, the client checks whether the server hangs. A server that sends
   * progress notifications by itself, every 5 to 10 seconds, gets the larger number.
   */
  quietPeriods: 2,
  quietPeriodsIfReporting: 5,
  streams: 3,
  /**
   * A stream that breaks after this long may only have hit a proxy's limit, so the client reconnects without failing
   * over.
   */
  lastingMs: 5_000,
};

/** The services and the state that the watches of one client share. */
export interface WatchContext extends Pick<Backend, 'call'> {
  readonly endpoints: Endpoints;
  readonly clock: KvClock;
  /**
   * For each range of keys with its filters (a subject), a watch that has delivered recently. Other watches of that
   * subject can merge into it. The entry is removed when its stream ends.
   */
  readonly latest: Map<string, RemoteWatch>;
  /** Sends a read, which makes the client fail over if its server hangs. */
  probe(keys: Keys): void;
}

/** `starts-too-late`: the server's confirmation has shown that the watcher must be created again, with an earlier start. */
type StreamEnd = 'ended' | 'starts-too-late';

interface LastEvent {
  readonly key: Buffer;
  readonly revision: bigint;
  readonly digest: string;
  readonly link: Link;
}

/**
 * A watch across servers. When the client moves on, it opens a stream there too, and keeps up to two earlier ones until
 * the new one has delivered, because their servers may only be slow. Each revision is taken from the stream that
 * completes it first.
 *
 * Each watch begins with one reader, so the server checks its rights and its start. Watches of the same subject can
 * merge once they have delivered the same revision over the same link. From then on, an event is sent and decoded once
 * for all their readers.
 */
export class RemoteWatch implements WatchFeed {
  readonly #context: WatchContext;
  readonly #request: pb.WatchCreateRequest;
  /** Identifies the watched keys and filters. It is equal for requests that differ only in their start revision. */
  readonly #subject: string;
  readonly #streams = new Map<Link, AbortController>();
  readonly #readers = new Set<WatchReader>();
  #refusals = new Refusals();
  /** The first revision that has not been delivered. */
  #next: bigint;
  /**
   * The first undelivered revision according to the progress notifications that the client has requested. Old versions
   * of etcd can send one ahead of events, so this is used only for a watch that would otherwise fail with `compacted`.
   */
  #reported = 0n;
  /**
   * The highest revision that the store has shown. Together with the last event, it reveals a store that was restored.
   */
  #seen: bigint;
  #last: LastEvent | undefined;
  #hasBegun = false;
  #failures = 0;
  #failure: { readonly error: unknown } | undefined;
  /** How many streams that have ended are waiting before the next attempt. */
  #pauses = 0;
  #wake = (): void => {};

  constructor(context: WatchContext, request: pb.WatchCreateRequest, seen: number) {
    this.#context = context;
    this.#request = request;
    this.#subject = subjectOf(request);
    this.#next = request.startRevision;
    this.#seen = BigInt(seen);
  }

  /** The first reader starts the watch. */
  add(reader: WatchReader): void {
    const isFirst = this.#readers.size === 0;
    this.#readers.add(reader);
    if (isFirst) void this.#run();
  }

  /** The watch ends with its last reader. */
  remove(reader: WatchReader): void {
    this.#readers.delete(reader);
    if (this.#readers.size === 0) this.#wake();
  }

  get #isRunning(): boolean {
    return this.#readers.size > 0 && !this.#failure;
  }

  /** Keeps a stream open at the client's current endpoint. */
  async #run(): Promise<void> {
    const { endpoints } = this.#context;
    const wake = (): void => this.#wake();
    endpoints.listeners.add(wake);
    try {
      while (this.#readers.size > 0) {
        if (this.#failure) throw this.#failure.error;
        if (this.#pauses === 0 && !this.#streams.has(endpoints.current)) void this.#follow(endpoints.current);
        else await new Promise<void>((resolve) => (this.#wake = resolve));
      }
    } catch (error) {
      for (const reader of this.#readers) reader.fail(error);
      this.#readers.clear();
    } finally {
      endpoints.listeners.delete(wake);
      this.#keepOnly(0);
    }
  }

  /**
   * Ends the oldest streams until `count` are left, but never that of `kept`. `abort` gets a reason, because it would
   * otherwise build an error.
   */
  #keepOnly(count: number, kept?: Link): void {
    for (const [link, controller] of this.#streams) {
      if (link !== kept && this.#streams.size > count && this.#streams.delete(link)) controller.abort('not needed');
    }
  }

  async #follow(link: Link): Promise<void> {
    const { clock, endpoints, latest } = this.#context;
    const controller = new AbortController();
    const openedAt = clock.now();
    link.users++;
    this.#streams.set(link, controller);
    this.#keepOnly(limits.streams);
    try {
      let end: StreamEnd = 'starts-too-late';
      while (end === 'starts-too-late') end = await this.#read(link, controller.signal);
    } catch (error) {
      if (controller.signal.aborted) return;
      if (isFromServer(error)) endpoints.responded(link);
      const isOfEndpoint = !(error instanceof WentBack) && this.#refusals.leavesOthers(error, link, endpoints);
      const isReset = hasCode(error, 'unavailable') && !(error instanceof EtcdError);
      const mayBeByProxy = isReset && clock.now() - openedAt >= limits.lastingMs;
      if (!isTransient(error) && !isOfEndpoint) this.#failure ??= { error };
      else if (!mayBeByProxy) endpoints.leave(link);
    } finally {
      // Let no other watch merge into this one while it reconnects. It may find a restored store and fail, which must
      // not affect a watch that began after the restore.
      if (latest.get(this.#subject) === this) latest.delete(this.#subject);
      endpoints.release(link);
    }
    if (controller.signal.aborted) return;
    this.#streams.delete(link);
    this.#pauses++;
    if (!this.#failure) await endpoints.pause(link, ++this.#failures);
    this.#pauses--;
    this.#wake();
  }

  /**
   * Returns the start revision for a new watcher. From 3.5 on, etcd sends no progress notification to a stream while
   * one of its watchers starts after the current revision. Such a watcher would starve the quiet ones beside it, so it
   * starts at a revision that the store has had, and skips its events.
   */
  #startAt(link: Link): bigint {
    const mayStartAhead = link.channel.hasBatches || this.#seen === 0n;
    return mayStartAhead || this.#next <= this.#seen ? this.#next : this.#seen;
  }

  /**
   * Opens a watcher on the link, and delivers its events until the watcher ends, the watch fails, or the watcher needs
   * an earlier start revision.
   */
  async #read(link: Link, signal: AbortSignal): Promise<StreamEnd> {
    const { clock, endpoints } = this.#context;
    const request = { ...this.#request, startRevision: this.#startAt(link), progressNotify: true, fragment: true };
    const call = link.channel.watch(request, signal);
    const reportedBefore = this.#reported;
    let [events, report, quiet, isReporting] = [[] as Event[], 0n, 0, false];
    const tick = (): void => {
      quiet++;
      // Stop relying on unrequested progress notifications once they stay away. By default etcd sends one only every
      // ten minutes.
      if (quiet > limits.quietPeriodsIfReporting) isReporting = false;
      if (isReporting) return;
      if (quiet > 1) call.requestProgress();
      if (quiet > limits.quietPeriods) this.#context.probe(this.#ownKey);
    };
    const stopTicks = every(clock, limits.quietMs, tick, { background: true });
    try {
      for await (const response of call.responses) {
        // Deliver nothing more once another stream has failed the watch, or later events would come before that error.
        if (signal.aborted || this.#failure) break;
        const { created, canceled, cancelReason, compactRevision, fragment, watchId } = response;
        const revision = response.header?.revision ?? 0n;
        endpoints.responded(link);
        quiet = watchId === -1n ? 1 : 0;
        if (compactRevision) this.#passCompaction(compactRevision, reportedBefore);
        else if (canceled) this.#cancelled(cancelReason);
        if (compactRevision || canceled) break;
        if (created) await this.#checkHistory(revision, signal);
        else if (watchId === -1n) [this.#reported, report] = [max(this.#reported, report), revision + 1n];
        else if ((events = events.concat(response.events)).length === 0) isReporting = true;
        // etcd's gRPC proxy may confirm a watcher with the requested start revision. The store need not have reached
        // that, so it does not count as seen.
        const isOnlyStart = created && revision === request.startRevision;
        if (revision > this.#seen && !isOnlyStart) this.#seen = revision;
        if (created && this.#startAt(link) < request.startRevision) return 'starts-too-late';
        if (!created && !fragment && watchId !== -1n) this.#deliver(link, events.splice(0), revision);
      }
      return 'ended';
    } finally {
      stopTicks();
    }
  }

  /**
   * Passes the events that are not yet delivered to all readers. `revision` is from the response's header. If there are
   * no events, the server has sent everything up to it.
   */
  #deliver(link: Link, all: readonly Event[], revision: bigint): void {
    const events = all.filter(({ kv }) => kv!.modRevision >= this.#next);
    const { type, kv } = events.at(-1) ?? {};
    this.#next = max(this.#next, (all.at(-1)?.kv!.modRevision ?? revision) + 1n);
    this.#failures = 0;
    if (link === this.#context.endpoints.current) this.#keepOnly(1, link);
    if (!kv) return;
    const digest = digestOf(type === EventType.PUT ? kv : undefined);
    this.#last = { key: Buffer.from(kv.key ?? noBytes), revision: kv.modRevision, digest, link };
    const delivery = { events, isShared: this.#readers.size > 1 };
    for (const reader of this.#readers) {
      reader.take(delivery);
      if (reader.isFull) this.#leaveBehind(reader);
    }
    if (this.#isRunning) this.#merge();
  }

  /**
   * Gives a slow reader its own watch from this position. That watch starts once the reader has consumed its buffered
   * events.
   */
  #leaveBehind(reader: WatchReader): void {
    const own = new RemoteWatch(this.#context, this.#request, Number(this.#seen));
    own.#next = this.#next;
    own.#last = this.#last;
    own.#hasBegun = true;
    reader.feed = own;
    this.remove(reader);
  }

  /** Hands the readers to a watch that is at the same position, or else offers this one to the others. */
  #merge(): void {
    const { latest } = this.#context;
    const other = latest.get(this.#subject);
    if (!other || other === this || !other.#isRunning || !this.#isLevelWith(other)) {
      latest.set(this.#subject, this);
      return;
    }
    other.#seen = max(other.#seen, this.#seen);
    for (const reader of this.#readers) {
      reader.feed = other;
      other.add(reader);
      this.remove(reader);
    }
  }

  /**
   * Whether both watches are at the same revision, and got their last event over the same link. Another endpoint may
   * belong to a restored store, where the same revision means something else.
   */
  #isLevelWith(other: RemoteWatch): boolean {
    return other.#next === this.#next && other.#last?.link === this.#last?.link;
  }

  #passCompaction(compacted: bigint, reported: bigint): void {
    if (compacted > max(this.#next, reported)) {
      this.#failure ??= { error: new EtcdError('compacted') };
      return;
    }
    this.#next = max(this.#next, compacted);
    this.#seen = max(this.#seen, compacted);
  }

  /**
   * Handles a watcher that the server has cancelled. Unless the reason is transient, the watch fails without trying
   * another endpoint.
   */
  #cancelled(reason: string): void {
    // etcd gives the reason only as text, which may begin with the gRPC status.
    const error = errorIn(reason.replace(/^.*desc = /, '')) ?? new SynodError('refused', reason);
    if (isTransient(error)) throw error;
    this.#failure ??= { error };
  }

  /**
   * Throws `WentBack` if a read shows that the store has lost history that this watch has seen. On a restored or
   * re-created store, the watch would otherwise silently miss all events until the store reached its revision.
   */
  async #checkHistory(ofServer: bigint, signal: AbortSignal): Promise<void> {
    const [seen, last, isResumed] = [this.#seen, this.#last, this.#hasBegun];
    [this.#hasBegun, this.#refusals] = [true, new Refusals()];
    const read = (keys: Keys, fields: Partial<pb.RangeRequest>): Promise<pb.RangeResponse | undefined> =>
      this.#context.call('range', rangeOf(keys, fields), { signal, timeoutMs: Infinity }).catch(() => undefined);
    // A server with a lower revision may only be lagging, so confirm it with a linearizable read.
    const current = ofServer < seen && (await read(this.#ownKey, { countOnly: true }));
    const then = isResumed && last && (await read({ key: last.key, rangeEnd: noBytes }, { revision: last.revision }));
    const isRewritten = then && digestOf(then.kvs[0]) !== last.digest;
    if (isRewritten || (current && revisionOf(current) < seen)) throw new WentBack(seen);
  }

  /** The start key of the watched range. Probes read it, because a client that may watch a key may also read it. */
  get #ownKey(): Keys {
    return { key: this.#request.key, rangeEnd: noBytes };
  }
}

function subjectOf({ key, rangeEnd, filters, prevKv }: pb.WatchCreateRequest): string {
  return `${key.toString('base64')} ${rangeEnd.toString('base64')} ${filters.join()} ${prevKv}`;
}

function digestOf(kv: KeyValue | undefined): string {
  return kv ? `${kv.modRevision} ${kv.version} ${crc32(kv.value)}` : '';
}

function max(a: bigint, b: bigint): bigint {
  return a > b ? a : b;
}
