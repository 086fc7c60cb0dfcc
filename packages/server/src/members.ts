import type { NodeId } from '@synod/kernel';
import type { DiskIdentity, LinkMember, PeerLinks, ServerAddress } from '@synod/rpc/server';
import type { EventLog } from './observation/event-log.js';
import type { ServerOptions } from './options.js';

/** The part of `PeerLinks` that `Members` keeps up to date. */
export type MemberLinks = Pick<PeerLinks<unknown>, 'setDisk' | 'setMember'> &
  Partial<
    Pick<
      PeerLinks<unknown>,
      'setPeers' | 'setFingerprint' | 'fingerprintsOf' | 'forgetMember' | 'addressOf' | 'health' | 'connected'
    >
  > & {
    /** @internal */
    partialBytesFrom?(peer: NodeId): number;
  };

/**
 * Tracks the addresses of a cluster's servers, and keeps the links up to date with them. The configuration lists the
 * servers until the application calls `setPeers`. A server's configured address stays first among its addresses, unless
 * that server was replaced or removed.
 */
export class Members {
  readonly #self: NodeId;
  readonly #bindsElsewhere: boolean;
  readonly #configured: ReadonlyMap<NodeId, string>;
  readonly #events: EventLog;
  /** The address of each member, as last passed to `setPeers`. Undefined before the first call. */
  #membership: ReadonlyMap<NodeId, string> | undefined;
  /** Configured servers that were removed. If one is added again, its configured address is probably out of date. */
  readonly #removed = new Set<NodeId>();
  /** The servers that discovery has found, by their source, such as the `join` address that has listed them. */
  readonly #discovered = new Map<string, readonly ServerAddress[]>();
  /** The addresses that a peer has last reported for the members that this server cannot reach. */
  #suggested: ReadonlyMap<NodeId, string> = new Map();
  readonly #replaced = new Map<NodeId, LinkMember>();
  #links: MemberLinks | undefined;
  #disk: DiskIdentity | undefined;

  constructor({ id, cluster, listen }: Pick<ServerOptions, 'id' | 'cluster' | 'listen'>, events: EventLog) {
    this.#self = id;
    this.#bindsElsewhere = listen !== undefined;
    this.#configured = new Map(cluster.servers.map(({ id, address }) => [id, address]));
    this.#events = events;
  }

