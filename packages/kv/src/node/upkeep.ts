import type { Replica, ReplicaStatus } from '@synod/replica';
import { poll, type KvClock } from '../clock.js';
import { knownLevel, type Command } from '../store/commands.js';
import type { KvMachine } from '../store/kv-machine.js';
import { dueCompaction, isHistoryTooLarge } from './compaction.js';
import { HeapPoll } from './heap-poll.js';
import { LeaseClock } from './lease-clock.js';
import { LevelPoll } from './level-poll.js';
import { Quota, type QuotaOptions } from './quota.js';

const [everyMs, timeoutMs, expiriesAtOnce] = [100, 5_000, 1_000];

export interface UpkeepOptions extends QuotaOptions {
  readonly id: string;
  /** The limit of this server's heap. Without it, the server neither reports a heap nor heeds one, like release 0.4.0. */
  readonly heapBytes?: number | undefined;
  /** Gets the warnings about the heap, which are also logged. */
  readonly onWarning?: ((message: string) => void) | undefined;
  /** The highest level of commands that this server admits to. A simulation lowers it to play an earlier release. */
  readonly level?: number;
}

interface Server {
  readonly machine: KvMachine;
  readonly clock: KvClock;
  readonly clientUrl: string | undefined;
}

/** The commands that a server submits by itself: its address and heap, the level, the leases' ages and ends, and compactions. */
export class Upkeep {
  readonly leaseClock: LeaseClock;
  readonly heaps: HeapPoll;
  readonly quota: Quota;
  readonly #server: Server;
  readonly #options: UpkeepOptions;
  readonly #poll: LevelPoll;
  #leadsSince: number | undefined;
  /** The level at the start, or the one that was last logged. */
  #level = 1;
  #isBusy = false;
  #isCompacting = false;
  /** What was last logged about the quota. */
  #notice: string | undefined;
  /** When the timer last ran, or a request stood in for it. */
  #awakeAt = Infinity;
  #expiring: Promise<void> | undefined;

  constructor(server: Server, options: UpkeepOptions) {
    this.#server = server;
    this.#options = options;
    this.leaseClock = new LeaseClock(server.clock);
    this.heaps = new HeapPoll({ server: options.id, bytes: options.heapBytes ?? Infinity });
    this.quota = new Quota(options, this.heaps);
    this.#poll = new LevelPoll(server.clock, options.level ?? knownLevel);
  }

