import { parseEndpoint } from '@synod/cluster/internal/endpoint';
import { SynodError } from '@synod/kernel';
import { jsonOf } from '@synod/kernel/internal/arguments';
import type { KvClock } from '../../common/clock.js';
import { EtcdError, hasCode, isTransient } from '../../protocol/errors.js';
import type { RemoteOptions } from '../../protocol/options.js';
import { sleepUnless } from '../../common/signals.js';
import type { OfferedCalls } from './batch-stream.js';
import type { Channel } from './channel.js';

const timing = {
  /**
   * When the client fails over from a connection that is at least this old, it replaces that connection, because a load
   * balancer may route a new one to another server.
   */
  renewMs: 500,
  /**
   * A connection that has never responded may still be connecting, so it is replaced only at this age. The age doubles
   * with each replacement, up to `maxConnectMs`.
   */
  connectMs: 3_000,
  maxConnectMs: 30_000,
  /** The pause after all endpoints have failed. It grows by as much with each round, up to `maxPauses` times. */
  pauseMs: 50,
  maxPauses: 6,
  learnEveryMs: 30_000,
};

/**
 * A channel, and what the client knows of it. It is closed with the client, or once nothing uses it and it has been
 * replaced or its address has been dropped.
 */
export interface Link {
  readonly address: string;
  readonly channel: Channel;
  readonly openedAt: number;
  /** The age from which the link is replaced by a new connection when the client fails over from it. */
  replaceAfterMs: number;
  /**
   * Counts the server's answers to requests that need a majority, and its non-transient refusals. A rising count shows
   * that the server is working.
   */
  answers: number;
  users: number;
}

/** The endpoints of a remote client, and the one that its new requests go to. */
export class Endpoints {
  /** Called when the current link has changed. */
  readonly listeners = new Set<() => void>();
  readonly #clock: KvClock;
  readonly #dial: (address: string) => Channel;
  readonly #options: RemoteOptions;
  readonly #given: readonly string[];
  #addresses: readonly string[];
  /** The link to use for each address. `#open` also has the replaced links that are still in use. */
  readonly #links = new Map<string, Link>();
  readonly #open = new Set<Link>();
  /** `retryNow` aborts this to end the current pauses. */
  #pauses = new AbortController();
  #current: Link;
  /** The link that `retryNow` has replaced. Its failures say nothing about the server that is there now. */
  #outdated: Link | undefined;
  /** Whether the current link has answered a request that needs a majority since it became current. */
  #isProven = false;
  #learnedAt = -Infinity;
  #isClosed = false;