  /** Sets the links to update. Call it before the machine recovers, because recovery reports the first members. */
  linkedBy(links: MemberLinks): void {
    this.#links = links;
    if (this.#membership) this.#updateLinks();
  }

  /** The identity of this server's disk. Undefined if the application has not reported one with `setDisk`. */
  get disk(): DiskIdentity | undefined {
    return this.#disk;
  }

  /** All servers of the cluster, in the order of the membership, or else of the configuration. */
  get addresses(): ServerAddress[] {
    const ids = [...(this.#membership?.size ? this.#membership : this.#configured).keys()];
    return ids.map((id) => {
      const known = id === this.#self ? this.ownAddress : this.#links?.addressOf?.(id);
      return { id, address: (this.#membership && known) ?? this.#addressesOf(id)[0] };
    });
  }

  /**
   * The linked servers, as long as this one knows no membership. Servers with the option `discover` and an empty disk
   * pass on this list to find each other.
   */
  get acquaintances(): ServerAddress[] {
    const ids = this.#membership ? [] : (this.#links?.connected ?? []);
    return ids.map((id) => ({ id, address: this.#links!.addressOf!(id)! }));
  }

  /** The members, or the configured servers while no membership is known, and the servers passed to `discover`. */
  get ids(): NodeId[] {
    const discovered = [...this.#discovered.values()].flat().map(({ id }) => id);
    return [...(this.#membership ?? this.#configured).keys(), ...discovered];
  }

  /**
   * The address at which peers reach this server. That is the configured one, unless this server has the option
   * `listen` and was accepted as a replacement at another address.
   */
  get ownAddress(): string {
    const member = this.#replaced.get(this.#self);
    const hasMoved = this.#bindsElsewhere && member !== undefined && member.disk === this.#disk?.identity;
    return hasMoved ? member.address : this.#configured.get(this.#self)!;
  }

  /** @internal This server's configured address, or undefined if the option `listen` overrides the address to bind. */
  get boundAddress(): string | undefined {
    return this.#bindsElsewhere ? undefined : this.ownAddress;
  }

  /**
   * Whether this server is a member, and every other member is linked now and speaks this link version. Ask before the
   * first use of a format that the version introduces. A member that is down may return with an older release, so it
   * makes the answer false.
   */
  allSpeak(version: number): boolean {
    const isMember = this.#membership?.has(this.#self) ?? true;
    return isMember && (this.#links?.health?.commonVersion ?? 0) >= version;
  }

  setDisk(disk: DiskIdentity): void {
    this.#disk = disk;
    this.#links?.setDisk(disk);
  }

  /**
   * Takes the place of `Application.fingerprint`, for an application that learns it from its store. Two servers also link
   * if they have one of the `alternatives` in common.
   */
  setFingerprint(fingerprint: string, alternatives: readonly string[] = []): void {
    this.#links?.setFingerprint?.(fingerprint, alternatives);
  }

  /** Returns the configuration fingerprint that a linked peer has announced, together with its alternative ones. */
  fingerprintsOf(peer: NodeId): readonly string[] {
    return this.#links?.fingerprintsOf?.(peer) ?? [];
  }

  /** @internal The bytes that have arrived of a peer's incomplete message; 0 if there is none. */
  partialBytesFrom(peer: NodeId): number {
    return this.#links?.partialBytesFrom?.(peer) ?? 0;
  }

  /** Replaces the membership, and updates the links. The list need not include this server. */
  setPeers(servers: readonly ServerAddress[]): void {
    const membership = new Map(servers.map(({ id, address }) => [id, address]));
    for (const id of this.#membership?.keys() ?? []) {
      if (!membership.has(id) && this.#configured.has(id)) this.#removed.add(id);
    }
    for (const id of this.#replaced.keys()) {
      if (!membership.has(id)) this.forgetMember(id);
    }
    this.#membership = membership;
    if (membership.has(this.#self)) this.#discovered.clear();
    this.#updateLinks();
  }

  /**
   * Links to the servers that were found through `source`, such as a `join` address, in place of its earlier ones.
   * `setPeers` and `endDiscovery` forget them if the membership lists this server.
   */
  discover(source: string, servers: readonly ServerAddress[]): void {
    this.#discovered.set(source, servers);
    this.#updateLinks();
  }

  /**
   * Adds a fallback address, as reported by a peer, for each of these unreachable members. Replaces earlier
   * suggestions.
   */
  suggest(servers: readonly ServerAddress[]): void {
    this.#suggested = new Map(servers.map(({ id, address }) => [id, address]));
    this.#updateLinks();
  }

  /** Forgets the discovered addresses, if the membership lists this server and so makes them unnecessary. */
  endDiscovery(): void {
    if (this.#discovered.size === 0 || !this.#membership?.has(this.#self)) return;
    this.#discovered.clear();
    this.#updateLinks();
  }

  /** Records that a server was replaced. Does nothing if that replacement is already known. */
  setMember(server: NodeId, member: LinkMember): void {
    const { address, disk, since } = member;
    const before = this.#replaced.get(server);
    if (before?.since === since && before.disk === disk && before.address === address) return;
    this.#replaced.set(server, member);
    this.#links?.setMember(server, member);
    if (this.#membership) this.#updateLinks();
    const configured = this.#configured.get(server) ?? address;
    const differs = configured === address ? '' : ` (the configuration says ${configured})`;
    const message = `${server} was replaced: it is at ${address}, on disk ${disk}${differs}`;
    this.#events.add('warn', 'server-replaced', message, { replaced: server, address, disk, since: String(since) });
  }

  /** @internal Forgets a server's replacement, if there is one. The next `setPeers` updates its addresses. */
  forgetMember(server: NodeId): void {
    const wasKnown = this.#replaced.delete(server);
    if (wasKnown) this.#links?.forgetMember?.(server);
  }

  #updateLinks(): void {
    this.#links?.setPeers?.(new Map(this.ids.map((id) => [id, this.#addressesOf(id)])));
  }

  /** Where a configured, listed or discovered server may be, the most likely address first. */
  #addressesOf(id: NodeId): [string, ...string[]] {
    const discovered = [...this.#discovered.values()].flat().filter((server) => server.id === id);
    const learned = [...discovered.map(({ address }) => address), this.#membership?.get(id), this.#suggested.get(id)];
    const first = this.#replaced.get(id)?.address ?? (this.#removed.has(id) ? undefined : this.#configured.get(id));
    const last = this.#replaced.has(id) ? undefined : this.#configured.get(id);
    return [...new Set([first, ...learned, last].filter((address) => address !== undefined))] as [string, ...string[]];
  }
}
