import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { SynodError, type NodeId } from '@synod/kernel';
import { checkString, invalid } from '@synod/kernel/internal/arguments';
import {
  usesProxy,
  type CallOptions,
  type ConnectionOptions,
  type NodeDescription,
  type ServerAddress,
} from '@synod/transport/client';
import { numberOf } from '../calls/arguments.js';
import type { Deadline } from '../calls/deadline.js';
import type { ConnectOptions } from '../options.js';
import { firstAnswer } from './first-answer.js';
import { ServerLink } from './server-link.js';

/** A server that does not identify itself within this time counts as silent. */
const waitLimitMs = 2_000;
/** How long to wait for an unidentified server before using the address that the cluster gives. */
const strangerMs = 250;
/** The least time between two searches for a server that cannot be reached. */
const seekMs = 1_000;

/**
 * The servers of the cluster: those that the caller named, and those learned from them. The caller's address for a
 * server wins over the cluster's, until the server answers at the cluster's address and has either left the old one or
 * is reported to have moved.
 */
export class Servers {
  readonly #options: ConnectionOptions;
  readonly #given: readonly ServerLink[];
  #learned: readonly ServerLink[] = [];
  /** The addresses that the cluster reported last. */
  readonly #said = new Map<NodeId, string>();
  /** The caller's links whose servers have moved. */
  readonly #left = new Set<ServerLink>();
  /** The earliest time of the next search, in `performance.now()` time. */
  #seekAt = 0;
  readonly #byId = new Map<NodeId, ServerLink>();
  #meeting: Promise<unknown> | undefined;
  #discovery: Promise<void> | undefined;
  #knowsMembers = false;
  #closed = false;

  /** Throws `SynodError` `invalid_argument`. */
  constructor({ servers, cluster, lifeSignMs, useProxy, tls }: ConnectOptions) {
    if (servers.length === 0) throw new SynodError('invalid_argument', 'servers: at least one address is required');
    const silenceMs = lifeSignMs === undefined ? undefined : numberOf(lifeSignMs);
    if (silenceMs !== undefined && !(silenceMs > 0)) {
      throw invalid('lifeSignMs', 'be greater than 0', lifeSignMs);
    }
    this.#options = { cluster, lifeSignMs: silenceMs, useProxy, tls, unreachable: () => void this.#seek() };
    this.#given = servers.map((server) => {
      const named = typeof server === 'string' ? { address: server } : server;
      if (!isAddress(named.address)) {
        throw new SynodError('invalid_argument', `servers: '${named.address}' is not host:port`);
      }
      return new ServerLink(named, this.#options);
    });
    for (const link of this.#given) if (link.id !== undefined) this.isCalled(link, link.id);
  }

