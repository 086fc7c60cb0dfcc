import type { SynodError } from '@synod/kernel';
import { pb } from '../../protocol/protocol.js';
import { ClientStream, type StreamContext } from './client-stream.js';
import { revisionOf } from '../../protocol/requests.js';
import { overheadBytes, type Watcher, type WatcherCarrier } from './watcher.js';

const wire = pb.WatchService.watch;
/** The watch id in a requested progress notification, and in the refusal to create a watcher. */
const noId = -1n;
/**
 * The first watch id that the client assigns. A server that picks the ids itself begins at 0, so it cannot repeat this
 * one by chance.
 */
const firstId = 1_000_000n;
/** A stream takes new watchers until their requests have this size. nginx resets one whose requests pass 1 MiB. */
const maxRequestBytes = 512 << 10;
/** The most that the requests to create and to cancel a watcher take beside its keys. */
const requestOverheadBytes = 64;
/** A stream counts as busy for this long after an event. */
const busyMs = 1_000;

interface Report {
  readonly response: pb.WatchResponse;
  readonly bytes: number;
}

/**
 * A stream of etcd's watch protocol. The client names its watchers, and the first confirmation shows whether the server
 * keeps these ids. etcd and Synod do, so their watchers share the stream. etcd's gRPC proxy picks its own ids and confirms
 * them in any order, so there nothing says whose events arrive, and each watcher gets a stream of its own.
 */
export class WatcherStream extends ClientStream implements WatcherCarrier {
  readonly #context: StreamContext;
  #use: 'unknown' | 'shared' | 'single' = 'unknown';
  readonly #unsent = new Set<Watcher>();
  /** The watchers by the id that the client gave them, from their create request until the server has ended them. */
  readonly #sent = new Map<bigint, Watcher>();
  /** The sent watchers that the server has not confirmed, oldest first. */
  readonly #unconfirmed = new Set<Watcher>();
  readonly #wantingProgress = new Set<Watcher>();
  /** A progress notification that is held back, because it may have overtaken events. See `#reported`. */
  #heldReport: Report | undefined;
  #lastEventAt = -Infinity;
  /** The cancel requests and progress requests that wait for the next flush. */
  #requests: NonNullable<pb.WatchRequest['requestUnion']>[] = [];
  #nextId = firstId;
  #requestBytes = 0;
  #isFlushDue = false;

  constructor(context: StreamContext) {
    super(context, wire.path);
    this.#context = context;
  }

  get takesMore(): boolean {
    const isAlive = this.isConnecting || this.isWritable;
    return isAlive && this.#use !== 'single' && this.#requestBytes < maxRequestBytes;
  }

  add(watcher: Watcher): void {
    const { key, rangeEnd } = watcher.request;
    watcher.carrier = this;
    watcher.id = this.#nextId++;
    this.#unsent.add(watcher);
    this.#requestBytes += key.length + rangeEnd.length + requestOverheadBytes;
    this.#flushSoon();
  }

