import { isText, SynodError, type Input, type MachineDefinition, type NodeId, type Output } from '@synod/kernel';
import { nothingDone } from '@synod/kernel/internal/error-fields';
import { multiPaxos } from '@synod/paxos/multi';
import type { Change, MultiOptions, MultiOutput, MultiPaxos, MultiProtocol } from '@synod/paxos/multi';
import type { Findings, LogState } from '@synod/server/internal/discovery/model';
import { Applier } from '../apply/applier.js';
import { LibraryState } from '../apply/library-state.js';
import { Provenance } from '../apply/provenance.js';
import { StoreNote } from '../apply/store-note.js';
import { Calls, type Call, type CallListener, type CallRequest } from '../calls/calls.js';
import { HeldCommands } from '../calls/held-commands.js';
import { Submissions, type Sender } from '../calls/submissions.js';
import { encodeCommand } from '../encoding/commands.js';
import { tagOf, type VersionTag } from '../encoding/version-tag.js';
import type { CallOptions, SubmitOptions } from '../options.js';
import type { Ports, Settle } from '../ports/ports.js';
import type { StateMachine } from '../ports/state-machine.js';
import type { ReplicaStatus } from '../status.js';
import type { PeerVersions } from '../versions/versions.js';
import { overridden } from './overridden.js';
import { isSoleVoter, neededVoteWarning } from './problems.js';
import { isRemoval } from './rejoin.js';
import { StatusTracker, type StatusOwner } from './status-tracker.js';

const maxIdLength = 256;
/** How long an instance tries to hand over its vote. */
const resignMs = 20_000;
/** A longer wait causes a warning. */
const quietResignMs = 5_000;

export interface ReplicaNodeOptions<Command> extends Pick<StatusOwner, 'clock' | 'report' | 'onMembership'> {
  readonly log: MultiOptions;
  readonly machine: StateMachine<Command>;
  readonly quorumTimeoutMs: number;
  /** Passes a command to the loop that runs {@link ReplicaNode.definition}. It may throw once that has stopped. */
  readonly invoke: (command: MultiProtocol['command'], done: (result: MultiProtocol['result']) => void) => void;
  /** The replica cannot go on, and its owner must end it. */
  readonly onFatal: (error: Error) => void;
  /** Why peers refuse this server, beside what the machine knows. */
  readonly refusals?: () => string[];
  /** Turns a refusal of the application's state into the error that the recovery throws. */
  readonly startError?: (error: SynodError) => Error;
  /** Called when a `submit` ends. */
  readonly onSubmitted?: CallListener;
  /** Default: every peer has every version. */
  readonly peerVersions?: PeerVersions;
  /** Receives {@link ReplicaNode.runnableVersions} at the recovery, and whenever they may have changed. */
  readonly onVersions?: (versions: readonly VersionTag[]) => void;
}

/**
 * A replica without its server: the log's machine, the application's state, and the calls between them. Its owner runs
 * `definition` in a loop, passes on what that releases, and calls `replay`, `goLive`, and at last `close`, `retire` and `end`.
 * If it `isRejoining` then, the owner passes it to `takeOver` of the next node, or calls `cancelRejoin`.
 */
export class ReplicaNode<Command, Result> {
  readonly definition: MachineDefinition<MultiProtocol>;
  onChange: StatusOwner['onChange'] | undefined;
  /** It has asked for its own removal, and must not join again. */
  isLeaving = false;
  readonly #options: ReplicaNodeOptions<Command>;
  readonly #calls: Calls;
  #log!: MultiPaxos;
  #ports!: Ports;
  #note!: StoreNote;
  #provenance!: Provenance<Command>;
  #library!: LibraryState;
  #applier!: Applier<Command>;
  #submissions!: Submissions;
  #held!: HeldCommands<Command>;
  #tracker!: StatusTracker;
  #isStopping = false;
  #hasEnded = false;
  /** What ended the server, unless it was stopped. */
  #cause: Error | undefined;
  #term = 0;
  /** See `Findings.mayServe`. */
  #mayServe: boolean;

