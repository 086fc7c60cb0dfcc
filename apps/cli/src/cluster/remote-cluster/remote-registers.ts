import { SynodError, type NodeId } from '@synod/kernel';
import type { RegisterReport, ServerConnection } from '@synod/transport/client';
import { RegisterCluster, type KnownRegisters } from '@synod/lab';
import type { FoundCluster } from './find-clusters.js';
import { layoutOf } from './register-layout.js';
import { followAll, RemoteServers } from './remote-servers.js';

/** How long a server may take to respond to a query about itself. */
const waitLimitMs = 2000;

/** Registers whose servers were started elsewhere. A server counts as running if it responds. */
export class RemoteRegisters extends RegisterCluster {
  readonly #remote: RemoteServers;
  readonly #refusing = new Set<NodeId>();

  /** Rejects with `SynodError` if no server returns the layout. */
  static async open(found: FoundCluster): Promise<RemoteRegisters> {
    const registers = new RemoteRegisters({ id: found.id, layout: await layoutOf(found, waitLimitMs) });
    await followAll(registers.board, registers.servers);
    registers.#findLinks();
    await Promise.all(registers.running().map((server) => registers.#learnFaults(server)));
    return registers;
  }

  private constructor(known: KnownRegisters) {
    super(known);
    this.#remote = new RemoteServers(this.client);
  }

  override get refusesFaults(): ReadonlySet<NodeId> {
    return this.#refusing;
  }

  override isRunning(server: NodeId): boolean {
    return this.board.isAnswering(server);
  }

  override connection(server: NodeId): ServerConnection {
    return this.#remote.connection(server);
  }

  close(): void {
    this.board.close();
    this.client.close();
    this.#remote.close();
  }

  protected override reportsOf(server: NodeId, signal: AbortSignal): AsyncIterable<RegisterReport> {
    return this.client.registers.watchStatus(server, signal);
  }

  #findLinks(): void {
    for (const server of this.running()) {
      const peers = this.board.get(server)?.peers ?? [];
      const isCut = peers.some(({ node }) => this.isRunning(node)) && peers.every(({ linked }) => !linked);
      if (isCut) this.foundLinks(server, []);
    }
  }

  /** Finds out whether a server allows faults by listing its failpoints, which changes nothing. */
  async #learnFaults(server: NodeId): Promise<void> {
    try {
      await this.admin(server).failpoints({ timeoutMs: waitLimitMs });
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      if (error.code === 'refused') this.#refusing.add(server);
    }
  }
}
