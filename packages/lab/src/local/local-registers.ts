import { createRequire } from 'node:module';
import { SynodError, type NodeId } from '@synod/kernel';
import type { Cell } from '@synod/register';
import type { RegisterConfig } from '@synod/tokens';
import { ServerConnection, type RegisterReport } from '@synod/transport/client';
import { outOfReach } from '../cluster/out-of-reach.js';
import { RegisterCluster } from '../cluster/register-cluster.js';
import type { LocalMachines } from '../nemesis/local-machines.js';
import type { Ending, LocalServers } from './local-servers.js';
import { offlineCells } from './offline-registers.js';
import { awaitStart, serverProcesses, startTimeoutMs, type StartOptions } from './server-processes.js';

/** How long a start waits for the tokens that the configuration gives a name and a domain. */
const initialTimeoutMs = 10_000;

const require = createRequire(import.meta.url);

export interface LocalRegistersOptions extends StartOptions {
  /** What `configFile` holds. Its servers' addresses must be on this machine. */
  readonly config: RegisterConfig;
}

/** The processes of register servers, none of them started. */
export function registerProcesses(options: LocalRegistersOptions): LocalServers {
  const { config, configFile, directory, serverFlags = [] } = options;
  const manifest = require.resolve('@synod/register-server/package.json');
  return serverProcesses(manifest, config.servers, { configFile, directory, serverFlags: ['--quiet', ...serverFlags] });
}

/** Registers and tokens on real server processes on this machine. */
export class LocalRegisters extends RegisterCluster implements LocalMachines {
  readonly config: RegisterConfig;
  /** @internal The file that the servers read at each start. */
  readonly configFile: string;
  /** Rejects with `SynodError` `unavailable` when a server exits unexpectedly. It is safe to ignore. */
  readonly failed: Promise<never>;
  readonly #processes: LocalServers;
  /** The connections to the nodes that a later layout has added, whose processes were started elsewhere. */
  readonly #joined = new Map<NodeId, ServerConnection>();
  #fail!: (error: SynodError) => void;

  /** Starts all servers, and waits until they are ready. */
  static async start(options: LocalRegistersOptions): Promise<LocalRegisters> {
    const local = new LocalRegisters(options);
    await awaitStart(local, local.#startAll(), options.interrupted);
    return local;
  }

  private constructor(options: LocalRegistersOptions) {
    const { config } = options;
    const { servers: nodes, registers, tokens } = config;
    super({ id: config.id, layout: { nodes, registers, tokens } });
    this.config = config;
    this.configFile = options.configFile;
    this.#processes = registerProcesses(options);
    this.#processes.onEnd(({ server }) => this.board.forget(server));
    this.failed = new Promise((_, reject) => (this.#fail = reject));
    this.failed.catch(() => {});
  }

  override isRunning(server: NodeId): boolean {
    return this.hasJoined(server) ? this.board.isAnswering(server) : this.#processes.isRunning(server);
  }

  isPaused(server: NodeId): boolean {
    return this.#processes.isPaused(server);
  }

  override readonly offlineCells = async (
    server: NodeId,
    keys: readonly string[],
  ): Promise<ReadonlyMap<string, Cell | undefined>> => {
    if (this.hasJoined(server)) throw outOfReach(server);
    return offlineCells(this.config, server, this.directoryOf(server), keys);
  };

  directoryOf(server: NodeId): string {
    return this.#processes.directoryOf(server);
  }

  /** All services of this incarnation of the server. */
  override connection(server: NodeId): ServerConnection {
    if (!this.hasJoined(server)) return this.#processes.connection(server);
    const known = this.#joined.get(server);
    if (known) return known;
    const node = this.layout.nodes.find(({ id }) => id === server);
    if (!node) throw outOfReach(server);
    const connection = new ServerConnection(node.address);
    this.#joined.set(server, connection);
    return connection;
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

  /** Starts a server on its data directory, without waiting for it. If its links are limited, it starts with none. */
  launch(server: NodeId, flags: readonly string[] = []): void {
    // Start without links, or two disconnected servers that both restart would link to each other.
    this.#processes.start(server, this.#hasAllLinks(server) ? flags : ['--links', 'none', ...flags]);
    this.board.follow(server);
    void this.ended(server).then((how) => this.#fail(new SynodError('unavailable', `server ${server} exited: ${how}`)));
  }

  /** Waits until these servers are ready. If one exits meanwhile, rejects with its reason. */
  untilReady(servers: readonly NodeId[]): Promise<void> {
    return this.#until(servers, ({ ready }) => ready, 'become ready');
  }

  untilAnswering(server: NodeId): Promise<void> {
    return this.board.until([server], () => true, 'start', startTimeoutMs);
  }

  untilTakingPart(server: NodeId): Promise<void> {
    return this.board.until([server], ({ ready }) => ready, 'become ready', startTimeoutMs);
  }

  /** Starts a crashed server on its data, with the links it should have now, and waits until it is ready. */
  async restart(server: NodeId): Promise<void> {
    this.launch(server);
    if (!this.#hasAllLinks(server)) {
      await this.#until([server], () => true, 'start');
      await this.admin(server).setLinks(this.allowedLinks(server));
    }
    await this.untilReady([server]);
    this.#processes.refuseEnded(server);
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

  /** Ends everything that was started here. */
  async stop(): Promise<void> {
    this.board.close();
    await this.#processes.stop();
    for (const connection of this.#joined.values()) connection.close();
    this.client.close();
  }

  async #startAll(): Promise<void> {
    for (const server of this.servers) this.launch(server);
    await this.untilReady(this.servers);
    const initial = this.config.tokens.filter((token) => token.initial);
    const hasInitial = ({ cells }: RegisterReport, server: NodeId): boolean =>
      cells >= initial.filter(({ replicas }) => replicas.includes(server)).length;
    // The search of a very large domain may take longer, and then goes on in the background.
    await this.board.until(this.servers, hasInitial, 'write the initial tokens', initialTimeoutMs).catch(() => {});
  }

  #until(servers: readonly NodeId[], holds: (report: RegisterReport) => boolean, what: string): Promise<void> {
    return this.#processes.untilReady(servers, this.board.until(servers, holds, what, startTimeoutMs));
  }

  #hasAllLinks(server: NodeId): boolean {
    return this.servers.every((peer) => peer === server || this.allowedLinks(server).includes(peer));
  }
}
