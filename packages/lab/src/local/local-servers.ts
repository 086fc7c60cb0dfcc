import { mkdirSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { execPath } from 'node:process';
import { SynodError, type NodeId } from '@synod/kernel';
import { Subprocess } from '@synod/server/internal/subprocess';
import { ServerConnection, type AdminConnection } from '@synod/transport/client';

export interface LocalServersOptions {
  readonly servers: readonly { readonly id: NodeId; readonly address: string }[];
  /** The module that each of them runs. */
  readonly module: string;
  /** A server's command line. */
  readonly args: (server: NodeId, directory: string) => readonly string[];
  /** Holds one data directory per server. */
  readonly directory: string;
}

/** A server's process that ended, or is about to. */
export interface Ending {
  readonly server: NodeId;
  /** For display: `killed (SIGKILL)`, or its last message on stderr. */
  readonly reason: string;
  /** Undefined if a signal ended it. */
  readonly exitCode?: number | undefined;
}

/** Starts, kills, pauses and stops server processes of any kind on this machine. */
export class LocalServers {
  readonly #addresses: Map<NodeId, string>;
  readonly #options: LocalServersOptions;
  readonly #processes = new Map<NodeId, Subprocess>();
  readonly #paused = new Set<NodeId>();
  #stopped = false;
  readonly #connections = new Map<NodeId, ServerConnection>();
  readonly #endings = new Map<NodeId, Ending>();
  readonly #listeners = new Set<(ending: Ending) => void>();

  constructor(options: LocalServersOptions) {
    this.#options = options;
    this.#addresses = new Map(options.servers.map(({ id, address }) => [id, address]));
  }

  /** In the order they were given. */
  get servers(): readonly NodeId[] {
    return [...this.#addresses.keys()];
  }

  /** Adds a server without starting it. */
  add(server: NodeId, address: string): void {
    this.#addresses.set(server, address);
  }

  /** Removes a server whose process has ended. */
  remove(server: NodeId): void {
    this.#addresses.delete(server);
    this.#connections.get(server)?.close();
    this.#connections.delete(server);
  }

  /** Whether its process is there, paused or not. */
  isRunning(server: NodeId): boolean {
    return this.#processes.has(server);
  }

  isPaused(server: NodeId): boolean {
    return this.#paused.has(server);
  }

  /** Those of `servers` whose processes run, in their order. */
  running(servers: readonly NodeId[] = this.servers): NodeId[] {
    return servers.filter((server) => this.isRunning(server));
  }

  directoryOf(server: NodeId): string {
    return serverDirectory(this.#options.directory, server);
  }

  /** Undefined if the server is not running. */
  pidOf(server: NodeId): number | undefined {
    return this.#processes.get(server)?.pid;
  }

  /** The connection to the server's current process. Throws `SynodError` `unavailable` if it was never started. */
  connection(server: NodeId): ServerConnection {
    const connection = this.#connections.get(server);
    if (!connection) throw notRunning(server);
    return connection;
  }

  /** Throws `SynodError` `unavailable` if the server was never started. */
  admin(server: NodeId): AdminConnection {
    return this.connection(server).admin;
  }

  /** Resolves when the server exits unasked, with its last message on stderr or else its exit status. */
  ended(server: NodeId): Promise<string> {
    return this.#process(server).ended;
  }

  /**
   * Calls `listener` for each process that exits by itself or is about to be killed, but not at `stop`. It is first
   * called for the servers that are already down. Returns a function that unsubscribes.
   */
  onEnd(listener: (ending: Ending) => void): () => void {
    for (const ending of this.#endings.values()) listener(ending);
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** How the server's last process ended; undefined while one runs. */
  lastEnd(server: NodeId): Ending | undefined {
    return this.#endings.get(server);
  }

  /** Throws `SynodError` `unavailable` if a server that was started has ended since. */
  refuseEnded(server: NodeId): void {
    const ending = this.lastEnd(server);
    if (ending) throw new SynodError('unavailable', `${server} exited during startup: ${ending.reason}`);
  }

  /** Starts a server on its data directory, with more flags at the end of its command line. */
  start(server: NodeId, flags: readonly string[] = []): void {
    // A start that races with `stop` would leave an orphan process.
    if (this.#stopped) throw new SynodError('cancelled', 'the servers were stopped');
    if (this.isRunning(server)) throw new SynodError('invalid_argument', `${server} is already running`);
    const directory = this.directoryOf(server);
    mkdirSync(directory, { recursive: true });
    const { module, args } = this.#options;
    const process = new Subprocess(execPath, [module, ...args(server, directory), ...flags]);
    this.#processes.set(server, process);
    this.#endings.delete(server);
    this.#renewConnection(server);
    void process.ended.then((how) => {
      if (this.#processes.get(server) === process) {
        this.#forget({ server, reason: how, exitCode: process.exitCode });
      }
    });
  }

  /** Waits for `ready`; if one of the servers ends before, rejects with `SynodError` `unavailable` and its reason. */
  async untilReady(servers: readonly NodeId[], ready: Promise<void>): Promise<void> {
    const failures = servers.map(async (server) => {
      throw new SynodError('unavailable', `server ${server} could not start: ${await this.ended(server)}`);
    });
    await Promise.race([ready, ...failures]);
  }

  /** Ends the server's process with SIGKILL. */
  async crash(server: NodeId): Promise<void> {
    const process = this.#process(server);
    this.#forget({ server, reason: 'killed (SIGKILL)' });
    await process.kill();
  }

  /** Sends SIGSTOP. The connections stay open. */
  pause(server: NodeId): void {
    this.#process(server).pause();
    this.#paused.add(server);
  }

  /** Sends SIGCONT. */
  resume(server: NodeId): void {
    this.#process(server).resume();
    this.#paused.delete(server);
  }

  /** Ends all processes and connections. None can be started any more. */
  async stop(): Promise<void> {
    this.#stopped = true;
    const processes = [...this.#processes.values()];
    this.#processes.clear();
    this.#paused.clear();
    await Promise.all(processes.map((process) => process.stop()));
    for (const connection of this.#connections.values()) connection.close();
  }

  #process(server: NodeId): Subprocess {
    const process = this.#processes.get(server);
    if (!process) throw notRunning(server);
    return process;
  }

  #forget(ending: Ending): void {
    const { server } = ending;
    this.#processes.delete(server);
    this.#paused.delete(server);
    this.#endings.set(server, ending);
    for (const listener of this.#listeners) listener(ending);
  }

  /** Uses a new connection, because the old one would back off before it reconnects. */
  #renewConnection(server: NodeId): void {
    this.#connections.get(server)?.close();
    this.#connections.set(server, new ServerConnection(this.#addresses.get(server)!));
  }
}

function notRunning(server: NodeId): SynodError {
  return new SynodError('unavailable', `${server} is not running`);
}

/**
 * The data directory of a server below `parent`, named by its id. Windows forbids some characters in names, such as
 * the colon of `127.0.0.1:8101`: there they are percent-encoded. A folder that exists in either spelling is used.
 */
export function serverDirectory(parent: string, server: NodeId, platform = process.platform): string {
  const plain = join(parent, server);
  const encoded = join(
    parent,
    server.replace(/[<>:"/\\|?*%]|\.$/g, (it) => `%${it.charCodeAt(0).toString(16).toUpperCase()}`),
  );
  return [plain, encoded].find((folder) => existsSync(folder)) ?? (platform === 'win32' ? encoded : plain);
}