  constructor(options: ReplicaNodeOptions<Command>) {
    this.#options = options;
    this.#calls = new Calls(
      options.clock,
      options.quorumTimeoutMs,
      (call) => this.#whyWaiting(call),
      () => this.#whyNoAnswer(),
      options.onSubmitted,
    );
    const applied = (): number => (this.mismatch ? 0 : this.#applier.height);
    const storeNote = (): string => this.#note.text;
    this.#mayServe = options.log.instance === undefined;
    const mayServe = (): boolean => this.#mayServe;
    const hasDiverged = (): boolean => this.whyDiverged !== undefined;
    const logOptions = { ...options.log, applied, storeNote, mayServe, hasDiverged };
    this.definition = multiPaxos(logOptions, (log) => this.#recovered(log));
  }

  /** Whether the cluster has admitted this disk. */
  get isAdmitted(): boolean {
    return this.#log.context.identity.since !== undefined;
  }

  get hasCaughtUp(): boolean {
    if (this.isRejoining) return false;
    return this.#applier.height >= (this.#log.context.identity.since ?? Infinity);
  }

  get term(): number {
    this.#term = Math.max(this.#term, this.#tracker.head.ballot.round, this.#log.route?.ballot.round ?? 0);
    return this.#term;
  }

  get isStopping(): boolean {
    return this.#isStopping;
  }

  /** Whether its server has ended by a removal, and it keeps calls for the next one. */
  get isRejoining(): boolean {
    return this.#hasEnded && !this.#isStopping;
  }

  /** Whether another server can go on from the application's state. */
  get isStateWhole(): boolean {
    return this.included !== undefined && !this.mismatch && this.#library.comparer.finding?.verdict !== 'diverged';
  }

  /** Why it refuses calls, snapshots and backups, if a majority has contradicted its state. */
  get whyDiverged(): string | undefined {
    return this.#library.comparer.whyDiverged;
  }

  /** The versions with whose servers this one may link. The first is the one that it runs now. */
  get runnableVersions(): readonly VersionTag[] {
    return this.#library.versions.runnable;
  }

  /** False until an instance has caught up and taken any vacant vote. Calls wait for that. */
  get isReady(): boolean {
    return this.#log.isReady;
  }

  /** The last block that the state includes. Undefined in the middle of a restore. */
  get included(): number | undefined {
    return this.#applier.included;
  }

  /** Why the state that the application brought must not be used. */
  get mismatch(): SynodError | undefined {
    return this.#provenance.mismatch;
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

  get counts(): StatusTracker['counts'] {
    return this.#tracker.counts;
  }

  /** The number of open calls. */
  get inFlight(): number {
    return this.#calls.size;
  }

  /** The loop has released the output of a step. */
  readonly released = (output: Output<MultiProtocol>, { kind }: Input<MultiProtocol>): void => {
    const { head } = output as MultiOutput;
    if (head !== this.#tracker.head) {
      this.#tracker.head = head;
      this.#applier.advance(head);
    }
    this.#tracker.released(kind);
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
    const sufficientVersion = this.#checkSufficient(options.sufficientVersion);
    const data = encodeCommand(command, this.#options.machine.codec);
    this.#call({ type: 'submit', data, id, sufficientVersion }, settle, options);
  }

  sync(options: CallOptions, settle: Settle<void>): void {
    this.#call({ type: 'sync' }, settle, options);
  }

  takeSnapshot({ signal, timeoutMs = Infinity }: CallOptions, settle: Settle<void>): void {
    this.#call({ type: 'snapshot' }, settle, { signal, timeoutMs });
  }

  /** Resolves to the height at which the server concerned was admitted. */
  change(change: Change, options: CallOptions, settle: Settle<number>): void {
    this.#call({ type: 'change', change }, settle, options);
  }

  status(): ReplicaStatus {
    const status = this.#tracker.status();
    return this.isRejoining ? { ...status, problem: `${status.id} was removed, and is joining afresh` } : status;
  }

  /** Refuses new calls with this error. */
  close(refusal: SynodError): void {
    this.#isStopping = true;
    this.#calls.close(refusal);
  }

  /** @internal Whether an instance is not ready, or misses a member. */
  get needsDiscovery(): boolean {
    const { ready, members } = this.status();
    const { voters } = this.#options.log.instance!;
    return !ready || members.length < voters || members.some(({ connected }) => !connected);
  }

  /** @internal What the discovery of instances must know about the log. */
  get logState(): LogState {
    const { context, pledge, route } = this.#log;
    const { plan, knowsCluster } = pledge;
    return {
      height: context.log.head.height,
      isSoleVoter: isSoleVoter(context),
      mostVoters: context.log.mostVoters.count,
      hasMajority: route !== undefined,
      knowsCluster,
      pledgedDisks: plan?.group.slice(0, plan.founders).map(({ disk }) => disk) ?? [],
    };
  }

  /** Takes the servers at all addresses that `discover` has returned, or what is wrong. */
  discovered(result: readonly NodeId[] | string, findings?: Findings): void {
    const hasFailed = typeof result === 'string';
    const { mayServe = true, ...news } = findings ?? {};
    this.#mayServe = mayServe;
    this.#tracker.discoveryProblem = hasFailed ? result : undefined;
    this.#ports.invoke({ type: 'discovered', ids: hasFailed ? undefined : result, ...news });
  }

  /** Hands an instance's vote to a learner, if that is possible within some seconds. It takes no other until `stay`. */
  resign(done: () => void): void {
    // The loop of a server that has learned of its removal no longer answers.
    if (!this.#options.log.instance || this.#hasEnded || this.#log.context.identity.end) return done();
    let isWaiting = true;
    const end = (): void => {
      // The machine may still answer after the time limit.
      if (!isWaiting) return;
      isWaiting = false;
      cancelWarning();
      cancelLimit();
      done();
    };
    const now = this.clock.now();
    const cancelWarning = this.clock.at(now + quietResignMs, () => this.#warnOfWait());
    const cancelLimit = this.clock.at(now + resignMs, end);
    this.#ports.invoke({ type: 'resign', isRevoked: false }, end);
  }

  stay(): void {
    this.isLeaving = false;
    this.#ports.invoke({ type: 'resign', isRevoked: true });
  }

  /** Hands the leadership over, if this server has it. `done` may never be called if no other server takes it. */
  retire(done: () => void): void {
    const isMember = !this.#hasEnded && !this.#log.context.identity.end;
    const warning = isMember ? neededVoteWarning(this.#log.context) : undefined;
    if (warning) this.report('warn', 'stopped-with-vote', warning);
    this.#ports.invoke({ type: 'retire' }, () => done());
  }

  handOver(to: string): void {
    this.#ports.invoke({ type: 'handOver', to }, () => {});
  }

  /**
   * Ends all open calls and timers. An instance that was removed keeps the calls that it has not sent, and takes new
   * ones. `cause`: what ended the server, unless it was stopped.
   */
  end(cause?: Error): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#cause = cause;
    this.#applier.end();
    // The log cannot tell that a new disk repeats a write of the old one, so a call that was sent must end here.
    if (this.#rejoinsAfter(cause))
      this.#calls.endSent(`${this.#options.log.self} was removed before it answered`, cause);
    else this.#endCalls(cause);
    this.#tracker.announceStatus();
  }

  /** Continues the calls that a removed node has kept. To keep their order, call it before this node takes any other. */
  takeOver(previous: ReplicaNode<Command, Result>): void {
    // This server may have failed while it started.
    if (this.#isStopping) return previous.cancelRejoin(this.#cause);
    for (const call of this.#calls.takeOver(previous.#calls)) this.#held.add(call);
  }

  /** Fails the calls that it has kept, if any, because no server follows. `cause`: why not, unless it was stopped. */
  cancelRejoin(cause?: Error): void {
    if (this.isRejoining) this.#endCalls(cause);
  }

  #call<T>(request: CallRequest, settle: Settle<T>, options: CallOptions): void {
    const { whyDiverged } = this;
    if (whyDiverged !== undefined && !this.#isStopping) throw nothingDone('diverged', whyDiverged);
    this.#held.add(this.#calls.open(request, settle, options));
  }

  #checkSufficient(version: SubmitOptions['sufficientVersion']): VersionTag | undefined {
    if (version === undefined) return undefined;
    const isVersion = version === null || ['string', 'number'].includes(typeof version);
    if (!isVersion) throw new SynodError('invalid_argument', 'sufficientVersion: must be a string, a number or null');
    return tagOf(version ?? undefined);
  }

  /** The version in force or a finding of the comparison has changed. */
  #libraryChanged(): void {
    const { whyDiverged } = this;
    if (whyDiverged !== undefined) this.#calls.failAll('diverged', whyDiverged);
    this.#held.release();
    this.#options.onVersions?.(this.runnableVersions);
    // The applier is in the middle of a block.
    this.clock.soon(() => {
      if (!this.#hasEnded) this.#tracker.announceStatus();
    });
  }

  #warnOfWait(): void {
    if (this.#hasEnded) return;
    const message = `${this.#options.log.self} waits up to ${resignMs / 1000} s for another instance to take its vote`;
    this.report('warn', 'stop-waiting', message);
  }

  #rejoinsAfter(error: Error | undefined): boolean {
    if (!this.#options.log.instance || !isRemoval(error)) return false;
    return !this.isLeaving && !this.#isStopping && this.isStateWhole;
  }

  #endCalls(cause: Error | undefined): void {
    const { self } = this.#options.log;
    const why = cause ? ` (${cause.message})` : '';
    this.close(nothingDone('unavailable', `${self} has ended${why}`, { cause }));
    this.#calls.end(`${self} stopped before it answered${why}`, cause);
  }

  #canSend(): boolean {
    // Between its removal and its end, a server would only make the outcome of a call unknown.
    if (this.#hasEnded || this.#rejoinsAfter(this.#log.context.identity.end)) return false;
    return this.#log.route !== undefined && this.#log.isReady;
  }

  #recovered(log: MultiPaxos): void {
    const { clock, report, machine, onFatal } = this.#options;
    const { context } = log;
    this.#log = log;
    const isLeader = (): boolean => log.route?.ballot.server === context.self;
    this.#ports = { clock, context, report, isLeader, invoke: (command, done) => this.#invoke(command, done) };
    this.#note = new StoreNote(this.#ports);
    this.#provenance = new Provenance(this.#ports, machine, this.#note);
    this.#library = new LibraryState(this.#ports, machine, this.#note, {
      isAtHead: () => this.#applier.isAtHead,
      announce: (notice, version, done) => this.#submissions.announce(notice, version, done),
      peerVersions: this.#options.peerVersions,
      onChange: () => this.#libraryChanged(),
    });
    this.#applier = new Applier(this.#ports, machine, {
      provenance: this.#provenance,
      library: this.#library,
      submissionsOf: (batch, height) => this.#submissions.take(batch, height),
      settle: (call, outcome) => this.#calls.settle(call, outcome),
      fail: onFatal,
      refuse: (error) => this.#calls.refuse(error),
    });
    if (this.mismatch) throw this.#options.startError?.(this.mismatch) ?? this.mismatch;
    const sender: Sender = {
      isInstance: this.#options.log.instance !== undefined,
      canSend: () => this.#canSend(),
      rejoinsAfter: (error) => this.#rejoinsAfter(error),
    };
    this.#submissions = new Submissions(this.#ports, this.#calls, this.#applier, sender, tagOf(machine.version));
    this.#held = new HeldCommands(machine, this.#library.versions, this.#calls, this.#submissions);
    this.#options.onVersions?.(this.runnableVersions);
    for (const message of overridden(context)) report('warn', 'option-overridden', message);
    this.#tracker = new StatusTracker(log, this.#applier, this.#library, {
      clock,
      report,
      isStopping: () => this.#isStopping || this.#hasEnded,
      hasEnded: () => this.#hasEnded,
      onRoute: () => this.#submissions.wake(),
      onChange: (events, status) => this.onChange?.(events, status),
      onMembership: this.#options.onMembership,
    });
    this.#tracker.announceMembership();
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

  /** Why a call has not ended in time, unless that is for want of a majority. */
  #whyWaiting(call: Call): string | undefined {
    if (call.request.type === 'snapshot') return 'the snapshot is not stored yet';
    const isHeld = this.#held.has(call) && this.#log.route !== undefined;
    return this.#whyNotReady() ?? (isHeld ? this.#library.versions.problem : undefined);
  }

  /** A server is one block behind its leader most of the time, so only a greater lag is the cause. */
  #whyNoAnswer(): string {
    const { id, leader, lag } = this.status();
    const isCatchingUp = leader !== undefined && lag > 1;
    return isCatchingUp
      ? `${id} is ${lag} blocks behind, and did not catch up in time`
      : 'no majority answered in time';
  }

  #whyNotReady(): string | undefined {
    if (this.isRejoining) return this.status().problem;
    if (!this.isReady) return [this.status().problem, ...(this.#options.refusals?.() ?? [])].join('; ');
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
