import type { Replica, ReplicaStatus } from '@synod/replica';
import { ownLeases } from '../common/own-leases.js';
import { poll, type KvClock } from '../common/clock.js';
import { knownLevel, type Command } from '../store/commands.js';
import type { KvMachine } from '../store/kv-machine.js';
import { currentBytesOf, dueCompaction, isHistoryTooLarge } from './compaction.js';
import { EarlySnapshots } from './early-snapshots.js';
import { LeaseClock } from './lease-clock.js';
import { LevelPoll } from './level-poll.js';
import { MemoryWarnings, type MemoryWarningKind } from './memory-warnings.js';
import { whyLowered, type Quota } from './quota.js';

const [everyMs, timeoutMs, expiriesAtOnce] = [100, 5_000, 1_000];

export type WarningKind = MemoryWarningKind | 'level-enabled';

export interface UpkeepOptions {
  readonly id: string;
  readonly keepRevisions: number;
  /**
   * Whether this is a single-node store on a disk. Such a store has no peer to compare digests with, or to serve while
   * it starts.
   */
  readonly isAlone?: boolean;
  /** Gets the warnings that the user must not miss. They are also logged. */
  readonly onWarning?: ((kind: WarningKind, message: string) => void) | undefined;
  /**
   * The highest feature level that this server claims to support. A simulation lowers it to imitate an earlier release.
   */
  readonly level?: number;
}

interface Server {
  readonly machine: KvMachine;
  readonly clock: KvClock;
  readonly clientUrl: string | undefined;
  readonly quota: Quota;
}

/**
 * A server's periodic maintenance. Submits the commands that no client asks for: those that publish the server's
 * address, raise the feature level, age and expire leases, and compact the history.
 */
export class Upkeep {
  readonly leaseClock: LeaseClock;
  readonly #server: Server;
  readonly #options: UpkeepOptions;
  readonly #poll: LevelPoll;
  #leadsSince: number | undefined;
  /**
   * The feature level at the server's start, or the last one that `#logLevel` has seen. It serves to report each rise
   * once.
   */
  #level = 1;
  #isBusy = false;
  #isCompacting = false;
  /** Whether the log already had commands when this server started, which means that the store is not new. */
  #hadCommands = false;
  /** Whether this server was a voter when last checked, at its start or by the timer. */
  #isVoter = false;
  /** `start` sets this field and `#memoryWarnings`, so both are undefined while the log is replayed before that. */
  #replica: Replica<Command, unknown> | undefined;
  #memoryWarnings: MemoryWarnings | undefined;
  #earlySnapshots: EarlySnapshots | undefined;
  /**
   * When the process was last known not to be blocked: at the last run of the timer, or when a request noticed a stall.
   */
  #awakeAt = Infinity;
  #expiring: Promise<void> | undefined;

  constructor(server: Server, options: UpkeepOptions) {
    this.#server = server;
    this.#options = options;
    this.leaseClock = new LeaseClock(server.clock, () => server.machine.state.leases.values());
    this.#poll = new LevelPoll(server.clock, options.level ?? knownLevel);
    server.machine.onLeaseEnded = (lease) => this.leaseClock.ended(lease);
  }