  /** Throws `SynodError` `config` if `endpoints` or `learnEndpoints` is invalid. Errors of `dial` pass through. */
  constructor(options: RemoteOptions, clock: KvClock, dial: (address: string) => Channel) {
    const { endpoints, tls, learnEndpoints = false } = options;
    const given: unknown = typeof endpoints === 'string' ? endpoints.split(',') : endpoints;
    if (!Array.isArray(given) || given.length === 0) throw wrongEndpoint(endpoints, 'is not a list of host:port');
    if (typeof learnEndpoints !== 'boolean') throw new SynodError('config', 'learnEndpoints: must be true or false');
    [this.#options, this.#clock, this.#dial] = [options, clock, dial];
    this.#addresses = this.#given = [...new Set(given.map((endpoint) => addressOf(endpoint, tls !== undefined)))];
    this.#current = this.#connect(this.#given[0]!);
  }

  get count(): number {
    return this.#addresses.length;
  }

  /** The link to which new requests go. Throws `SynodError` `cancelled` once the client is closed. */
  get current(): Link {
    if (this.#isClosed) throw new SynodError('cancelled', 'the client is closed');
    return this.#current;
  }

  /** All addresses, the current one first. Throws as `current` does. */
  get addresses(): string[] {
    return [...new Set([this.current.address, ...this.#addresses])];
  }

  /** Whether the current server is known to take batches. */
  get hasBatches(): boolean {
    return this.#current.channel.hasBatches;
  }

  get offeredCalls(): OfferedCalls {
    return this.#current.channel.offeredCalls;
  }

  /** Ends a use that began with `link.users++`. */
  release(link: Link): void {
    link.users--;
    this.#closeIfUnused(link);
  }

  /** Notes that the server has sent something, even a refusal, so the link needs no more time to connect. */
  responded(link: Link): void {
    link.replaceAfterMs = timing.renewMs;
  }

  /**
   * Notes that a server has answered a request that needs a majority. If the client had failed over from it, and the
   * current server has not answered yet, the client goes back to it.
   */
  answered(link: Link): void {
    link.answers++;
    if (this.#isClosed) return;
    if (!this.#isProven && link !== this.#current) this.#turnTo(this.#install(link));
    this.#isProven = true;
    if (this.#options.learnEndpoints && this.#clock.now() >= this.#learnedAt + timing.learnEveryMs) this.#learn(link);
  }

  /** Turns to the next endpoint, unless another call has done so already. Requests in flight on this link continue. */
  leave(link: Link): void {
    if (link !== this.#current || this.#isClosed) return;
    const { address, openedAt, replaceAfterMs } = link;
    const next = this.#addresses[(this.#addresses.indexOf(address) + 1) % this.count]!;
    if (this.#clock.now() - openedAt >= replaceAfterMs) this.#connect(address, replaceAfterMs * 2);
    this.#learnedAt = -Infinity;
    this.#turnTo(this.#links.get(next) ?? this.#connect(next));
  }

  /**
   * Waits before a retry, but only after each full round of failures over all endpoints. `link` is the one that failed
   * last.
   */
  async pause(link: Link, failures: number): Promise<void> {
    if (link === this.#outdated && link !== this.#current) return;
    const rounds = failures / this.count;
    if (!Number.isInteger(rounds)) return;
    await sleepUnless(this.#clock, timing.pauseMs * Math.min(rounds, timing.maxPauses), this.#pauses.signal);
  }

  /** Ends all pauses, because the current endpoint is known to be served again. */
  retryNow(): void {
    if (this.#isClosed) return;
    // Open a new connection. A channel that has failed waits for a backoff of its own, which cannot be cut short.
    if (!this.#isProven) {
      this.#outdated = this.#current;
      this.#turnTo(this.#connect(this.#current.address));
    }
    this.#pauses.abort();
    this.#pauses = new AbortController();
  }

  close(): void {
    this.#isClosed = true;
    for (const { channel } of this.#open) channel.close();
    this.#open.clear();
  }

  #connect(address: string, wantedMs = 0): Link {
    const replaceAfterMs = Math.min(Math.max(wantedMs, timing.connectMs), timing.maxConnectMs);
    const link = {
      address,
      channel: this.#dial(address),
      openedAt: this.#clock.now(),
      replaceAfterMs,
      answers: 0,
      users: 0,
    };
    this.#open.add(link);
    return this.#install(link);
  }

  #install(link: Link): Link {
    const replaced = this.#links.get(link.address);
    this.#links.set(link.address, link);
    if (replaced) this.#closeIfUnused(replaced);
    return link;
  }

  #turnTo(link: Link): void {
    const left = this.#current;
    [this.#current, this.#isProven] = [link, false];
    this.#closeIfUnused(left);
    if (link !== left) for (const listener of this.listeners) listener();
  }

  #closeIfUnused(link: Link): void {
    const isWanted = this.#links.get(link.address) === link && this.#addresses.includes(link.address);
    if (link.users > 0 || isWanted || link === this.#current || !this.#open.delete(link)) return;
    if (this.#links.get(link.address) === link) this.#links.delete(link.address);
    link.channel.close();
  }

  /**
   * Replaces the learned addresses with those of the cluster's voting members. The given endpoints always stay, because
   * the members may name addresses that this client cannot reach.
   */
  #learn(link: Link): void {
    const hasTls = this.#options.tls !== undefined;
    const take = (urls: readonly string[]): void => {
      const usable = urls.flatMap((url) => (url.startsWith('https:') === hasTls && parseEndpoint(url)?.address) || []);
      this.#addresses = [...new Set([...this.#given, ...usable])];
      for (const open of this.#open) this.#closeIfUnused(open);
    };
    // Some releases of etcd show their members only to an administrator. Such a refusal is not worth a quick repeat.
    const failed = (error: unknown): void => {
      if (isTransient(error)) this.#learnedAt = -Infinity;
    };
    this.#learnedAt = this.#clock.now();
    link.channel.clientUrls().then(take, failed);
  }
}

/** Counts the endpoints that have refused one request permanently, for a reason that the others may not share. */
export class Refusals {
  last: SynodError | undefined;
  readonly #addresses = new Set<string>();

  /**
   * Notes the error if it is a permanent refusal by this endpoint alone. Returns true if so, and some endpoint has not
   * refused yet.
   */
  leavesOthers(error: unknown, { address }: Link, { count }: Endpoints): boolean {
    // An error that is not etcd's concerns only this endpoint if it is `refused`: a rejected certificate, or the wrong
    // kind of port.
    const isOfEndpoint = error instanceof EtcdError ? error.isOfMember : hasCode(error, 'refused');
    if (!isOfEndpoint || isTransient(error)) return false;
    this.last = error as SynodError;
    return this.#addresses.add(address).size < count;
  }
}

function addressOf(endpoint: unknown, hasTls: boolean): string {
  const { scheme, address } = parseEndpoint(endpoint) ?? {};
  if (!address) throw wrongEndpoint(endpoint, 'is not host:port, for example 127.0.0.1:2379');
  if (scheme === 'https' && !hasTls) throw wrongEndpoint(endpoint, 'needs the option tls');
  return address;
}

function wrongEndpoint(endpoint: unknown, problem: string): SynodError {
  return new SynodError('config', `endpoints: ${jsonOf(endpoint)} ${problem}`);
}
