import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { SynodError, type NodeId, type Random } from '@synod/kernel';
import { failpointNames } from '@synod/server';
import { drawFrom, drawIndex, seededRandom } from '@synod/simulator';
import { replaceServer } from '@synod/transport/internal/replace-server';
import { settleAll } from '../../settle-all.js';
import { drawOne, shuffled } from '../../nemesis/draw-fault.js';
import { FailpointHunt } from '../../nemesis/failpoint-hunt.js';
import { FaultyServers } from '../../nemesis/faulty-servers.js';
import { Nemesis } from '../../nemesis/nemesis.js';
import { pause } from '../../record/pause.js';
import type { TortureOptions } from '../report.js';
import { runFor } from '../time-limit.js';
import type { TortureRun } from '../torture-run.js';
import { stepTimeoutMs, type Host, type LocalReplicas, type Member } from './local-replicas.js';

const roundSeconds = 6;
const replaceTimeoutMs = 10_000;
/** Rounds from one disk fault to the next, at least. */
const roundsPerDisk = 10;
/** The cluster grows or shrinks to one of these sizes, then to the next. */
const sizes = [1, 3, 3, 3, 5, 5];
/** Armed when a server starts on an empty disk, because chance rarely interrupts the transfer of a snapshot. */
const catchUpFailpoints = { atServer: failpointNames(['offer', 'chunk', 'blocks']), atPeers: failpointNames(['pull']) };

export interface FaultRoundsOptions {
  readonly local: LocalReplicas;
  /** The failpoints to arm in the next round. */
  readonly failpoints: () => readonly string[];
  /** Returns a server with a new id that joins through these members. */
  readonly newHost: (members: readonly Member[]) => Promise<Host>;
}

/**
 * Injects faults in rounds. A round has at most one membership change, which runs during its faults. Then everything is
 * healed, and the change must complete and every member must serve before the next round begins.
 */
export class FaultRounds {
  readonly faulty: FaultyServers;
  membershipChanges = 0;
  orderlyStops = 0;
  readonly #run: TortureRun;
  readonly #options: FaultRoundsOptions & TortureOptions;
  readonly #local: LocalReplicas;
  readonly #random: Random;
  #size: number;

  constructor(run: TortureRun, options: FaultRoundsOptions) {
    this.#run = run;
    this.#options = { ...run.options, ...options };
    const { local, seed, servers, classes } = this.#options;
    this.#local = local;
    this.#random = seededRandom(seed, 'rounds');
    this.#size = servers === 5 ? 3 : 5;
    this.faulty = new FaultyServers({ local, lostDisk: 'stays out', seed });
    if (classes.includes('kill')) this.faulty.failpoints.ofRecovery = catchUpFailpoints;
  }

