import { isText, SynodError, type Input, type MachineDefinition, type Output, type Time } from '@synod/kernel';
import { isMajority, multiPaxos } from '@synod/paxos/multi';
import type { Change, Config, Head, MultiOptions, MultiOutput, MultiPaxos, MultiProtocol } from '@synod/paxos/multi';
import { Applier, type StateMachine } from './applier.js';
import { Calls, type CallListener } from './calls.js';
import { encodeCommand } from './commands.js';
import type { CallOptions, SubmitOptions } from './options.js';
import type { Ports, Settle } from './ports.js';
import { overridden } from './overridden.js';
import { tagOf } from './provenance.js';
import type { ReplicaEvents, ReplicaStatus } from './status.js';
import { Submissions } from './submissions.js';

const maxIdLength = 256;

export interface ReplicaNodeOptions<Command> extends Pick<Ports, 'clock' | 'report'> {
  readonly log: MultiOptions;
  readonly machine: StateMachine<Command>;
  readonly quorumTimeoutMs: number;
  /** Passes a command to the loop that runs {@link ReplicaNode.definition}. It may throw once that has stopped. */
  readonly invoke: (command: MultiProtocol['command'], done: (result: MultiProtocol['result']) => void) => void;
  /** The replica cannot go on, and its owner must end it. */
  readonly onFatal: (error: Error) => void;
  /** Called at recovery, and when the membership changes or this disk is admitted. */
  readonly onMembership?: (
    config: Config,
    disk: { readonly identity: string; readonly since: number | undefined },
  ) => void;
  /** Why peers refuse this server, beside what the machine knows. */
  readonly refusals?: () => string[];
  /** Turns a refusal of the application's state into the error that the recovery throws. */
  readonly startError?: (error: SynodError) => Error;
  /** Called when a `submit` ends. */
  readonly onSubmitted?: CallListener;
}

/**
 * A replica without its server: the log's machine, the application's state, and the calls between them. Its owner runs
 * `definition` in a loop, passes on what that releases, and calls `replay`, `goLive`, and at last `close`, `retire` and `end`.
 */
export class ReplicaNode<Command, Result> {
  readonly definition: MachineDefinition<MultiProtocol>;
  /** Receives the events of each change of status. */
  onChange: ((events: readonly (keyof ReplicaEvents)[], status: ReplicaStatus) => void) | undefined;
  /** For metrics: elections that this server started, changes of leader that it saw, and snapshots that it stored. */
  readonly counts = { rounds: 0, leaderChanges: 0, snapshots: 0 };
  #promised!: Head['ballot'];
  #lastLeader: string | undefined;
  readonly #options: ReplicaNodeOptions<Command>;
  readonly #calls: Calls;
  #log!: MultiPaxos;
  #ports!: Ports;
  #applier!: Applier<Command>;
  #submissions!: Submissions;
  #head!: Head;
  /** What the last check for changes saw. */
  #seen!: { route: MultiPaxos['route']; config: Config; since: number | undefined; status: ReplicaStatus };
  /** When this server last lost its leader. */
  #leaderLostAt: Time = -Infinity;
  #isStopping = false;
  #hasEnded = false;

