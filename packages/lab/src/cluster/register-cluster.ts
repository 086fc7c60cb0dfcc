import { connect, type SynodClient } from '@synod/client';
import { compareNatural, SynodError, type NodeId } from '@synod/kernel';
import type { Cell } from '@synod/register';
import type { AdminConnection, RegisterLayout, RegisterReport, ServerConnection } from '@synod/transport/client';
import { StatusBoard } from './status-board.js';

/** How long a node may take to report its layout. */
const layoutTimeoutMs = 2000;

/** What must be known of a register cluster before connecting to it. */
export interface KnownRegisters {
  /** The cluster's id. */
  readonly id: string;
  readonly layout: RegisterLayout;
}

/** A running register cluster, local or remote: its servers' reports, their links and their data. */
export abstract class RegisterCluster {
  readonly board: StatusBoard<RegisterReport>;
  readonly client: SynodClient;
  /** The peers that each server may be linked to. */
  readonly #links = new Map<NodeId, readonly NodeId[]>();
  /** The nodes of the layout at the start. */
  readonly #first: readonly NodeId[];
  #layout: RegisterLayout;
  #servers: readonly NodeId[];

  constructor({ id, layout }: KnownRegisters) {
    this.#layout = layout;
    this.#first = layout.nodes.map((node) => node.id);
    this.#servers = this.#first;
    this.client = connect({ servers: layout.nodes, cluster: id });
    this.board = new StatusBoard((server, signal) => this.reportsOf(server, signal));
    for (const server of this.servers) this.#links.set(server, this.servers);
  }

  /** The layout at the start, or as it was learned last. */
  get layout(): RegisterLayout {
    return this.#layout;
  }

  /** In natural order. A node that a later layout has removed is listed for as long as it runs. */
  get servers(): readonly NodeId[] {
    return this.#servers;
  }

  /** @internal Whether a later layout has added this node. */
  hasJoined(server: NodeId): boolean {
    return !this.#first.includes(server);
  }

  /** @internal Adopts the layout that the nodes have now. Changes nothing if none of them responds. */
  async learnLayout(): Promise<void> {
    const running = this.running();
    // A node without links may have missed a change.
    const linked = running.filter((server) => this.board.get(server)?.peers.some((peer) => peer.linked));
    const asked = (linked.length > 0 ? linked : running).filter((server) => !this.#isSilent(server));
    const options = { timeoutMs: layoutTimeoutMs };
    try {
      const layout = await Promise.any(asked.map(async (server) => this.connection(server).registers.layout(options)));
      const added = layout.nodes.map(({ id }) => id).filter((id) => !this.#servers.includes(id));
      // Listing the tokens also makes the client learn the addresses of new nodes.
      if (added.length > 0) await this.client.tokens.list(options);
      this.#adopt(layout, added);
      await this.board.until(added, () => true, 'answer', layoutTimeoutMs);
    } catch (error) {
      if (!(error instanceof AggregateError || error instanceof SynodError)) throw error;
    }
  }

  abstract isRunning(server: NodeId): boolean;

  /** All services of a server. Throws `SynodError` `unavailable` if it can not be reached at all. */
  abstract connection(server: NodeId): ServerConnection;

  /** Reads cells from the data directory of a stopped server. Undefined if the data is not on this machine. */
  readonly offlineCells?: (server: NodeId, keys: readonly string[]) => Promise<ReadonlyMap<string, Cell | undefined>>;

  /** The servers that are known to refuse faults. */
  get refusesFaults(): ReadonlySet<NodeId> {
    return new Set();
  }

  admin(server: NodeId): AdminConnection {
    return this.connection(server).admin;
  }

  /** Those of `servers` that run, in natural order. */
  running(servers: readonly NodeId[] = this.servers): NodeId[] {
    return servers.filter((server) => this.isRunning(server));
  }

  isLinked(server: NodeId): boolean {
    return this.allowedLinks(server).length > 0;
  }

  /** The servers that a server may be linked to, running or not. */
  allowedLinks(server: NodeId): readonly NodeId[] {
    return this.#links.get(server) ?? [];
  }

  /** Limits a running server's links to `peers`, which may include the server itself. Also applies after a restart. */
  async setLinks(server: NodeId, peers: readonly NodeId[]): Promise<void> {
    this.#links.set(server, peers);
    // A list would leave out the nodes that a later layout adds, and may name one that it has removed.
    const isAll = this.servers.every((peer) => peers.includes(peer));
    await this.admin(server).setLinks(isAll ? undefined : peers);
  }

  /** Cuts all links of a running server: clients still reach it. */
  isolate(server: NodeId): Promise<void> {
    return this.setLinks(server, []);
  }

  /** Allows all links of the server again. */
  rejoin(server: NodeId): Promise<void> {
    return this.setLinks(server, this.servers);
  }

  /** Makes the server stop sending anything but its status. */
  silence(server: NodeId): Promise<void> {
    return this.admin(server).silence({ phase: undefined, afterMs: 0 });
  }

  /** Lifts all silences of the server. */
  unsilence(server: NodeId): Promise<void> {
    return this.admin(server).unsilence({});
  }

  /** The reports of a server as they change. */
  protected reportsOf(server: NodeId, signal: AbortSignal): AsyncIterable<RegisterReport> {
    return this.connection(server).registers.watchStatus({ signal });
  }

  /** Adopts the links that a server was found with as its intended links. */
  protected foundLinks(server: NodeId, peers: readonly NodeId[]): void {
    this.#links.set(server, peers);
  }

  #isSilent(server: NodeId): boolean {
    const silences = this.board.get(server)?.silences ?? [];
    return silences.some(({ active, key, phase }) => active && key === undefined && phase === undefined);
  }

  #adopt(layout: RegisterLayout, added: readonly NodeId[]): void {
    const before = this.#servers;
    const nodes = layout.nodes.map(({ id }) => id);
    const removed = before.filter((server) => !nodes.includes(server));
    const servers = [...nodes, ...this.running(removed)].sort(compareNatural);
    this.#layout = layout;
    this.#servers = servers;
    for (const server of removed) if (!servers.includes(server)) this.board.forget(server);
    for (const server of added) this.board.follow(server);
    for (const server of servers) {
      const allowed = this.#links.get(server) ?? before;
      const hasAllLinks = before.every((peer) => peer === server || allowed.includes(peer));
      if (hasAllLinks) this.#links.set(server, servers);
    }
  }
}
