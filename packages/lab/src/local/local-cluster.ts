import { createRequire } from 'node:module';
import type { Cluster } from '@synod/cluster';
import type { NodeId } from '@synod/kernel';
import type { LedgerCommand, LedgerResult, ServerReport } from '@synod/ledger';
import type { AdminConnection } from '@synod/transport/client';
import { LedgerCluster, type InitialBalance } from '../cluster/ledger-cluster.js';
import type { LocalMachines } from '../nemesis/local-machines.js';
import { homesIn } from './homes-in.js';
import type { Ending, LocalServers } from './local-servers.js';
import { askOfflineLedger } from './offline-ledger.js';
import { awaitStart, serverProcesses, startTimeoutMs, type StartOptions } from './server-processes.js';

const require = createRequire(import.meta.url);

export interface LocalClusterOptions extends StartOptions {
  readonly cluster: Cluster;
}

/** The processes of ledger servers, none of them started. */
export function ledgerProcesses(options: LocalClusterOptions): LocalServers {
  const manifest = require.resolve('@synod/paxos-server/package.json');
  return serverProcesses(manifest, options.cluster.servers, options);
}

/** A ledger of real server processes on this machine. */
export class LocalCluster extends LedgerCluster implements LocalMachines {
  readonly cluster: Cluster;
  readonly #processes: LocalServers;
  readonly #restarts = new Set<Promise<void>>();

  /** Starts all servers, and waits until they are linked and ready. */
  static async start(options: LocalClusterOptions): Promise<LocalCluster> {
    const local = new LocalCluster(options);
    await awaitStart(local, local.#startAll(), options.interrupted);
    return local;
  }

  private constructor(options: LocalClusterOptions) {
    const { cluster } = options;
    super({ id: cluster.id, servers: cluster.servers, homes: homesIn(cluster) });
    this.cluster = cluster;
    this.#processes = ledgerProcesses(options);
    this.#processes.onEnd(({ server }) => this.board.forget(server));
  }

  override isRunning(server: NodeId): boolean {
    return this.#processes.isRunning(server);
  }

  override admin(server: NodeId): AdminConnection {
    return this.#processes.admin(server);
  }

  override async initialBalances(): Promise<readonly InitialBalance[]> {
    return this.cluster.ledger.accounts;
  }

  override readonly askOffline = (server: NodeId, command: LedgerCommand): Promise<LedgerResult> =>
    askOfflineLedger(this.cluster, server, this.directoryOf(server), command);

  directoryOf(server: NodeId): string {
    return this.#processes.directoryOf(server);
  }

  /** Resolves when the server exits unasked, with its last message on stderr or else its exit status. */
  ended(server: NodeId): Promise<string> {
    return this.#processes.ended(server);
  }

  exitCodeOf(server: NodeId): number | undefined {
    return this.#processes.lastEnd(server)?.exitCode;
  }

  /** See `LocalServers`. */
  onEnd(listener: (ending: Ending) => void): () => void {
    return this.#processes.onEnd(listener);
  }

  /** Ends the server's process with SIGKILL. */
  crash(server: NodeId): Promise<void> {
    return this.#processes.crash(server);
  }

  /** Sends SIGSTOP. The connections stay open. */
  pause(server: NodeId): void {
    this.#processes.pause(server);
  }

  /** Sends SIGCONT. */
  resume(server: NodeId): void {
    this.#processes.resume(server);
  }

  /** Starts a server on its data directory, without waiting for it. */
  launch(server: NodeId, flags: readonly string[] = []): void {
    this.#processes.start(server, flags);
    this.board.follow(server);
  }

  untilAnswering(server: NodeId): Promise<void> {
    return this.board.until([server], () => true, 'start', startTimeoutMs);
  }

  untilTakingPart(server: NodeId): Promise<void> {
    return this.board.until([server], ({ status }) => status.ready, 'become ready', startTimeoutMs);
  }

  /** Resolves when a server that answers has committed another block. */
  untilWritten(server: NodeId): Promise<void> {
    const height = this.board.get(server)?.status.height ?? 0;
    return this.board.until([server], ({ status }) => status.height > height, 'commit a block', startTimeoutMs);
  }

  /** Resolves when the server has a link to every other one. */
  untilLinked(server: NodeId): Promise<void> {
    const peers = this.servers.length - 1;
    return this.board.until([server], ({ status }) => status.connected.length === peers, 'connect', startTimeoutMs);
  }

  /** Starts a crashed server on its data, with the links it should have now, and waits until it has caught up. */
  restart(server: NodeId): Promise<void> {
    const restart: Promise<void> = this.#restart(server).finally(() => this.#restarts.delete(restart));
    this.#restarts.add(restart);
    return restart;
  }

  /** Waits for restarts first, because a server that is starting cannot receive requests yet. */
  override async setLinks(allowed: (server: NodeId) => readonly NodeId[]): Promise<void> {
    await Promise.allSettled(this.#restarts);
    await super.setLinks(allowed);
  }

  async #restart(server: NodeId): Promise<void> {
    // Start without links, or two disconnected servers that both restart would link to each other.
    this.launch(server, ['--links', 'none']);
    await this.#untilUp([server]);
    // It may exit once it is linked, if its peers report that it was replaced.
    await this.#processes.untilReady([server], this.#relink(server));
    this.#processes.refuseEnded(server);
  }

  async #relink(server: NodeId): Promise<void> {
    await this.tellLinks([server], (restarted) => this.allowedLinks(restarted));
    await this.settle([server, ...this.linksOf(server)]);
  }

  /** Ends everything this cluster started. */
  async stop(): Promise<void> {
    this.board.close();
    await this.#processes.stop();
    this.client.close();
  }

  async #startAll(): Promise<void> {
    for (const server of this.servers) this.launch(server);
    await this.#untilUp(this.servers);
    await this.settle(this.servers);
    await this.learnAccounts();
  }

  /** Streams the reports of our own process, never those of a replacement at another address. */
  protected override reportsOf(server: NodeId, signal: AbortSignal): AsyncIterable<ServerReport> {
    return this.#processes.connection(server).ledger.watchStatus({ signal });
  }

  /** Waits until the servers are ready. If one exits meanwhile, rejects with its reason. */
  #untilUp(servers: readonly NodeId[]): Promise<void> {
    const ready = this.board.until(servers, ({ status }) => status.ready, 'start', startTimeoutMs);
    return this.#processes.untilReady(servers, ready);
  }
}