  /** Runs until the replica ends. */
  start(replica: Replica<Command, unknown>): void {
    this.leaseClock.setRunning(replica.status().hasMajority);
    replica.on('majority', ({ hasMajority }) => this.leaseClock.setRunning(hasMajority));
    this.#reviewQuota(replica, replica.status());
    this.#level = this.#server.machine.state.level ?? 1;
    this.#awakeAt = this.#server.clock.now();
    const stop = poll(this.#server.clock, everyMs, () => this.#submitDue(replica));
    void replica.ended.then(stop);
  }

  /** The state machine has applied a command. */
  applied(command: Command, index: number): void {
    const { leases, agedAt } = this.#server.machine.state;
    const renewed = leaseRenewedBy(command);
    if (renewed !== undefined) {
      const lease = leases.get(renewed);
      if (lease?.renewal === index) this.leaseClock.renewed(lease);
    } else if (command.type === 'advertise') {
      this.#poll.applied(command, index, this.#options.id);
      if (command.heap && this.#knowsHeaps) this.heaps.applied(command.server, command.heap);
    } else if (agedAt === index) this.leaseClock.aged();
  }

  /** Call it before each write, because a fast writer fills a small quota between two runs of the timer. */
  makeRoom(replica: Replica<Command, unknown>): void {
    if (isHistoryTooLarge(this.#server.machine, this.quota.bytes)) this.#compact(replica);
  }

  /**
   * Ends the leases that ran out while this process was blocked. Call it before each request: the code that blocked the
   * process goes on before any timer does, and its guard would still hold.
   */
  expireAfterStall(replica: Replica<Command, unknown>): void {
    const now = this.#server.clock.now();
    const isTimerLate = now - this.#awakeAt > 2 * everyMs;
    if (!isTimerLate) return;
    this.#awakeAt = now;
    const { leader, hasMajority } = replica.status();
    if (leader !== this.#options.id || !hasMajority) return;
    this.#submitExpiries(replica, this.#expiries());
  }

  /** Settles when the expiries after a stall have been applied or have failed. Undefined if there are none. */
  get expiring(): Promise<void> | undefined {
    return this.#expiring;
  }

  /** One that fails is due again when the timer runs. */
  #submitExpiries(replica: Replica<Command, unknown>, expiries: readonly Command[]): void {
    if (expiries.length === 0) return;
    const submitted = expiries.map((command) => replica.submit(command, { timeoutMs }));
    const expiring = Promise.allSettled(submitted).then(() => {
      if (this.#expiring === expiring) this.#expiring = undefined;
    });
    this.#expiring = expiring;
  }

  /** A command that fails is due again at the next call. */
  #submitDue(replica: Replica<Command, unknown>): void {
    this.expireAfterStall(replica);
    this.#awakeAt = this.#server.clock.now();
    const status = replica.status();
    this.#reviewQuota(replica, status);
    this.#logLevel(replica, status);
    if (this.#isBusy || this.#expiring) return;
    const { id: self } = this.#options;
    const { machine, clock, clientUrl: url = '' } = this.#server;
    const { leader, hasMajority, members } = status;
    this.#leadsSince = leader === self ? (this.#leadsSince ?? clock.now()) : undefined;
    if (!hasMajority) return;
    this.#compact(replica);
    const hasPeersToTell = this.#knowsHeaps && members.length > 1;
    const own = { type: 'advertise', server: self, url } as const;
    const commands = [
      (machine.state.clientUrls.get(self) ?? '') !== url && own,
      this.#poll.due(own, machine.state.level ?? 1, leader === self ? members.map(({ id }) => id) : undefined),
      hasPeersToTell && this.heaps.due(own),
      ...(leader === self ? [...this.#expiries(), this.#ageing()] : []),
      ...(leader === self ? this.#withdrawals(members) : []),
    ].filter((command) => !!command);
    if (commands.length === 0) return;
    this.#isBusy = true;
    const submitted = commands.map((command) => replica.submit(command, { timeoutMs }));
    void Promise.allSettled(submitted).then(() => (this.#isBusy = false));
  }

  /** A server that wrongly believes that it leads does no harm: an expiry names the renewal that it has waited for. */
  #expiries(): Command[] {
    const overdue = this.leaseClock.overdue(this.#server.machine.state.leases.values());
    return overdue.slice(0, expiriesAtOnce).map(({ id, renewal }) => ({ type: 'expire', id, renewal }));
  }

  /** Forgets the addresses of former members. One that has joined again meanwhile advertises its address again. */
  #withdrawals(members: readonly { readonly id: string }[]): Command[] {
    const advertised = [...this.#server.machine.state.clientUrls.keys()];
    const former = advertised.filter((server) => !members.some(({ id }) => id === server));
    return former.map((server) => ({ type: 'advertise', server, url: '' }));
  }

  #ageing(): Command | undefined {
    const { leases, agedAt: since } = this.#server.machine.state;
    if (since === undefined || leases.size === 0) return undefined;
    const ms = this.leaseClock.dueAgeMs(this.#server.clock.now() - this.#leadsSince!);
    return ms > 0 ? { type: 'age', since, ms } : undefined;
  }

  get #knowsHeaps(): boolean {
    return this.#options.heapBytes !== undefined;
  }

  #logLevel(replica: Replica<Command, unknown>, { members }: ReplicaStatus): void {
    const { level = 1 } = this.#server.machine.state;
    if (level === this.#level) return;
    this.#level = level;
    if (members.length === 1) return;
    replica.log(
      'info',
      'level-enabled',
      `all members know level ${level}, so none can go back to a release without it`,
    );
  }

  /** Lets the quota follow the members, and logs each change in how their heaps bear on it. */
  #reviewQuota(replica: Replica<Command, unknown>, { members }: ReplicaStatus): void {
    this.heaps.keepOnly(members.map(({ id }) => id));
    const { warning, isLowered, reason } = this.quota;
    const notice = warning ?? (isLowered ? reason : undefined);
    if (notice === this.#notice) return;
    this.#notice = notice;
    if (warning) {
      replica.log('warn', 'heap-too-small', warning);
      this.#options.onWarning?.(warning);
    } else if (isLowered) {
      replica.log('info', 'quota-lowered', reason);
    }
  }

  /** Submits a compaction if one is due, and this server is to do it. */
  #compact(replica: Replica<Command, unknown>): void {
    const { keepRevisions } = this.#options;
    if (this.#isCompacting || keepRevisions === Infinity) return;
    const status = replica.status();
    // A server that is alone takes its first writes before it has elected itself.
    const isAlone = status.members.length === 1 && status.members[0]!.id === status.id;
    const leads = isAlone || status.leader === status.id;
    if (!leads && !this.#standsInForLeader(status)) return;
    const quotaBytes = this.quota.bytes;
    const revision = dueCompaction(this.#server.machine, quotaBytes, leads ? keepRevisions : Infinity);
    if (revision === undefined) return;
    this.#isCompacting = true;
    const request = { revision: BigInt(revision), physical: false };
    const done = (): void => {
      this.#isCompacting = false;
    };
    replica.submit({ type: 'compact', request, quotaBytes }, { timeoutMs }).then(done, done);
  }

  /**
   * A leader of release 0.4.0 knows nothing of a lowered quota, and would let the history fill it. A learner never stands in,
   * because its `keepRevisions` has no say in how much the cluster keeps.
   */
  #standsInForLeader({ id: self, leader, members }: ReplicaStatus): boolean {
    const isVoter = members.some(({ id, role }) => id === self && role === 'voter');
    const isLeaderUnaware = leader !== undefined && !this.heaps.hasReported(leader);
    return this.quota.isLowered && isVoter && isLeaderUnaware;
  }
}

/** The lease whose TTL begins with this command, unless the command is refused. */
function leaseRenewedBy(command: Command): bigint | undefined {
  if (command.type === 'leaseGrant' || command.type === 'leaseKeepAlive') return command.request.ID;
  if (command.type === 'lockJoin' && command.request.renews) return command.request.lease;
  if (command.type === 'lockLeave') return command.request.spare;
  return undefined;
}
