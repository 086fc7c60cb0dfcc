// Computes a replica's status from the Multi-Paxos state machine and the applier. After a timer step, and after changes
// such as those of a link, the leader or the members, it compares the status with the last one, and turns the
// differences into events, log lines and counts. An *instance* is a server with the option `discover`.
import type { Input, Time } from '@synod/kernel';
import { isMajority, type Config, type Head, type MultiPaxos, type MultiProtocol } from '@synod/paxos/multi';
import type { LibraryState } from '../apply/library-state.js';
import type { Ports } from '../ports/ports.js';
import type { ReplicaEventName, ReplicaStatus } from '../status.js';
import { soleVoterWarning, whyNotReady } from './problems.js';
import { maxReadyLag, ServiceLog } from './service-log.js';

/** The reason why an instance is not ready (`status.problem`) is logged when it has stayed the same for this long. */
const problemMs = 3_000;

/** The last block and the last command that the application's state includes. */
type Applied = Pick<ReplicaStatus, 'height' | 'index'>;

export interface StatusOwner extends Pick<Ports, 'clock' | 'report'> {
  readonly isStopping: () => boolean;
  readonly hasEnded: () => boolean;
  /** Whether the application's saved state (the option `after`) belongs to another log. */
  readonly isStateRefused: () => boolean;
  /** Called when the leader or the route to it changes, and when an instance becomes ready. */
  readonly onRoute: () => void;
  /** Receives the events of each change of status. */
  readonly onChange: (events: readonly ReplicaEventName[], status: ReplicaStatus) => void;
  /** Called at recovery, and when the membership changes or this disk is admitted. */
  readonly onMembership?: (
    config: Config,
    disk: { readonly identity: string; readonly since: number | undefined },
  ) => void;
}

export class StatusTracker {
  /** The head of the committed log, as of the last step of the protocol whose writes are done. */
  head: Head;
  /** For metrics: elections that this server started, changes of leader that it saw, and snapshots that it stored. */
  readonly counts = { rounds: 0, leaderChanges: 0, snapshots: 0 };
  /** The problem that the last round of discovery has met, if any. */
  discoveryProblem: string | undefined;
  /** When the present `status.problem` is to be logged. Infinity once it has been logged. */
  #problemDueAt: Time;
  #promised: Head['ballot'];
  #hasWarnedOfOneDisk = false;
  #lastLeader: string | undefined;
  readonly #log: MultiPaxos;
  readonly #applier: Applied;
  readonly #library: LibraryState;
  readonly #owner: StatusOwner;
  readonly #serviceLog: ServiceLog;
  /** The membership, this disk's height of admission and the status as last announced, to detect changes against. */
  #seen: { config: Config; since: number | undefined; status: ReplicaStatus };
  #announcedRoute: MultiPaxos['route'];
  /** When this server last lost its leader. */
  #leaderLostAt: Time = -Infinity;

  constructor(log: MultiPaxos, applier: Applied, library: LibraryState, owner: StatusOwner) {
    this.#log = log;
    this.#applier = applier;
    this.#library = library;
    this.#owner = owner;
    this.#serviceLog = new ServiceLog(log, owner);
    this.#problemDueAt = owner.clock.now() + problemMs;
    this.head = log.context.log.head;
    this.#promised = log.context.log.promised;
    this.#seen = { config: this.#config, since: log.context.identity.since, status: this.status() };
  }

