import type { Replica } from '@synod/replica';
import { every, type KvClock } from '../clock.js';
import { knownLevel, type Command } from '../store/commands.js';
import type { KvMachine } from '../store/kv-machine.js';
import { LeaseClock } from './lease-clock.js';
import { LevelPoll } from './level-poll.js';

const [everyMs, timeoutMs, expiriesAtOnce] = [100, 5_000, 1_000];

export interface UpkeepOptions {
  readonly id: string;
  readonly quotaBytes: number;
  readonly keepRevisions: number;
  /** The highest level of commands that this server admits to. A simulation lowers it to play an earlier release. */
  readonly level?: number;
}

interface Server {
  readonly machine: KvMachine;
  readonly clock: KvClock;
  readonly clientUrl: string | undefined;
}

/** The commands that a server submits by itself: its address, the level, the leases' ages and ends, and compactions. */
export class Upkeep {
  readonly leaseClock: LeaseClock;
  readonly #server: Server;
  readonly #options: UpkeepOptions;
  readonly #poll: LevelPoll;
  #leadsSince: number | undefined;
  #isBusy = false;
  /** When the timer last ran, or a request stood in for it. */
  #awakeAt = Infinity;
  #expiring: Promise<void> | undefined;

  constructor(server: Server, options: UpkeepOptions) {
    this.#server = server;
    this.#options = options;
    this.leaseClock = new LeaseClock(server.clock);
    this.#poll = new LevelPoll(server.clock, options.level ?? knownLevel);
  }

  /** Runs until the replica ends. */
  start(replica: Replica<Command, unknown>): void {
    this.leaseClock.setRunning(replica.status().hasMajority);
    replica.on('majority', ({ hasMajority }) => this.leaseClock.setRunning(hasMajority));
    this.#awakeAt = this.#server.clock.now();
    const stop = every(this.#server.clock, everyMs, () => this.#submitDue(replica), { background: true });
    void replica.ended.then(stop);
  }

  /** The state machine has applied a command. */
  applied(command: Command, index: number): void {
    const { leases, agedAt } = this.#server.machine.state;
    if (command.type === 'leaseGrant' || command.type === 'leaseKeepAlive') {
      const lease = leases.get(command.request.ID);
      if (lease?.renewal === index) this.leaseClock.renewed(lease);
    } else if (command.type === 'advertise') this.#poll.applied(command, index, this.#options.id);
    else if (agedAt === index) this.leaseClock.aged();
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
    if (this.#isBusy || this.#expiring) return;
    const { id: self } = this.#options;
    const { machine, clock, clientUrl: url = '' } = this.#server;
    const { leader, hasMajority, members } = replica.status();
    this.#leadsSince = leader === self ? (this.#leadsSince ?? clock.now()) : undefined;
    if (!hasMajority) return;
    const own = { type: 'advertise', server: self, url } as const;
    const commands = [
      (machine.state.clientUrls.get(self) ?? '') !== url && own,
      this.#poll.due(own, machine.state.level ?? 1, leader === self ? members.map(({ id }) => id) : undefined),
      ...(leader === self ? [...this.#expiries(), this.#ageing(), this.#compaction()] : []),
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

  #compaction(): Command | undefined {
    const { quotaBytes, keepRevisions } = this.#options;
    const { store } = this.#server.machine.state;
    if (keepRevisions === Infinity) return undefined;
    // History may take half of the room that the current keys leave.
    const isTooLarge = store.bytes - store.liveBytes > Math.max(0, quotaBytes - store.liveBytes) / 2;
    const kept = store.revision - Math.max(store.compacted, 0);
    if (!isTooLarge && kept <= keepRevisions * 1.1) return undefined;
    const revision = BigInt(store.revision - Math.min(keepRevisions, isTooLarge ? Math.floor(kept / 2) : kept));
    return { type: 'compact', request: { revision, physical: false }, quotaBytes };
  }
}