  constructor(options: ReplicaNodeOptions<Command>) {
    this.#options = options;
    this.#calls = new Calls(options.clock, options.quorumTimeoutMs, () => this.#whyNotReady());
    const applied = (): number => (this.mismatch ? 0 : this.#applier.height);
    const storeNote = (): string => this.#applier.storeNote;
    this.definition = multiPaxos({ ...options.log, applied, storeNote }, (log) => this.#recovered(log));
  }

  /** Whether the cluster has admitted this disk. */
  get isAdmitted(): boolean {
    return this.#log.context.identity.since !== undefined;
  }

  /** Why the state that the application brought must not be used. */
  get mismatch(): SynodError | undefined {
    return this.#applier.mismatch;
  }

  get quorumTimeoutMs(): number {
    return this.#options.quorumTimeoutMs;
  }

  get clock(): Ports['clock'] {
    return this.#options.clock;
  }

  get report(): Ports['report'] {
    return this.#options.report;
  }

  /** The number of open calls. */
  get inFlight(): number {
    return this.#calls.size;
  }

  /** The loop has released the output of a step. */
  readonly released = (output: Output<MultiProtocol>, { kind }: Input<MultiProtocol>): void => {
    const { head } = output as MultiOutput;
    if (head !== this.#head) this.#applier.advance((this.#head = head));
    const { route, context } = this.#log;
    if (context.log.promised !== this.#promised) this.#countRound(context.log.promised);
    const seen = this.#seen;
    if (this.#config !== seen.config || context.identity.since !== seen.since) this.#announceMembership();
    else if (route !== seen.route || kind === 'wake' || kind === 'link') this.#announceStatus();
  };

  /** Brings the state up to what is on disk. A failure goes to `onFatal`. */
  replay(done: () => void): void {
    this.#applier.replay(() => this.#ports.invoke({ type: 'flush' }, () => done()));
  }

  goLive(): void {
    this.#applier.goLive();
  }

  /** Throws `SynodError` if the call is refused at once. */
  submit(command: Command, options: SubmitOptions, settle: Settle<Result>): void {
    const { id } = options;
    if (id !== undefined && !(typeof id === 'string' && id !== '' && id.length <= maxIdLength && isText(id))) {
      throw new SynodError('invalid_argument', `id: must be a string of 1 to ${maxIdLength} characters`);
    }
    const data = encodeCommand(command, this.#options.machine.codec);
    this.#submissions.submit({ data, id, call: this.#calls.open(settle, options, this.#options.onSubmitted) });
  }

  sync(options: CallOptions, settle: Settle<void>): void {
    const call = this.#calls.open(settle, options);
    this.#submissions.sync(call, () => this.#calls.settle(call, { threw: false, value: undefined }));
  }

  /** Resolves to the height at which the server concerned was admitted. */
  change(change: Change, options: CallOptions, settle: Settle<number>): void {
    this.#submissions.change(this.#calls.open(settle, options), change);
  }

  status(): ReplicaStatus {
    const { context, route } = this.#log;
    const { self, linked, peers, snapshots, tuning } = context;
    const { height } = this.#head;
    const leader = this.#hasEnded ? undefined : route?.ballot.server;
    const isConnected = (id: string): boolean => id === self || linked.has(id);
    const members = this.#config.members.map(({ id, address, role }) => {
      const reached = id === self ? height : peers.get(id)?.height;
      const lag = leader === self && reached !== undefined ? Math.max(0, height - reached) : undefined;
      return { id, address, role, connected: isConnected(id), lag };
    });
    const isElecting = !this.#hasEnded && this.#options.clock.now() - this.#leaderLostAt < tuning.electionMs;
    const { current } = snapshots;
    return {
      id: self,
      leader,
      hasMajority: leader !== undefined || (isElecting && isMajority(this.#config.members, isConnected)),
      members,
      height,
      index: this.#applier.index,
      lag: Math.max(height, ...[...peers.values()].map((peer) => peer.height)) - this.#applier.height,
      firstHeight: snapshots.first,
      snapshot: current && { height: current.head.height, index: current.head.index, bytes: current.bytes },
    };
  }

  /** Refuses new calls with this error. */
  close(refusal: SynodError): void {
    this.#isStopping = true;
    this.#calls.close(refusal);
  }

  /** Hands the leadership over, if this server has it. `done` may never be called if no other server takes it. */
  retire(done: () => void): void {
    this.#ports.invoke({ type: 'retire' }, () => done());
  }

  /** Ends all open calls and timers. `cause`: what ended the server, unless it was stopped. */
  end(cause?: Error): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    const { self } = this.#options.log;
    const why = cause ? ` (${cause.message})` : '';
    this.close(new SynodError('unavailable', `${self} has ended${why}; nothing was done`, { cause }));
    this.#applier.end();
    this.#calls.end(`${self} stopped before it answered${why}`, cause);
    this.#announceStatus();
  }

  /** The newest membership that this server knows of. */
  get #config(): Config {
    const { reported } = this.#log.context.identity;
    return reported && reported.height > this.#head.config.height ? reported : this.#head.config;
  }

  #recovered(log: MultiPaxos): void {
    const { clock, report, machine, onFatal } = this.#options;
    const { context } = log;
    this.#log = log;
    this.#head = context.log.head;
    this.#promised = context.log.promised;
    this.#ports = { clock, context, report, invoke: (command, done) => this.#invoke(command, done) };
    this.#applier = new Applier(this.#ports, machine, {
      submissionsOf: (batch, height) => this.#submissions.take(batch, height),
      settle: (call, outcome) => this.#calls.settle(call, outcome),
      fail: onFatal,
      refuse: (error) => this.#calls.refuse(error),
    });
    if (this.mismatch) throw this.#options.startError?.(this.mismatch) ?? this.mismatch;
    const hasLeader = (): boolean => log.route !== undefined;
    this.#submissions = new Submissions(this.#ports, this.#calls, this.#applier, hasLeader, tagOf(machine.version));
    for (const message of overridden(context)) report('warn', 'option-overridden', message);
    const { disk: identity, since } = context.identity;
    this.#seen = { route: undefined, config: this.#config, since, status: this.status() };
    this.#options.onMembership?.(this.#config, { identity, since });
  }

  #invoke(command: MultiProtocol['command'], done: (result: MultiProtocol['result']) => void = () => {}): void {
    if (this.#hasEnded) return;
    try {
      this.#options.invoke(command, done);
    } catch (error) {
      // The loop has stopped, and `end` follows.
      if (!(error instanceof SynodError && error.code === 'unavailable')) throw error;
    }
  }

  #countRound(promised: Head['ballot']): void {
    if (promised.server === this.#options.log.self && promised.round > this.#promised.round) this.counts.rounds++;
    this.#promised = promised;
  }

  #announceMembership(): void {
    const { disk: identity, since } = this.#log.context.identity;
    this.#seen = { ...this.#seen, config: this.#config, since };
    this.#options.onMembership?.(this.#config, { identity, since });
    this.#announceStatus();
  }