  /** Looks for changes after a step with this kind of input. */
  released(kind: Input<MultiProtocol>['kind']): void {
    const { route, context } = this.#log;
    if (context.log.promised !== this.#promised) this.#countRound(context.log.promised);
    const seen = this.#seen;
    const hasNewMembership = this.#config !== seen.config || context.identity.since !== seen.since;
    if (hasNewMembership) this.announceMembership();
    if (hasNewMembership || route !== this.#announcedRoute || kind === 'wake' || kind === 'link') this.announceStatus();
  }

  status(): ReplicaStatus {
    const { context, route } = this.#log;
    const { self, linked, peers, snapshots, tuning } = context;
    const { height } = this.head;
    const leader = this.#owner.hasEnded() ? undefined : route?.ballot.server;
    const isConnected = (id: string): boolean => id === self || linked.has(id);
    const members = this.#config.members.map(({ id, address, role }) => {
      const reached = id === self ? height : peers.get(id)?.height;
      const lag = leader === self && reached !== undefined ? Math.max(0, height - reached) : undefined;
      return { id, address, role, connected: isConnected(id), lag };
    });
    // `hasMajority` stays true for a moment after the leader is lost. `route` is cleared during a step, but
    // `#leaderLostAt` is set only once that step is on disk, so the time in between counts as a recent loss too.
    const isLossUnannounced = this.#announcedRoute !== undefined && route === undefined;
    const isLossRecent = isLossUnannounced || this.#owner.clock.now() - this.#leaderLostAt < tuning.electionMs;
    const isElecting = !this.#owner.hasEnded() && isLossRecent;
    const { current } = snapshots;
    const { shown: version, ownShown: ownVersion } = this.#library.versions;
    const { finding: divergence, whyDiverged } = this.#library.comparer;
    const hasMajority = leader !== undefined || (isElecting && isMajority(this.#config.members, isConnected));
    const ready = hasMajority && this.#log.isReady && whyDiverged === undefined;
    const lag = Math.max(height, ...[...peers.values()].map((peer) => peer.height)) - this.#applier.height;
    return {
      id: self,
      leader,
      hasMajority,
      ready: context.options.instance ? ready : ready && this.#passesProbe(lag),
      ...(context.options.instance && {
        problem: ready ? undefined : (whyDiverged ?? whyNotReady(this.#log, hasMajority, this.discoveryProblem)),
      }),
      members,
      height,
      index: this.#applier.index,
      lag,
      firstHeight: snapshots.first,
      snapshot: current && { height: current.head.height, index: current.head.index, bytes: current.bytes },
      ...(version !== undefined && { version }),
      ...(ownVersion !== undefined && { ownVersion }),
      ...(divergence && { divergence }),
    };
  }

  announceMembership(): void {
    const { disk: identity, since } = this.#log.context.identity;
    this.#seen = { ...this.#seen, config: this.#config, since };
    this.#owner.onMembership?.(this.#config, { identity, since });
  }

  /** Logs and announces how the status differs from the last one. */
  announceStatus(): void {
    const { route } = this.#log;
    if (route !== this.#announcedRoute) this.#owner.onRoute();
    if (!route && this.#announcedRoute) this.#leaderLostAt = this.#owner.clock.now();
    this.#announcedRoute = route;
    const before = this.#seen.status;
    const status = this.status();
    this.#seen = { ...this.#seen, status };
    const members = describeMembers(status);
    const height = String(status.height);
    const { report } = this.#owner;
    const events: ReplicaEventName[] = [];
    this.#serviceLog.follow(before, status);
    if (status.leader !== before.leader) {
      events.push('leader');
      if (status.leader && this.#lastLeader && status.leader !== this.#lastLeader) this.counts.leaderChanges++;
      this.#lastLeader = status.leader ?? this.#lastLeader;
      if (status.leader) report('info', 'leader-changed', `${status.leader} leads`, { leader: status.leader, height });
    }
    if (members !== describeMembers(before)) {
      events.push('members');
      report('info', 'members-changed', `the members are ${members}`, { height });
    }
    if (status.hasMajority !== before.hasMajority) events.push('majority');
    if (status.lag !== before.lag) events.push('lag');
    if (status.version !== before.version) events.push('version');
    if (status.divergence !== before.divergence) events.push('divergence');
    if (status.snapshot && status.snapshot.height !== before.snapshot?.height) {
      events.push('snapshot');
      this.counts.snapshots++;
      const fields = { height: String(status.snapshot.height), bytes: String(status.snapshot.bytes) };
      report('info', 'snapshot-stored', `stored the snapshot of block ${fields.height}, ${fields.bytes} bytes`, fields);
    }
    const linksChanged = status.members.some(({ connected }, i) => connected !== before.members[i]?.connected);
    if (this.#log.context.options.instance) this.#followReadiness(before, status);
    this.#followSoleVoter(status);
    if (events.length > 0 || linksChanged || status.ready !== before.ready)
      this.#owner.onChange([...events, 'status'], status);
  }

  /** Checks the conditions of `/readyz` other than having a majority and not having diverged. */
  #passesProbe(lag: number): boolean {
    const refusesCalls = this.#owner.isStopping() || this.#owner.isStateRefused();
    return this.#log.context.identity.isAdmitted && !refusesCalls && lag <= maxReadyLag;
  }

  /** Warns once each time that the instance is left as the only voter. */
  #followSoleVoter({ ready }: ReplicaStatus): void {
    const warning = soleVoterWarning(this.#log.context);
    if (warning === undefined) {
      this.#hasWarnedOfOneDisk = false;
    } else if (ready && !this.#hasWarnedOfOneDisk) {
      this.#hasWarnedOfOneDisk = true;
      this.#owner.report('warn', 'sole-voter', warning);
    }
  }

  #followReadiness(before: ReplicaStatus, { id, ready, problem }: ReplicaStatus): void {
    const { clock, report, onRoute } = this.#owner;
    if (ready && !before.ready) {
      report('info', 'instance-ready', `${id} is ready`);
      onRoute();
    }
    if (problem !== before.problem) this.#problemDueAt = clock.now() + problemMs;
    if (problem === undefined || clock.now() < this.#problemDueAt) return;
    this.#problemDueAt = Infinity;
    report('warn', 'instance-not-ready', problem);
  }

  /** The newest membership that this server knows of. */
  get #config(): Config {
    const { reported } = this.#log.context.identity;
    return reported && reported.height > this.head.config.height ? reported : this.head.config;
  }

  #countRound(promised: Head['ballot']): void {
    if (promised.server === this.#log.context.self && promised.round > this.#promised.round) this.counts.rounds++;
    this.#promised = promised;
  }
}

function describeMembers({ members }: ReplicaStatus): string {
  return members.map(({ id, address, role }) => `${id} (${role}, ${address})`).join(', ');
}
