import { setTimeout as sleep } from 'node:timers/promises';
import { SynodError, type NodeId } from '@synod/kernel';
import type { ReplicaStatus } from '@synod/replica';
import { LocalServers } from '../../local/local-servers.js';
import { StatusBoard } from '../../cluster/status-board.js';
import type { LocalMachines } from '../../nemesis/local-machines.js';
import { pause } from '../../record/pause.js';

/** How long a server may take for any step when no fault is in its way, on a busy machine. */
export const stepTimeoutMs = 60_000;
const pollMs = 100;
/** A server's process says why it has ended only in the last line that it prints. */
const removedWords = /^removed: | (was removed from|is not a member of) the cluster/;

export interface Member {
  readonly id: NodeId;
  /** The `host:port` of its replica. */
  readonly address: string;
}

/** A server of the cluster. It starts with the same options every time. */
export interface Host extends Member {
  /** The loopback port for its clients. */
  readonly port: number;
  readonly isFounder: boolean;
  /** For a founder, all founders. Otherwise the members through which it joins. */
  readonly servers: readonly Member[];
}

/** What each server runs. */
interface Program {
  readonly module: string;
  readonly args: (host: Host, dataDirectory: string) => readonly string[];
}

/** Processes of this machine that each embed a replica, and what they report. A subclass knows how to call them. */
export abstract class LocalReplicas extends LocalServers implements LocalMachines {
  readonly board = new StatusBoard<ReplicaStatus>((server, signal) => this.#poll(server, signal));
  /** Servers whose removal has been requested. */
  readonly leaving = new Set<NodeId>();
  /** The server that most recently became the leader. */
  leader: NodeId | undefined;
  leaderChanges = 0;
  /** Snapshots that running servers have received from a peer. */
  abstract readonly snapshotsInstalled: number;
  readonly #hosts: Map<NodeId, Host>;
  #isStopped = false;

  /** Starts nothing. `directory` holds one data directory per server. */
  constructor(directory: string, founders: readonly Host[], { module, args }: Program) {
    const hosts = new Map<NodeId, Host>();
    super({ servers: [], module, args: (id, data) => args(hosts.get(id)!, data), directory });
    this.#hosts = hosts;
    for (const host of founders) this.addHost(host);
    this.onEnd(({ server }) => this.board.forget(server));
  }

  // Each of these calls one server, and rejects with `SynodError` within seconds if it does not answer.
  abstract statusOf(server: NodeId): Promise<ReplicaStatus>;
  abstract commitWrite(server: NodeId): Promise<void>;
  abstract addMember(through: NodeId, member: Member): Promise<void>;
  abstract removeMember(through: NodeId, id: NodeId): Promise<void>;

  /** All servers that were ever added, removed ones too. */
  get hosts(): ReadonlyMap<NodeId, Host> {
    return this.#hosts;
  }

  addHost(host: Host): void {
    this.#hosts.set(host.id, host);
    this.add(host.id, host.address);
  }

  portOf(server: NodeId): number {
    return this.#hosts.get(server)!.port;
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
    return this.leaving.has(server) && removedWords.test(this.lastEnd(server)?.reason ?? '');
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
    return this.board.until([server], (status) => status.hasMajority, 'reach a majority', stepTimeoutMs);
  }

  untilWritten(server: NodeId): Promise<void> {
    const height = this.board.get(server)?.height ?? 0;
    return this.board.until([server], (status) => status.height > height, 'commit a block', stepTimeoutMs);
  }

  untilLinked(server: NodeId): Promise<void> {
    const isLinked = (status: ReplicaStatus) =>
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

  async *#poll(server: NodeId, signal: AbortSignal): AsyncIterable<ReplicaStatus> {
    for (; !signal.aborted; await pause(pollMs, signal)) {
      const status = await this.statusOf(server);
      if (signal.aborted) return;
      if (status.leader === server && this.board.get(server)?.leader !== server && this.leader !== server) {
        if (this.leader !== undefined) this.leaderChanges++;
        this.leader = server;
      }
      yield status;
    }
  }
}
