import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';
import { SynodError, type NodeId } from '@synod/kernel';
import { LocalServers } from '../../../cluster/local-cluster/local-servers.js';
import { StatusBoard } from '../../../cluster/status-board.js';
import type { LocalMachines } from '../../nemesis/local-machines.js';
import { pause } from '../../record/pause.js';
import { callHost, type HostOptions, type HostReport } from './host-protocol.js';

/** How long a server may take for any step when no fault is in its way, on a busy machine. */
export const stepTimeoutMs = 60_000;
const pollMs = 100;

/** A server of the cluster: the address of its replica, and the options of its process. */
export interface Host {
  readonly address: string;
  readonly options: HostOptions;
}

/** Processes of this machine that each embed a replica, and what they report. */
export class LocalReplicas extends LocalServers implements LocalMachines {
  readonly board = new StatusBoard<HostReport>((server, signal) => this.#poll(server, signal));
  /** Servers whose removal has been requested. */
  readonly leaving = new Set<NodeId>();
  /** The server that most recently became the leader. */
  leader: NodeId | undefined;
  leaderChanges = 0;
  snapshotsInstalled = 0;
  readonly #hosts: Map<NodeId, Host>;
  #isStopped = false;

  /** Starts nothing. `directory` holds one data directory per server. */
  constructor(directory: string, founders: readonly Host[]) {
    const hosts = new Map<NodeId, Host>();
    super({
      servers: [],
      module: createRequire(import.meta.url).resolve('@synod/cli/replica-host'),
      args: (id, data) => ['--data', data, '--options', JSON.stringify(hosts.get(id)!.options)],
      directory,
    });
    this.#hosts = hosts;
    for (const host of founders) this.addHost(host);
    this.onEnd(({ server }) => this.board.forget(server));
  }

  /** All servers that were ever added, removed ones too. */
  get hosts(): ReadonlyMap<NodeId, Host> {
    return this.#hosts;
  }

  addHost(host: Host): void {
    this.#hosts.set(host.options.id, host);
    this.add(host.options.id, host.address);
  }

  portOf(server: NodeId): number {
    return this.#hosts.get(server)!.options.port;
  }

  launch(server: NodeId, flags: readonly string[] = []): void {
    this.start(server, flags);
    this.board.follow(server);
  }

  exitCodeOf(server: NodeId): number | undefined {
    return this.lastEnd(server)?.exitCode;
  }

  async peersKnownTo(server: NodeId): Promise<NodeId[]> {
    const { servers } = await this.connection(server).node.describe();
    return servers.flatMap(({ id }) => (id === server ? [] : id));
  }

  wasRemoved(server: NodeId): boolean {
    return this.leaving.has(server) && this.lastEnd(server)?.reason.startsWith('removed: ') === true;
  }

  /** Sends SIGTERM, on which the host calls `stop()`. Rejects unless it exits cleanly, or is killed at a failpoint. */
  async terminate(server: NodeId): Promise<void> {
    const ended = this.ended(server);
    try {
      process.kill(this.pidOf(server)!, 'SIGTERM');
    } catch {
      // It has just exited, and `ended` says why.
    }
    const how = await Promise.race([ended, sleep(stepTimeoutMs, 'it is still running', { ref: false })]);
    if (this.exitCodeOf(server) === 0 || how === 'signal SIGKILL' || this.wasRemoved(server)) return;
    throw new SynodError('internal', `server ${server} did not stop cleanly: ${how}`);
  }

  untilAnswering(server: NodeId): Promise<void> {
    return this.board.until([server], () => true, 'start', stepTimeoutMs);
  }

  untilTakingPart(server: NodeId): Promise<void> {
    return this.board.until([server], ({ status }) => status.hasMajority, 'reach a majority', stepTimeoutMs);
  }

  untilWritten(server: NodeId): Promise<void> {
    const height = this.board.get(server)?.status.height ?? 0;
    return this.board.until([server], ({ status }) => status.height > height, 'commit a block', stepTimeoutMs);
  }

  untilLinked(server: NodeId): Promise<void> {
    const isLinked = ({ status }: HostReport) =>
      this.servers.every((peer) => peer === server || status.members.some((it) => it.id === peer && it.connected));
    return this.board.until([server], isLinked, 'connect', stepTimeoutMs);
  }

  /** Repeats `work` until it succeeds. Rejects with `SynodError` `unavailable`, starting with `failure`, if it never does. */
  async retry<T>(failure: string, work: () => Promise<T>): Promise<T> {
    for (const end = performance.now() + stepTimeoutMs; !this.#isStopped; await sleep(pollMs)) {
      try {
        return await work();
      } catch (error) {
        if (!(error instanceof SynodError)) throw error;
        if (performance.now() < end) continue;
        throw new SynodError('unavailable', `${failure} within ${stepTimeoutMs / 1000} s: ${error.message}`);
      }
    }
    throw new SynodError('cancelled', 'the servers were stopped');
  }

  override stop(): Promise<void> {
    this.#isStopped = true;
    this.board.close();
    return super.stop();
  }

  async *#poll(server: NodeId, signal: AbortSignal): AsyncIterable<HostReport> {
    for (; !signal.aborted; await pause(pollMs, signal)) {
      const report = await callHost(this.portOf(server), 'report', null);
      if (signal.aborted) return;
      const before = this.board.get(server);
      this.snapshotsInstalled += report.installed - (before?.installed ?? 0);
      if (report.status.leader === server && before?.status.leader !== server && this.leader !== server) {
        if (this.leader !== undefined) this.leaderChanges++;
        this.leader = server;
      }
      yield report;
    }
  }
}