  /** All current links, the caller's first. */
  get all(): readonly ServerLink[] {
    return [...this.#given.filter((link) => !this.#left.has(link)), ...this.#learned];
  }

  /** The server of this id, if it is known. */
  at(id: NodeId): ServerLink | undefined {
    return this.#byId.get(id);
  }

  /** Finds the server with this id or address. `limitMs` bounds the wait for a silent server. */
  async named(name: string, deadline: Deadline, limitMs = waitLimitMs): Promise<ServerLink> {
    const known = this.#find(name);
    if (known) return known;
    checkString('server', name);
    const others: ServerAddress[] = [];
    let isLocated = (): void => {};
    const located = new Promise<void>((resolve) => (isLocated = resolve));
    const asked = this.all.map(async (link) => {
      others.push(...(await this.#meet(link, deadline.rest(limitMs))).servers);
      if (link.id === name) return link;
      if (others.some(({ id, address }) => id === name || address === name)) isLocated();
      throw new SynodError('unknown_server', `${link.address} is ${link.id}`);
    });
    // A silent server may be the wanted one, but it gets little time once another has reported the address.
    const patience = located.then(() => sleep(deadline.rest(strangerMs).timeoutMs, undefined, { ref: false }));
    const found = await Promise.race([Promise.any(asked), patience]).catch((error: AggregateError) => error);
    if (found instanceof ServerLink) return found;
    this.#hear(others);
    const learned = this.#find(name);
    if (learned) return learned;
    const silent = found?.errors.find((it: Error) => !isUnknown(it)) as Error | undefined;
    const all = this.all.map(({ id, address }) => id ?? address).join(', ');
    if (!silent) throw new SynodError('unknown_server', `there is no server '${name}'; there are ${all}`);
    // Nothing was sent to the wanted server and the caller has time left, so the error must allow a retry.
    const isSilent = silent instanceof SynodError && silent.code === 'deadline';
    throw isSilent
      ? new SynodError('unavailable', `no address is known for server '${name}'`, { cause: silent })
      : silent;
  }

  /** Records the id that a server has reported. */
  isCalled(link: ServerLink, id: NodeId): void {
    link.isCalled(id);
    if (link.id !== id || this.#left.has(link)) return;
    const known = this.#byId.get(id);
    if (!known || this.#learned.includes(known)) this.#byId.set(id, link);
  }

  /** Records the addresses that the cluster has reported. */
  async areAt(addresses: readonly ServerAddress[]): Promise<void> {
    for (const { id, address } of addresses) {
      const same = this.#given.find((link) => link.id === undefined && link.address === address);
      if (same) this.isCalled(same, id);
    }
    if (addresses.some(({ id }) => !this.#byId.has(id))) {
      await Promise.race([this.meetStrangers(), sleep(strangerMs, undefined, { ref: false })]);
    }
    this.#hear(addresses);
  }

  /**
   * Learns the other servers in the background, unless that is done. It must happen while the caller's servers answer:
   * once they are gone, nobody is left to ask.
   */
  discover(): void {
    if (this.#knowsMembers || this.#discovery || this.#closed) return;
    this.#discovery = firstAnswer(this.all, { timeoutMs: waitLimitMs }, (link, rest) => this.#meet(link, rest))
      .then(async ({ servers }) => {
        await this.areAt(servers);
        this.#knowsMembers = true;
      })
      .catch(() => {}) // the call that needs a server reports the problem, and its next try asks again
      .finally(() => {
        this.#discovery = undefined;
      });
  }

  /** Resolves when no `discover` is running. */
  get discovered(): Promise<void> {
    return this.#discovery ?? Promise.resolve();
  }

  /** Asks the caller's servers that are still unidentified for their ids. Never rejects. */
  async meetStrangers(): Promise<void> {
    const strangers = this.#given.filter(({ id }) => id === undefined);
    if (strangers.length === 0) return;
    this.#meeting ??= Promise.allSettled(strangers.map((link) => this.#meet(link, { timeoutMs: waitLimitMs }))).finally(
      () => (this.#meeting = undefined),
    );
    await this.#meeting;
  }

  close(): void {
    this.#closed = true;
    for (const link of this.all) link.close();
  }

  /**
   * Searches for a server that cannot be reached and may have moved. Asks the others, and trusts the address that most
   * of them report. Never rejects.
   */
  async #seek(): Promise<void> {
    if (this.#closed || performance.now() < this.#seekAt) return;
    this.#seekAt = Infinity; // failures during the search must not start another one
    await this.meetStrangers();
    const asked = this.all;
    const met = await Promise.allSettled(asked.map((link) => this.#meet(link, { timeoutMs: waitLimitMs })));
    if (this.#closed) return;
    const said = mostSaid(met.flatMap((one) => (one.status === 'fulfilled' ? one.value.servers : [])));
    const isThere = ({ id }: ServerLink, i: number): boolean => {
      const one = met[i]!;
      return one.status === 'fulfilled' && one.value.server === id;
    };
    const doubted = new Set([...asked.filter((link, i) => !isThere(link, i)), ...this.#learn(said)]);
    await Promise.all([...doubted].map((link) => this.#follow(link, said)));
    this.#seekAt = performance.now() + seekMs;
  }

  /** Switches to the address that the others report for a server, if it is new and the server answers there. */
  async #follow(doubted: ServerLink, said: readonly ServerAddress[]): Promise<void> {
    const now = said.find(({ id, address }) => id === doubted.id && address !== doubted.address && isAddress(address));
    if (!now || this.#byId.get(now.id) !== doubted) return;
    // A direct connection says nothing about what a proxy can reach.
    if (!usesProxy(this.#options) && !(await takesConnections(now.address, waitLimitMs))) return;
    const link = new ServerLink(now, this.#options);
    const isThere = await link.calls.node.describe({ timeoutMs: waitLimitMs }).then(
      ({ server }) => server === now.id,
      () => false,
    );
    if (isThere && !this.#closed && this.#byId.get(now.id) === doubted) this.#move(doubted, link);
    else link.close();
  }

  /** Asks a server for its id and the addresses of the others. */
  async #meet(link: ServerLink, options: CallOptions): Promise<NodeDescription> {
    const description = await link.calls.node.describe(options);
    this.isCalled(link, description.server);
    return description;
  }

  #hear(addresses: readonly ServerAddress[]): void {
    if (this.#closed) return;
    for (const link of this.#learn(addresses)) void this.#follow(link, addresses);
  }

  /** Adds unknown servers. Returns the known ones whose reported address has changed. */
  #learn(addresses: readonly ServerAddress[]): ServerLink[] {
    const moved: ServerLink[] = [];
    for (const { id, address } of addresses) {
      if (!isAddress(address)) continue;
      const before = this.#said.get(id);
      this.#said.set(id, address);
      const known = this.#byId.get(id);
      if (!known) this.#move(undefined, new ServerLink({ id, address }, this.#options));
      else if (before !== undefined && before !== address) moved.push(known);
    }
    return moved;
  }

  /** Replaces a server's link, or adds one. Calls in flight at the old address fail, and are retried at the new one. */
  #move(from: ServerLink | undefined, to: ServerLink): void {
    if (from && this.#given.includes(from)) this.#left.add(from);
    this.#learned = [...this.#learned.filter((other) => other !== from), to];
    this.#byId.set(to.id!, to);
    from?.leave();
  }

  #find(name: string): ServerLink | undefined {
    return this.#byId.get(name) ?? this.all.find(({ address }) => address === name);
  }
}

/** For each id, the address that is reported most often. */
function mostSaid(said: readonly ServerAddress[]): ServerAddress[] {
  const times = new Map<string, number>();
  const most = new Map<NodeId, { readonly address: string; readonly count: number }>();
  for (const { id, address } of said) {
    const count = (times.get(`${id} ${address}`) ?? 0) + 1;
    times.set(`${id} ${address}`, count);
    if (count > (most.get(id)?.count ?? 0)) most.set(id, { address, count });
  }
  return [...most].map(([id, { address }]) => ({ id, address }));
}

function isAddress(text: string): boolean {
  const port = Number(/^[^/\s]+:(\d+)$/.exec(text)?.[1]);
  return port >= 1 && port <= 65_535;
}

function isUnknown(error: Error): boolean {
  return error instanceof SynodError && error.code === 'unknown_server';
}

/**
 * Whether `host:port` accepts a TCP connection. grpc-js would try for minutes, and keep the process alive meanwhile.
 */
function takesConnections(address: string, timeoutMs: number): Promise<boolean> {
  const at = address.lastIndexOf(':');
  const host = address.slice(0, at).replace(/^\[(.*)\]$/, '$1');
  const socket = connect({ host, port: Number(address.slice(at + 1)) }).unref();
  return new Promise((resolve) => {
    const end = (isTaken: boolean): void => {
      socket.destroy();
      resolve(isTaken);
    };
    socket.once('connect', () => end(true));
    socket.once('error', () => end(false));
    socket.setTimeout(timeoutMs, () => end(false));
  });
}
