import { cp, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { SynodError, type NodeId, type Random } from '@synod/kernel';
import { exitCodes } from '@synod/server';
import { drawFrom, seededRandom } from '@synod/simulator';
import type { AdminConnection } from '@synod/transport/client';
import { settleAll } from '../settle-all.js';
import { damage } from './damage.js';
import { isOfDisk, isOfLinks, loses, type Fault } from './fault.js';
import type { LocalMachines } from './local-machines.js';
import type { Breakable } from './nemesis.js';
import { ArmedFailpoints } from './armed-failpoints.js';

export interface FaultyServersOptions {
  readonly local: LocalMachines;
  /** Whether a server that lost its disk recovers from its peers, or permanently refuses to start. */
  readonly lostDisk: 'recovers' | 'stays out';
  /** Determines how long a server stays down before it is restarted. */
  readonly seed: number;
}

/** How often a request to an unresponsive server is tried, and the delay between attempts. */
const mostTries = 20;
const againMs = 100;
/** `unknown_server`: a peer was removed just now. */
const passing = ['unavailable', 'deadline', 'unknown_server'];
const everything = { phase: undefined, afterMs: 0 };

/** How long a server runs after its backup if its writes cannot be observed, and how long peers may take to refuse a disk. */
const pastBackupMs = 1000;
const refusedWithinMs = 60_000;
/** A peer refuses an outdated disk. The server may notice it first, from a block or from a change of layout. */
const outdatedWords = / remembers |this disk has lost acknowledged writes|has superseded this one/;

/** For how long a server stays down that was killed at a failpoint, ms. */
const downMs = [0, 300] as const;

/**
 * Injects faults into server processes on this machine. Actions on one server run in sequence, so that it can die at a
 * failpoint and be restarted at any time.
 */
export class FaultyServers implements Breakable {
  /** The failpoints that are armed to kill servers. */
  readonly failpoints: ArmedFailpoints;
  /** @deprecated Use {@link failpoints}. */
  readonly snares: ArmedFailpoints;
  /** Rejects with `SynodError` when a server exits unexpectedly, or fails to exit when it must. */
  readonly failed: Promise<never>;
  /** The servers that lost their disks permanently. */
  readonly lost = new Set<NodeId>();
  readonly #local: LocalMachines;
  readonly #lostDisk: FaultyServersOptions['lostDisk'];
  readonly #random: Random;
  readonly #turns = new Map<NodeId, Promise<unknown>>();
  /** The servers that stay down until their fault is healed. */
  readonly #out = new Set<NodeId>();
  readonly #paused = new Set<NodeId>();
  /** The servers whose disks are being swapped. A failpoint requested now would be armed in a later process. */
  readonly #swapping = new Set<NodeId>();
  /** The servers that are expected to exit, and what to call when they do. */
  readonly #ending = new Map<NodeId, (how: string) => void>();
  #links: Fault | undefined;
  #fail!: (error: unknown) => void;

  constructor({ local, lostDisk, seed }: FaultyServersOptions) {
    this.#local = local;
    this.#lostDisk = lostDisk;
    this.#random = seededRandom(seed, 'faulty servers');
    this.failed = new Promise((_, reject) => (this.#fail = reject));
    this.failed.catch(() => {});
    this.failpoints = this.snares = new ArmedFailpoints({
      isUp: (server) =>
        local.isRunning(server) && ![this.#out, this.#paused, this.#swapping].some((set) => set.has(server)),
      arm: (server, failpoint) =>
        this.#inTurn(server, async () => {
          // A fault that came first in the queue may have replaced the process for which this was meant.
          if (failpoint.action === 'kill' && !this.failpoints.isSet(server, failpoint.name)) return false;
          return this.#send(server, (admin) => admin.setFailpoint(failpoint));
        }),
      relaunched: (server) => this.#inTurn(server, async () => {}),
    });
    for (const server of local.servers) this.#watch(server);
  }

  get servers(): readonly NodeId[] {
    return this.#local.servers;
  }

  async make(fault: Fault): Promise<void> {
    if (isOfLinks(fault)) return this.#setLinks(fault);
    const { node } = fault as Extract<Fault, { node: NodeId }>;
    await this.#inTurn(node, async () => {
      if (fault.kind === 'crash') return this.#crash(node);
      if (fault.kind === 'swapped-disk') return this.#backUp(node);
      if (isOfDisk(fault)) return this.#loseDisk(node, fault);
      await this.#ensureRuns(node);
      if (fault.kind === 'silence') return this.#send(node, (admin) => admin.silence(everything));
      if (!this.#local.isRunning(node)) return; // it was killed at a failpoint, and comes back in a moment
      this.#local.pause(node);
      this.#paused.add(node);
    });
  }

  async heal(fault: Fault): Promise<void> {
    if (isOfLinks(fault)) return this.#setLinks(undefined);
    const { node } = fault as Extract<Fault, { node: NodeId }>;
    if (this.lost.has(node)) return;
    if (fault.kind !== 'swapped-disk') return this.#restore(node, fault);
    this.#swapping.add(node);
    // A rolled-back disk is refused only while a peer that remembers more is up (docs/internals/disks.md). A superseded
    // one never counts, so the peers of a server that recovers may be killed meanwhile.
    if (this.#lostDisk === 'recovers') await this.#restore(node, fault);
    else await this.failpoints.suspendedFor(() => this.settled().then(() => this.#restore(node, fault)));
    this.#swapping.delete(node);
  }

  /** Starts a new server, or the replacement of a lost one, with a failpoint of `failpoints.ofRecovery.atServer`. */
  start(server: NodeId, flags: readonly string[] = []): Promise<void> {
    return this.#inTurn(server, async () => {
      if (this.lost.delete(server)) {
        this.#out.delete(server);
        await rm(this.#local.directoryOf(server), { recursive: true, force: true });
      }
      if (this.#local.isRunning(server) || this.#out.has(server)) return;
      await this.#ensureRuns(server, [...flags, ...(await this.failpoints.beforeRecovery(server, []))]);
    });
  }

  /** Ends a server with `stop`, and starts it again. Does nothing if it is down or paused. */
  restart(server: NodeId, stop: () => Promise<void>): Promise<void> {
    return this.#inTurn(server, async () => {
      if (!this.#local.isRunning(server) || this.#paused.has(server)) return;
      this.#ending.set(server, (how) => {
        if (how === 'signal SIGKILL') this.failpoints.caught(server);
      });
      await stop().finally(() => this.#ending.delete(server));
      this.failpoints.gone(server);
      await sleep(drawFrom(this.#random, downMs));
      await this.#ensureRuns(server);
    });
  }

  /** Resolves when no restart is pending. */
  async settled(): Promise<void> {
    await settleAll(this.#local.servers.map((server) => this.#inTurn(server, async () => {})));
  }

  async #restore(node: NodeId, fault: Fault): Promise<void> {
    await this.#inTurn(node, async () => {
      this.#out.delete(node);
      if (fault.kind === 'silence') return this.#send(node, (admin) => admin.unsilence({}));
      if (this.#paused.delete(node) && this.#local.isRunning(node)) this.#local.resume(node);
      await this.#ensureRuns(node);
      await this.#applyLinks(node);
      if (isOfDisk(fault)) await this.#untilReady(node);
      if (fault.kind === 'swapped-disk') await this.#swapDisks(node);
    });
  }

  #watch(server: NodeId): void {
    void this.#local.ended(server).then((how) => this.#ended(server, how));
  }

  #ended(server: NodeId, how: string): void {
    const ending = this.#ending.get(server);
    if (ending) return ending(how);
    if (this.#local.wasRemoved?.(server)) return this.failpoints.gone(server);
    if (how !== 'signal SIGKILL' || !this.failpoints.caught(server)) {
      return this.#fail(new SynodError('internal', `server ${server} exited: ${how}`));
    }
    const again = this.#inTurn(server, async () => {
      await sleep(drawFrom(this.#random, downMs));
      if (!this.#out.has(server)) await this.#ensureRuns(server);
    });
    again.catch((error: unknown) => this.#fail(error));
  }

  /** Runs `work` after the earlier actions on this server. */
  #inTurn<T>(server: NodeId, work: () => Promise<T>): Promise<T> {
    const turn = (this.#turns.get(server) ?? Promise.resolve()).then(work);
    this.#turns.set(
      server,
      turn.catch(() => {}), // the caller gets the error
    );
    return turn;
  }

  async #crash(server: NodeId): Promise<void> {
    this.#out.add(server);
    this.failpoints.gone(server);
    if (this.#local.isRunning(server)) await this.#local.crash(server);
  }

  /** Starts the server if it should be running. It starts without links, and then gets those that faults allow. */
  async #ensureRuns(server: NodeId, flags: readonly string[] = []): Promise<void> {
    if (this.#local.isRunning(server) || this.#out.has(server)) return;
    this.#launch(server, ['--links', 'none', ...flags]);
    await this.#local.untilAnswering(server);
    await this.#applyLinks(server);
  }

  #launch(server: NodeId, flags: readonly string[] = []): void {
    this.#local.launch(server, flags);
    this.#watch(server);
  }

  /** Waits until the server is ready, and restarts it if it dies at a failpoint meanwhile. */
  async #untilReady(server: NodeId): Promise<void> {
    do {
      await this.#ensureRuns(server);
      await this.#local.untilTakingPart(server);
    } while (!this.#local.isRunning(server));
  }

  async #loseDisk(server: NodeId, { kind }: Fault): Promise<void> {
    await this.#crash(server);
    const directory = this.#local.directoryOf(server);
    if (kind === 'bit-flip' || kind === 'truncation') {
      const what = await damage(join(directory, 'store'), kind);
      await this.#expectRefusal(server, exitCodes.dataDirectory, /is damaged: /, what);
    }
    await rm(directory, { recursive: true });
    if (this.#lostDisk === 'stays out') this.lost.add(server);
    await this.#startEmpty(server);
  }

  async #backUp(server: NodeId): Promise<void> {
    await this.#crash(server);
    const directory = this.#local.directoryOf(server);
    await cp(directory, `${directory}.backup`, { recursive: true });
  }

  /** Starts the server on each wrong disk. Only one may serve afterwards: the recovered disk, or else the original. */
  async #swapDisks(server: NodeId): Promise<void> {
    const directory = this.#local.directoryOf(server);
    const [backup, former, empty] = [`${directory}.backup`, `${directory}.former`, `${directory}.empty`];
    await this.#outdateBackup(server);
    await this.#crash(server);
    await rename(directory, former);
    await this.#startEmpty(server);
    if (this.#lostDisk === 'recovers') await this.#untilReady(server);
    await this.#crash(server);
    await rename(directory, empty);
    const [valid, outdated] = this.#lostDisk === 'recovers' ? [empty, [backup, former]] : [former, [backup]];
    for (const disk of outdated) {
      await rename(disk, directory);
      const late = sleep(refusedWithinMs, undefined, { ref: false });
      await this.#expectRefusal(server, exitCodes.diskLost, outdatedWords, 'its disk is out of date', late);
      await rm(directory, { recursive: true });
    }
    await rename(valid, directory);
    await rm(empty, { recursive: true, force: true });
    this.#out.delete(server);
    await this.#untilReady(server);
  }

  /** Lets the server write, and restarts it: its handshake proves to every peer that it has more writes than its backup. */
  async #outdateBackup(server: NodeId): Promise<void> {
    await (this.#local.untilWritten?.(server) ?? sleep(pastBackupMs));
    if (!this.#local.untilLinked) return;
    await this.#crash(server);
    this.#out.delete(server);
    await this.#ensureRuns(server);
    await this.#local.untilLinked(server);
  }

  async #startEmpty(server: NodeId): Promise<void> {
    if (this.#lostDisk === 'recovers') {
      const flags = await this.failpoints.beforeRecovery(server, this.#peersOf(server));
      this.#out.delete(server);
      this.#launch(server, flags);
      await this.#local.untilAnswering(server);
      return this.#applyLinks(server);
    }
    await this.#expectRefusal(server, exitCodes.diskLost, /starts with a disk that/, 'its disk is empty');
  }

  /** Starts the server and expects it to exit. `late` is the deadline; by default, the moment it becomes ready. */
  async #expectRefusal(server: NodeId, code: number, words: RegExp, why: string, late?: Promise<void>): Promise<void> {
    const ended = new Promise<string>((resolve) => this.#ending.set(server, resolve));
    this.#launch(server);
    await Promise.race([ended, late ?? this.#local.untilTakingPart(server)]);
    if (this.#local.isRunning(server)) throw new SynodError('internal', `${server} became ready although ${why}`);
    const how = await ended;
    this.#ending.delete(server);
    const exitCode = this.#local.exitCodeOf(server);
    if (exitCode === code && words.test(how)) return;
    throw new SynodError(
      'internal',
      `${server} exited with code ${exitCode}; expected code ${code} and a matching message because ${why}: ${how}`,
    );
  }

  async #setLinks(fault: Fault | undefined): Promise<void> {
    this.#links = fault;
    await settleAll(this.#local.servers.map((server) => this.#inTurn(server, () => this.#applyLinks(server))));
  }

  /** Applies the current network fault to a server. A paused server gets it when it resumes. */
  async #applyLinks(server: NodeId): Promise<void> {
    if (!this.#local.isRunning(server) || this.#paused.has(server)) return;
    const fault = this.#links;
    const isCut = fault !== undefined && 'how' in fault && fault.how === 'cut';
    await this.#send(server, async (admin) => {
      const peers = (await this.#local.peersKnownTo?.(server)) ?? this.#peersOf(server);
      const dropTo = fault ? peers.filter((peer) => loses(fault, server, peer)) : [];
      const dropFrom = fault ? peers.filter((peer) => loses(fault, peer, server)) : [];
      await admin.setFaults(isCut ? { dropTo: [], dropFrom: [] } : { dropTo, dropFrom });
      await admin.setLinks(isCut ? peers.filter((peer) => !dropTo.includes(peer)) : undefined);
    });
  }

  #peersOf(server: NodeId): NodeId[] {
    return this.#local.servers.filter((peer) => peer !== server);
  }

  /**
   * Sends an admin request, with retries. Resolves to false if the server is paused, or is down and so will restart
   * without the setting.
   */
  async #send(server: NodeId, what: (admin: AdminConnection) => Promise<void>): Promise<boolean> {
    for (let tries = 1; this.#local.isRunning(server) && !this.#paused.has(server); tries++) {
      try {
        await what(this.#local.admin(server));
        return true;
      } catch (error) {
        const isPassing = error instanceof SynodError && passing.includes(error.code);
        if (!isPassing || tries === mostTries) throw error;
        await sleep(againMs); // by then we know whether it has exited
      }
    }
    return false;
  }
}
