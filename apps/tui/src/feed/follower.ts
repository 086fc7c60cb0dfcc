import { setTimeout as sleep } from 'node:timers/promises';
import { SynodError, type NodeDescription, type SynodClient, type WatchedMessage } from '@synod/client';
import type { NodeId } from '@synod/kernel';
import { olderBuild, type SeenBuild } from '@synod/kernel/internal/build-info';
import type { News } from '../model/input.js';
import type { Reach } from '../model/server-model.js';

/** How many of the events that a server still keeps are asked for. */
const keptEvents = 200;
/**
 * A server that does not describe itself in this time is shown as silent. One that has not answered since it began to
 * listen gets longer, because a starting server takes connections before it can answer.
 */
const waitLimitsMs = { running: 1_000, starting: 10_000 };
/** The pause between attempts, which doubles each time. The client itself reconnects at most once a second. */
const firstPauseMs = 50;
const maxPauseMs = 500;
/** Streams that last this long reset the pause. */
const steadyMs = 2_000;

/** Receives what a `Follower` observes. */
export interface Audience {
  /** The server has described itself. */
  described(follower: Follower, description: NodeDescription): void;
  /** Its streams ended. */
  lost(follower: Follower): void;
  reached(follower: Follower): void;
  /** The server could not be asked to describe itself. It may have moved. */
  failed(follower: Follower): void;
  send(follower: Follower, news: News): void;
  sendMessage(message: WatchedMessage): void;
}

/** Follows one server until closed: asks it to describe itself, reads its streams, and starts over when they end. */
export class Follower {
  /** `host:port` */
  readonly address: string;
  /** Undefined until this server or a peer has reported it. */
  id: NodeId | undefined;
  /** Undefined until the server has described itself. */
  build: SeenBuild | undefined;
  /** Whether the server is reachable, and if not, why. */
  reach: { readonly reach: Reach; readonly reason: string } = { reach: 'unknown', reason: '' };
  readonly #client: SynodClient;
  readonly #audience: Audience;
  readonly #closed = new AbortController();

  constructor(client: SynodClient, address: string, id: NodeId | undefined, audience: Audience) {
    this.#client = client;
    this.address = address;
    this.id = id;
    this.#audience = audience;
  }

  async run(): Promise<void> {
    let failures = 0;
    while (!this.#closed.signal.aborted) {
      const began = performance.now();
      const description = await this.#describe();
      if (description) await this.#read(description.services);
      else if (!this.#closed.signal.aborted) this.#audience.failed(this);
      if (performance.now() - began > steadyMs) failures = 0;
      const pauseMs = Math.min(maxPauseMs, firstPauseMs * 2 ** failures++);
      await sleep(pauseMs, undefined, { signal: this.#closed.signal }).catch(() => undefined);
    }
  }

  /** Stops following. The audience receives nothing more. */
  close(): void {
    this.#closed.abort();
  }

  /** Waits without a timeout. Returns undefined if the server is unreachable. */
  async #describe(): Promise<NodeDescription | undefined> {
    const { signal } = this.#closed;
    let isSilent = false;
    const mayBeStarting = this.reach.reach === 'unknown' || this.reach.reach === 'unreachable';
    const waitLimitMs = mayBeStarting ? waitLimitsMs.starting : waitLimitsMs.running;
    const patience = setTimeout(() => {
      isSilent = true;
      this.#reached('silent', 'no response');
    }, waitLimitMs);
    try {
      const description = await this.#client.describe(this.address, { signal, timeoutMs: Infinity });
      if (signal.aborted) return undefined;
      this.build = description.build ?? olderBuild;
      this.#audience.described(this, description);
      this.reach = { reach: 'answers', reason: '' };
      return description;
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      // The end of a silent connection does not show whether a new one would fail.
      if (!isSilent) this.#reached('unreachable', error.code === 'unavailable' ? 'cannot connect' : error.message);
      return undefined;
    } finally {
      clearTimeout(patience);
    }
  }

  /** Reads all of the server's streams until one of them ends. */
  async #read(services: readonly string[]): Promise<void> {
    const { address } = this;
    const client = this.#client;
    const send = (news: News): void => this.#audience.send(this, news);
    const ended = new AbortController();
    const signal = AbortSignal.any([this.#closed.signal, ended.signal]);
    const streams = [
      read(client.watchEvents(address, signal, keptEvents), (watched) => send({ type: 'event', ...watched })),
      read(client.watchMessages(address, signal), (watched) => this.#audience.sendMessage(watched)),
    ];
    const reports = [];
    if (services.includes('synod.ledger.v1.LedgerService')) {
      reports.push(
        read(client.ledger.watchStatus(address, signal), (report) => send({ type: 'ledger-report', report })),
      );
    }
    if (services.includes('synod.register.v1.RegisterService')) {
      reports.push(
        read(client.registers.watchStatus(address, signal), (report) => send({ type: 'register-report', report })),
      );
    }
    // A custom replicated log has no status reports, only events and messages.
    if (reports.length === 0) this.#audience.reached(this);
    // The next `#describe` finds out why a stream ended.
    await Promise.race([...streams, ...reports]).catch(ignoreSynodError);
    ended.abort();
    await Promise.allSettled([...streams, ...reports]);
    this.#audience.lost(this);
  }

  #reached(reach: Reach, reason: string): void {
    if (this.#closed.signal.aborted || (this.reach.reach === reach && this.reach.reason === reason)) return;
    this.reach = { reach, reason };
    this.#audience.reached(this);
  }
}

async function read<T>(stream: AsyncIterable<T>, take: (item: T) => void): Promise<void> {
  for await (const item of stream) take(item);
}

function ignoreSynodError(error: unknown): void {
  if (!(error instanceof SynodError)) throw error;
}