  /** Which of `stop` and `membership` were requested, but have not occurred yet. The latter needs a removal. */
  get missingReplicaClasses(): string[] {
    const counts = { stop: this.orderlyStops, membership: this.#local.leaving.size };
    return this.#options.replicaClasses.filter((name) => counts[name] === 0);
  }

  /** Resolves after the signal, when all is healed. Rejects with `SynodError` `unavailable` if progress stops. */
  async run(signal: AbortSignal): Promise<void> {
    for (let round = 0, diskRound = 1; !signal.aborted; round++) {
      if (this.#options.classes.includes('disk') && round >= diskRound && this.#local.servers.length >= 3) {
        await this.#loseDisk(signal);
        diskRound = round + roundsPerDisk;
      } else {
        await this.#round(signal);
      }
      await this.untilServing();
    }
  }

  /** Resolves when every server lists exactly the servers as voters, and has committed a write. */
  async untilServing(): Promise<void> {
    const local = this.#local;
    await this.faulty.settled();
    const expected = local.servers.toSorted().join();
    for (const server of local.servers) {
      await this.#local.retry(`${server} did not serve`, async () => {
        await local.commitWrite(server);
        const { members } = await local.statusOf(server);
        const found = members.map(({ id, role }) => (role === 'voter' ? id : `${id} (${role})`)).sort();
        if (found.join() !== expected) throw new SynodError('not_ready', `its members are ${found.join(', ')}`);
      });
    }
  }

  async #round(signal: AbortSignal): Promise<void> {
    const { replicaClasses, log } = this.#options;
    const before = this.#local.servers;
    while (this.#size === before.length) this.#size = drawOne(this.#random, sizes);
    const growth = replicaClasses.includes('membership') ? this.#size - before.length : 0;
    const joiner = growth > 0 ? await this.#addHost() : undefined;
    const leaver = growth < 0 ? this.#victim() : undefined;
    const after = this.#local.servers.filter((server) => server !== leaver);
    await runFor(roundSeconds, signal, async (until) => {
      const change = async () => {
        if (joiner !== undefined) await settleAll([this.#interruptTransfer(until), this.#join(joiner)]);
        if (leaver === undefined) return;
        await pause(drawFrom(this.#random, [0, roundSeconds * 500]), until);
        await this.#requestRemoval(leaver);
      };
      const stop = async () => {
        await pause(drawFrom(this.#random, [0, roundSeconds * 1000]), until);
        if (!replicaClasses.includes('stop')) return;
        const server = this.#victim();
        await this.faulty.restart(server, () => {
          log(`stop ${server}`);
          this.orderlyStops++;
          return this.#local.terminate(server);
        });
      };
      await settleAll([change(), stop(), this.#injectFaults([before, after], until), this.#hunt(until)]);
    });
    if (leaver !== undefined) await this.#forget(leaver);
  }

  async #injectFaults(replicaSets: readonly (readonly NodeId[])[], signal: AbortSignal): Promise<void> {
    const requested = this.#options.classes.filter((name) => name !== 'disk');
    // Classes that have not occurred yet come first, because a run lasts until it has had them all.
    const open = this.#run.missingClasses(requested);
    const classes = open.length > 0 ? open : requested;
    if (classes.length === 0) return pause(roundSeconds * 1000, signal);
    await new Nemesis({
      ...{ breakable: this.faulty, classes, replicaSets, signal, seed: this.#nextSeed() },
      mayTakeMajority: this.#random() < 0.2 || replicaSets.every((set) => set.length < 3),
      target: () => (this.#random() < 0.5 ? this.#local.leader : undefined),
      log: this.#run.onFault,
    }).run();
  }

  #hunt(signal: AbortSignal): Promise<void> {
    const [names, { servers }] = [this.#options.failpoints(), this.#local];
    return new FailpointHunt({
      failpoints: this.faulty.failpoints,
      servers,
      names,
      seed: this.#nextSeed(),
      signal,
    }).run();
  }

  /** Starts a server on wrong disks, then destroys its own. It is replaced, or removed for a new server. */
  async #loseDisk(signal: AbortSignal): Promise<void> {
    const node = this.#victim();
    await this.#run.swapDisk(this.faulty, node);
    await this.#run.loseDisk(this.faulty, node, this.#random);
    if (!this.#options.replicaClasses.includes('membership') || this.#random() < 0.5) return this.#replace(node);
    await this.#requestRemoval(node);
    await this.#forget(node);
    if (!signal.aborted) await this.#join(await this.#addHost());
  }

  /** Gives the server a new disk, as `synod cluster replace` does. */
  async #replace(server: NodeId): Promise<void> {
    this.#options.log(`replace ${server}`);
    this.membershipChanges++;
    await this.faulty.start(server, ['--replacement']);
    const ask = this.#local.servers.filter((other) => other !== server).map((other) => this.#addressOf(other));
    const order = { server, address: this.#addressOf(server), ask, timeoutMs: replaceTimeoutMs };
    await this.#local.retry(`${server} was not replaced`, () => replaceServer(order));
  }

  async #addHost(): Promise<NodeId> {
    const local = this.#local;
    const host = await this.#options.newHost(shuffled(this.#random, local.servers).map((id) => this.#member(id)));
    local.addHost(host);
    return host.id;
  }

  /** The new server asks to join. In half of the cases a member is asked to add it at the same time. */
  async #join(id: NodeId): Promise<void> {
    this.#options.log(`add ${id}`);
    this.membershipChanges++;
    const add = () => this.#local.addMember(this.#anyServer(id), this.#member(id));
    await settleAll([
      this.faulty.start(id),
      ...(this.#random() < 0.5 ? [this.#local.retry(`${id} was not added`, add)] : []),
    ]);
  }

  /** Arms a failpoint at which the leader dies while it serves a new server. */
  async #interruptTransfer(signal: AbortSignal): Promise<void> {
    const [{ failpoints }, { leader }] = [this.faulty, this.#local];
    const names = failpoints.ofRecovery.atPeers;
    if (names.length === 0 || leader === undefined || !failpoints.isFree(leader)) return;
    await failpoints.set(leader, drawOne(this.#random, names), roundSeconds * 1000, signal);
  }

  async #requestRemoval(server: NodeId): Promise<void> {
    const local = this.#local;
    this.#options.log(`remove ${server}${server === local.leader ? ' (leader)' : ''}`);
    this.membershipChanges++;
    local.leaving.add(server);
    await this.#local.retry(`${server} was not removed`, () =>
      local.removeMember(this.#anyServer(), server).catch((error: unknown) => {
        // An earlier attempt with an unknown outcome has removed it.
        if (!(error instanceof SynodError) || error.code !== 'unknown_server') throw error;
      }),
    );
  }

  /** A removed server must end by itself, also if it was down or cut off when it was removed. */
  async #forget(server: NodeId): Promise<void> {
    await this.faulty.settled();
    await this.#local.board.until([server], () => false, 'end after its removal', stepTimeoutMs);
    this.#local.remove(server);
    // Its log stays, as evidence.
    await rm(join(this.#local.directoryOf(server), 'store'), { recursive: true, force: true });
  }

  /** The leader in half of the cases, otherwise any server. */
  #victim(): NodeId {
    const { leader, servers } = this.#local;
    const any = drawOne(this.#random, servers);
    return this.#random() < 0.5 && leader !== undefined && servers.includes(leader) ? leader : any;
  }

  #anyServer(except?: NodeId): NodeId {
    const servers = this.#local.servers.filter((server) => server !== except);
    return drawOne(this.#random, servers);
  }

  #member(id: NodeId): Member {
    return { id, address: this.#addressOf(id) };
  }

  #addressOf(server: NodeId): string {
    return this.#local.hosts.get(server)!.address;
  }

  #nextSeed(): number {
    return drawIndex(this.#random, 2 ** 32);
  }
}