  #announceStatus(): void {
    const { route } = this.#log;
    if (route !== this.#seen.route) this.#submissions.wake();
    if (!route && this.#seen.route) this.#leaderLostAt = this.#options.clock.now();
    const [before, status] = [this.#seen.status, this.status()];
    this.#seen = { ...this.#seen, route, status };
    const [members, height] = [describeMembers(status), String(status.height)];
    const { report } = this.#options;
    const events: (keyof ReplicaEvents)[] = [];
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
    if (status.hasMajority !== before.hasMajority) {
      events.push('majority');
      if (!status.hasMajority && !this.#isStopping)
        report('warn', 'majority-lost', 'no leader with a majority is in reach');
    }
    if (status.lag !== before.lag) events.push('lag');
    if (status.snapshot && status.snapshot.height !== before.snapshot?.height) {
      events.push('snapshot');
      this.counts.snapshots++;
      const fields = { height: String(status.snapshot.height), bytes: String(status.snapshot.bytes) };
      report('info', 'snapshot-stored', `stored the snapshot of block ${fields.height}, ${fields.bytes} bytes`, fields);
    }
    const linksChanged = status.members.some(({ connected }, i) => connected !== before.members[i]?.connected);
    if (events.length > 0 || linksChanged) this.onChange?.([...events, 'status'], status);
  }

  #whyNotReady(): string | undefined {
    if (this.isAdmitted) return undefined;
    const { self, join } = this.#options.log;
    const replacement = !join && !this.#log.context.identity.isNew;
    const refusals = [...this.#log.context.identity.refusals.values(), ...(this.#options.refusals?.() ?? [])];
    const advice = replacement
      ? 'accept it with `synod cluster replace`'
      : 'start the others too: the servers of a new cluster must reach each other on first start';
    const problem = join
      ? `${self} has not joined the cluster yet: it must reach the leader, and its id and address must be free`
      : `${self} has not registered with a majority of its peers yet: ${advice}`;
    return [problem, ...refusals].join('; ');
  }
}

function describeMembers({ members }: ReplicaStatus): string {
  return members.map(({ id, address, role }) => `${id} (${role}, ${address})`).join(', ');
}
