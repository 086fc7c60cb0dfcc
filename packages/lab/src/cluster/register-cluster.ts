import { connect, type SynodClient } from '@synod/client';
import type { NodeId } from '@synod/kernel';
import type { Cell } from '@synod/register';
import type { AdminConnection, RegisterLayout, RegisterReport, ServerConnection } from '@synod/transport/client';
import { StatusBoard } from './status-board.js';

/** What must be known of a register cluster before connecting to it. */
export interface KnownRegisters {
  /** The cluster's id. */
  readonly id: string;
  readonly layout: RegisterLayout;
}

/** A running register cluster, local or remote: its servers' reports, their links and their data. */
export abstract class RegisterCluster {
  readonly layout: RegisterLayout;
  /** In natural order. */
  readonly servers: readonly NodeId[];
  readonly board: StatusBoard<RegisterReport>;
  readonly client: SynodClient;
  /** The peers that each server may be linked to. */
  readonly #links = new Map<NodeId, readonly NodeId[]>();

  constructor({ id, layout }: KnownRegisters) {
    this.layout = layout;
    this.servers = layout.nodes.map((node) => node.id);
    this.client = connect({ servers: layout.nodes, cluster: id });
    this.board = new StatusBoard((server, signal) => this.reportsOf(server, signal));
    for (const server of this.servers) this.#links.set(server, this.servers);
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
    await this.admin(server).setLinks(peers);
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
}