  cancelWatcher(watcher: Watcher): void {
    this.#unsent.delete(watcher);
    this.#wantingProgress.delete(watcher);
    if (this.#use === 'single') this.cancel();
    else if (this.#isConfirmed(watcher)) this.#send({ $case: 'cancelRequest', value: { watchId: watcher.id } });
  }

  /**
   * Asks the server for a progress notification. A server that picks its own watch ids is not asked, because the gRPC
   * proxy of etcd 3.4 crashes on this request.
   */
  requestProgress(watcher: Watcher): void {
    if (this.#use !== 'shared' || !this.#isConfirmed(watcher)) return;
    this.#wantingProgress.add(watcher);
    if (this.#requests.at(-1)?.$case !== 'progressRequest') this.#send({ $case: 'progressRequest', value: {} });
  }

  protected get isNeeded(): boolean {
    for (const { isCancelled } of this.#sent.values()) {
      if (!isCancelled) return true;
    }
    return this.#unsent.size > 0;
  }

  protected opened(): void {
    this.#flush();
  }

  protected received(message: Buffer): void {
    const response = wire.responseDeserialize(message);
    const { watchId, created, canceled, events } = response;
    const bytes = message.length + (events.length + 1) * overheadBytes;
    if (watchId === noId && !created) return this.#reported({ response, bytes });
    if (events.length > 0) this.#reached(events[0]!.kv!.modRevision);
    const watcher = this.#watcherWith(watchId);
    if (!watcher) return;
    if (created && !canceled) this.#confirmed(watcher, watchId);
    watcher.take(response, bytes);
    if (canceled) this.#endedByServer(watcher);
  }

  protected ended(error: SynodError): void {
    for (const watcher of [...this.#sent.values(), ...this.#unsent]) {
      watcher.carrier = undefined;
      watcher.finish(error);
    }
  }

  /**
   * Handles a progress notification (a report). etcd 3.4 sends a report ahead of the events that wait in its queue for
   * the stream, and some of those may be for a watcher that only seems quiet. On a busy stream, a report is therefore
   * held until an event with a later revision arrives, or a report on the quiet stream replaces it.
   */
  #reported(report: Report): void {
    const isBusy = this.clock.now() - this.#lastEventAt < busyMs;
    // Keep the older held report. If newer ones replaced it, events that always lag would never pass any report.
    if (isBusy) this.#heldReport ??= report;
    else this.#passOn(report);
  }

  /**
   * Notes that events from this revision on have arrived, and releases a held progress notification that they have
   * passed.
   */
  #reached(revision: bigint): void {
    this.#lastEventAt = this.clock.now();
    const held = this.#heldReport;
    if (held && revision > revisionOf(held.response)) this.#passOn(held);
  }

  #passOn({ response, bytes }: Report): void {
    this.#heldReport = undefined;
    for (const watcher of this.#wantingProgress) watcher.take(response, bytes);
    this.#wantingProgress.clear();
  }

  #watcherWith(watchId: bigint): Watcher | undefined {
    // Until the stream is shared, it carries one watcher at a time.
    if (this.#use !== 'shared') return firstOf(this.#sent.values());
    // A refusal has no watch id. Servers that keep the client's ids answer in order, so it is for the oldest
    // unconfirmed watcher.
    return watchId === noId ? firstOf(this.#unconfirmed) : this.#sent.get(watchId);
  }

  #isConfirmed(watcher: Watcher): boolean {
    return this.#sent.has(watcher.id) && !this.#unconfirmed.has(watcher);
  }

  #confirmed(watcher: Watcher, watchId: bigint): void {
    this.#unconfirmed.delete(watcher);
    if (this.#use === 'unknown' && watchId === watcher.id) {
      this.#use = 'shared';
      this.#flush();
    } else if (this.#use === 'unknown') {
      this.#use = 'single';
      for (const other of this.#unsent) new WatcherStream(this.#context).add(other);
      this.#unsent.clear();
    }
    if (watcher.isCancelled) this.cancelWatcher(watcher);
  }

  #endedByServer(watcher: Watcher): void {
    watcher.cancel(); // the server keeps a compacted watcher until the client cancels it
    this.#sent.delete(watcher.id);
    this.#unconfirmed.delete(watcher);
    if (this.#use === 'unknown') this.#flush();
  }

  #send(request: NonNullable<pb.WatchRequest['requestUnion']>): void {
    this.#requests.push(request);
    this.#flushSoon();
  }

  #flushSoon(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    this.clock.soon(() => {
      this.#isFlushDue = false;
      this.#flush();
    });
  }

  #flush(): void {
    if (!this.isWritable) return;
    for (const requestUnion of this.#requests) this.write(wire.requestSerialize({ requestUnion }));
    this.#requests = [];
    for (const watcher of this.#unsent) {
      if (this.#use !== 'shared' && this.#sent.size > 0) return;
      this.#unsent.delete(watcher);
      this.#sent.set(watcher.id, watcher);
      this.#unconfirmed.add(watcher);
      const value = { ...watcher.request, watchId: watcher.id };
      this.write(wire.requestSerialize({ requestUnion: { $case: 'createRequest', value } }));
    }
  }
}

function firstOf(watchers: Iterable<Watcher>): Watcher | undefined {
  const [first] = watchers;
  return first;
}