  /** Starts the periodic maintenance, which runs until the replica ends. */
  start(replica: Replica<Command, unknown>): void {
    this.#replica = replica;
    this.leaseClock.restored();
    this.leaseClock.setRunning(replica.status().hasMajority);
    replica.on('majority', ({ hasMajority }) => this.leaseClock.setRunning(hasMajority));
    this.#hadCommands = replica.status().index > 0;
    this.#isVoter = isVoter(replica.status());
    this.#watchMemory(replica);
    if (this.#options.isAlone) {
      this.#earlySnapshots = new EarlySnapshots(this.#server.clock, () => replica.takeSnapshot());
    }
    this.#level = this.#server.machine.state.level ?? 1;
    this.#awakeAt = this.#server.clock.now();
    const stop = poll(this.#server.clock, everyMs, () => this.#submitDue(replica));
    void replica.ended.then(stop);
  }

  /** Updates the lease clock and the poll for feature levels after the state machine has applied a command. */
  applied(command: Command, index: number): void {
    const { leases, agedAt } = this.#server.machine.state;
    // During the replay at startup, renewals are not timed, because the remaining time of all leases counts from the
    // replay's end.
    const renewed = this.#replica ? leaseRenewedBy(command) : undefined;
    if (renewed !== undefined) {
      const lease = leases.get(renewed);
      if (lease?.renewal === index) this.leaseClock.renewed(lease);
    } else if (command.type === 'advertise') {
      this.#poll.applied(command, index, this.#options.id);
    } else if (agedAt === index) {
      this.leaseClock.aged(command.type === 'age' ? command.ms : 0);
    }
    // Report a new feature level at once, because a short-lived program may exit before the timer runs.
    if (command.type === 'enable' && this.#replica) this.#logLevel(this.#replica, this.#replica.status());
  }

  /**
   * Starts a compaction if the history is too large. Call it before each write, because a fast writer can fill a small
   * quota between two runs of the timer.
   */
  makeRoom(replica: Replica<Command, unknown>): void {
    this.#checkSize();
    if (isHistoryTooLarge(this.#server.machine, this.#server.quota)) this.#compact(replica);
  }

  /**
   * On the leader, submits expiries for up to `expiriesAtOnce` leases that ran out while this process was blocked. Call
   * it before each request: the code that blocked the process continues before any timer fires, and could otherwise
   * still write under a lock whose lease has run out.
   */
  expireAfterStall(replica: Replica<Command, unknown>): void {
    const now = this.#server.clock.now();
    const stalledMs = now - this.#awakeAt - everyMs;
    const isTimerLate = stalledMs > everyMs;
    if (!isTimerLate) return;
    this.#awakeAt = now;
    const { leader, hasMajority, members } = replica.status();
    if (leader !== this.#options.id || !hasMajority) return;
    // In a single-node store, other processes had no other server at which to renew, and their renewals may still wait
    // in this server's sockets. So their leases get a short extension.
    if (members.length === 1) this.leaseClock.reprieve(stalledMs, (lease) => !ownLeases.has(lease.id));
    this.#submitExpiries(replica, this.#expiries());
  }

  /** Settles when the expiries after a stall have been applied or have failed. Undefined if there are none. */
  get expiring(): Promise<void> | undefined {
    return this.#expiring;
  }

  /**
   * Submits expiries, and exposes them as `expiring`. If one fails, its lease stays overdue, so the timer submits it
   * again.
   */
  #submitExpiries(replica: Replica<Command, unknown>, expiries: readonly Command[]): void {
    if (expiries.length === 0) return;
    const submitted = expiries.map((command) => replica.submit(command, { timeoutMs }));
    const expiring = Promise.allSettled(submitted).then(() => {
      if (this.#expiring === expiring) this.#expiring = undefined;
    });
    this.#expiring = expiring;
  }

  /**
   * Submits the maintenance commands that are due, unless earlier ones are pending or the server has no majority.
   * Failures are ignored, because the next call finds the same work due again.
   */
  #submitDue(replica: Replica<Command, unknown>): void {
    this.expireAfterStall(replica);
    this.#awakeAt = this.#server.clock.now();
    const status = replica.status();
    this.#isVoter = isVoter(status);
    this.#checkSize();
    this.#logLevel(replica, status);
    if (this.#isBusy || this.#expiring) return;
    const { id: self } = this.#options;
    const { machine, clock, clientUrl: url = '' } = this.#server;
    const { leader, hasMajority, members } = status;
    this.#leadsSince = leader === self ? (this.#leadsSince ?? clock.now()) : undefined;
    if (!hasMajority) return;
    this.#compact(replica);
    this.#earlySnapshots?.takeIfDue(status, machine.bytes);
    const own = { type: 'advertise', server: self, url } as const;
    const commands = [
      (machine.state.clientUrls.get(self) ?? '') !== url && own,
      this.#poll.due(own, machine.state.level ?? 1, leader === self ? members.map(({ id }) => id) : undefined),
      ...(leader === self ? [...this.#expiries(), this.#ageing()] : []),
      ...(leader === self ? this.#withdrawals(members) : []),
    ].filter((command) => !!command);
    if (commands.length === 0) return;
    this.#isBusy = true;
    const submitted = commands.map((command) => replica.submit(command, { timeoutMs }));
    void Promise.allSettled(submitted).then(() => (this.#isBusy = false));
  }

  /**
   * Returns `expire` commands for the overdue leases. Each names the lease's last known renewal, and has no effect
   * after a newer one. So a deposed leader cannot end a lease that has been renewed.
   */
  #expiries(): Command[] {
    return this.leaseClock.overdue(expiriesAtOnce).map(({ id, renewal }) => ({ type: 'expire', id, renewal }));
  }

  /**
   * Returns the commands that delete the client addresses of former members. A server that has rejoined publishes its
   * own again.
   */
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

  #logLevel(replica: Replica<Command, unknown>, { members }: ReplicaStatus): void {
    const { level = 1 } = this.#server.machine.state;
    if (level === this.#level) return;
    this.#level = level;
    if (members.length > 1) {
      const message = `all members know feature level ${level}, so none can go back to a release without it`;
      replica.log('info', 'level-enabled', message);
    } else if (this.#hadCommands) {
      // Warn, because a single-node store raises its level as soon as it is upgraded. A cluster, in contrast, can be
      // rolled back for as long as one member runs the old release.
      const problem = `the store has raised its feature level to ${level}, so it cannot go back to a release without that level`;
      const advice = 'To roll this upgrade back, restore a backup from before it; see "Upgrading" in the manual';
      this.#warn(replica, 'level-enabled', `${problem}. ${advice}`);
    }
  }

  #warn(replica: Replica<Command, unknown>, kind: WarningKind, message: string): void {
    replica.log('warn', kind, message);
    this.#options.onWarning?.(kind, message);
  }

  #watchMemory(replica: Replica<Command, unknown>): void {
    const { id, keepRevisions } = this.#options;
    const { quota, clock } = this.#server;
    if (quota.isLowered) replica.log('info', 'quota-lowered', whyLowered(quota, id));
    this.#memoryWarnings = new MemoryWarnings(id, quota, clock, (kind, message) => this.#warn(replica, kind, message));
    this.#memoryWarnings.checkOptions(keepRevisions);
    this.#checkSize();
  }

  #checkSize(): void {
    const { machine } = this.#server;
    const mayCompact = this.#isVoter && this.#options.keepRevisions !== Infinity;
    const lastingBytes = mayCompact ? currentBytesOf(machine) : machine.bytes;
    this.#memoryWarnings?.checkSize({ bytes: machine.bytes, lastingBytes });
  }

  /**
   * Submits a compaction if one is due, and automatic compaction is on. Every voter compacts to stay within its own
   * quota, but only the leader compacts to enforce `keepRevisions`.
   */
  #compact(replica: Replica<Command, unknown>): void {
    const { keepRevisions } = this.#options;
    if (this.#isCompacting || keepRevisions === Infinity) return;
    const status = replica.status();
    // A learner has no say in how much history the cluster keeps.
    if (!isVoter(status)) return;
    // The only member of a cluster counts as the leader, because it accepts its first writes before it has elected
    // itself.
    const leads = status.members.length === 1 || status.leader === status.id;
    const { machine, quota } = this.#server;
    const revision = dueCompaction(machine, quota, leads ? keepRevisions : Infinity);
    if (revision === undefined) return;
    this.#isCompacting = true;
    const request = { revision: BigInt(revision), physical: false };
    const done = (): void => {
      this.#isCompacting = false;
    };
    replica.submit({ type: 'compact', request, quotaBytes: quota.bytes }, { timeoutMs }).then(done, done);
  }
}

function isVoter({ id: self, members }: ReplicaStatus): boolean {
  return members.some(({ id, role }) => id === self && role === 'voter');
}

/** The id of the lease that this command asks to grant or renew, if any. The command may have been refused. */
function leaseRenewedBy(command: Command): bigint | undefined {
  if (command.type === 'leaseGrant' || command.type === 'leaseKeepAlive') return command.request.ID;
  if (command.type === 'lockJoin' && command.request.renews) return command.request.lease;
  if (command.type === 'lockLeave') return command.request.spare;
  return undefined;
}
