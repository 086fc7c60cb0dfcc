// One run of a replica on one disk, without the storage and the network. The node connects the Multi-Paxos state
// machine (the *log's machine*), the application's state, and the program's calls. An *instance* is a server with the
// option `discover`.
//
// A command takes this way:
//
// 1. `Calls` opens a call for it, with a deadline.
// 2. `HeldCommands` holds it back while its `version` is not active, unless an older one is sufficient.
// 3. `Submissions` packs it into a batch, and passes that to the log's machine, which gets it committed.
// 4. The loop releases the step that has committed its block, and `released` gives the new head to the `Applier`.
// 5. The applier applies the block, and settles the call with what `apply` returned or threw.
//
// `phase.ts` has the life cycle, and `ReplicaDriver` drives it. Nothing here awaits, so the simulator runs the same code.
import { invariant, isText, SynodError } from '@synod/kernel';
import { checkTransition } from '@synod/kernel/internal/transitions';
import type { Input, MachineDefinition, NodeId, Output } from '@synod/kernel';
import { nothingDone } from '@synod/kernel/internal/error-fields';
import { multiPaxos } from '@synod/paxos/multi';
import type { Change, MultiOptions, MultiOutput, MultiPaxos, MultiProtocol } from '@synod/paxos/multi';
import type { DiscoveryResult, LogState } from '@synod/server/internal/discovery/model';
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
import type { PeerVersions, VersionOverview } from '../versions/versions.js';
import { overridden } from './overridden.js';
import { hasLoopEnded, refusesCalls, successors, type Phase } from './phase.js';
import { isSoleVoter, neededVoteWarning, whyNoAnswer, whyNotAdmitted } from './problems.js';
import { StatusTracker, type StatusOwner } from './status-tracker.js';

const maxIdLength = 256;

/** The configuration and the callbacks that a server gives to its `ReplicaNode`. */
export interface ReplicaNodeOptions<Command> extends Pick<StatusOwner, 'clock' | 'report' | 'onMembership'> {
  readonly log: MultiOptions;
  readonly machine: StateMachine<Command>;
  readonly quorumTimeoutMs: number;
  /** Passes a command to the loop that runs the log's machine. It may throw once that has stopped. */
  readonly invoke: (command: MultiProtocol['command'], done: (result: MultiProtocol['result']) => void) => void;
  /**
   * Returns the reasons why links between this server and its peers were refused. The reasons are added to the error of
   * a call that times out while this server is not ready or not admitted.
   */
  readonly refusals?: () => string[];
  /** Converts {@link ReplicaNode.mismatch} into the error that the node's constructor throws. */
  readonly startError?: (error: SynodError) => Error;
  /** Called when a `submit` ends, unless it was refused at once. */
  readonly onSubmitted?: CallListener;
  /** Tells whether a linked peer can run a version of the application. Default: every peer can run every version. */
  readonly peerVersions?: PeerVersions;
  /** Receives {@link ReplicaNode.runnableVersions} at the recovery, and whenever they may have changed. */
  readonly onVersions?: (versions: readonly VersionTag[]) => void;
}

/** The callbacks that `ReplicaDriver` gives to each of its nodes. */
export interface NodeOwner<Command, Result> extends Pick<StatusOwner, 'onChange'> {
  /** Receives the new node, which is created once the log has been read from the disk. */
  readonly onRecovered: (node: ReplicaNode<Command, Result>) => void;
  /** The state cannot follow the log any further, so the server must end. */
  readonly onFatal: (error: Error) => void;
  /** Whether the replica would rejoin on an empty store if its server ended with this error. */
  readonly rejoinsAfter: (error: Error | undefined) => boolean;
}

/**
 * Defines the Multi-Paxos state machine for a loop to run. When it has recovered the log from the disk, it creates a
 * {@link ReplicaNode}, and from then on asks that node about the application's state.
 */
export function defineNode<Command, Result>(
  options: ReplicaNodeOptions<Command>,
  owner: NodeOwner<Command, Result>,
): MachineDefinition<MultiProtocol> {
  let node: ReplicaNode<Command, Result> | undefined;
  const logOptions: MultiOptions = {
    ...options.log,
    // A joining server gets its vote only once its state has caught up. Report 0 for a state that belongs to another
    // log, so that it does not count as caught up.
    applied: () => (node!.mismatch ? 0 : node!.appliedHeight),
    storeNote: () => node!.storeNote,
    hasDiverged: () => node!.whyDiverged !== undefined,
    mayStop: () => !node!.mustFinishRestore,
    // `node` is still undefined when its own constructor computes the first status, which calls this function.
    mayServe: () => node?.mayServe === true,
  };
  return multiPaxos(logOptions, (log) => {
    node = new ReplicaNode(log, options, owner);
    owner.onRecovered(node);
    node.announceRecovery();
  });
}

/** Connects the parts of a replica, takes its calls, and knows its phase. */
export class ReplicaNode<Command, Result> {
  readonly #options: ReplicaNodeOptions<Command>;
  readonly #owner: NodeOwner<Command, Result>;
  readonly #log: MultiPaxos;
  readonly #calls: Calls;
  readonly #note: StoreNote;
  readonly #provenance: Provenance<Command>;
  readonly #library: LibraryState;
  readonly #applier: Applier<Command>;
  readonly #submissions: Submissions;
  readonly #held: HeldCommands<Command>;
  readonly #tracker: StatusTracker;
  #phase: Phase = 'recovered';
  #term = 0;
  #mayServe: boolean;

  /**
   * Throws `config` if this disk already shows that the application's saved state, whose height is the option `after`,
   * belongs to another log (see `Provenance`).
   */
  constructor(log: MultiPaxos, options: ReplicaNodeOptions<Command>, owner: NodeOwner<Command, Result>) {
    const { clock, report, machine } = options;
    const { context } = log;
    const ports: Ports = {
      clock,
      context,
      report,
      isLeader: () => log.route?.ballot.server === context.self,
      invoke: (command, done) => this.#invoke(command, done),
    };
    this.#options = options;
    this.#owner = owner;
    this.#log = log;
    const { isInstance } = this;
    this.#mayServe = !isInstance;
    this.#calls = new Calls(clock, {
      quorumTimeoutMs: options.quorumTimeoutMs,
      whyWaiting: (call) => this.#whyWaiting(call),
      whyNoAnswer: () => whyNoAnswer(this.status()),
      onSubmitted: options.onSubmitted,
    });
    this.#note = new StoreNote(ports);
    this.#provenance = new Provenance(ports, machine, this.#note);
    if (this.mismatch) throw options.startError?.(this.mismatch) ?? this.mismatch;
    this.#library = new LibraryState(ports, machine, this.#note, {
      isAtHead: () => this.#applier.isAtHead,
      announce: (notice, version, done) => this.#submissions.announce(notice, version, done),
      peerVersions: options.peerVersions,
      onChange: () => this.#libraryChanged(),
    });
    this.#applier = new Applier(ports, machine, {
      provenance: this.#provenance,
      library: this.#library,
      submissionsOf: (batch, height) => this.#submissions.take(batch, height),
      settle: (call, outcome) => this.#calls.settle(call, outcome),
      fail: owner.onFatal,
      refuse: (error) => this.#calls.refuse(error),
    });
    const sender: Sender = { isInstance, canSend: () => this.#canSend(), rejoinsAfter: owner.rejoinsAfter };
    this.#submissions = new Submissions(ports, this.#calls, this.#applier, sender, tagOf(machine.version));
    this.#held = new HeldCommands(ports, machine, this.#library.versions, this.#calls, this.#submissions);
    this.#tracker = new StatusTracker(log, this.#applier, this.#library, {
      clock,
      report,
      isStopping: () => this.isStopping || this.hasEnded,
      hasEnded: () => this.hasEnded,
      isStateRefused: () => this.mismatch !== undefined,
      onRoute: () => this.#submissions.wake(),
      onChange: owner.onChange,
      onMembership: options.onMembership,
    });
  }

  // The state of the node, for reading.

  get id(): NodeId {
    return this.#options.log.self;
  }

  get isInstance(): boolean {
    return this.#options.log.instance !== undefined;
  }

  get phase(): Phase {
    return this.#phase;
  }

  /** Whether the node refuses new calls, because it is stopping or has ended. */
  get isStopping(): boolean {
    return refusesCalls(this.#phase);
  }

  /**
   * Whether the protocol's loop has stopped. In the phase `rejoining`, the node still accepts calls for its successor.
   */
  get hasEnded(): boolean {
    return hasLoopEnded(this.#phase);
  }

  /** Whether the cluster has admitted this disk. */
  get isAdmitted(): boolean {
    return this.#log.context.identity.isAdmitted;
  }

  /**
   * Whether this server has learned of its removal from the cluster. Its loop keeps running until the removal is on
   * disk, and a restore that is needed for a rejoin has finished.
   */
  get isRemoved(): boolean {
    return this.#log.context.identity.end?.code === 'removed';
  }

  /** Whether the state includes all that was committed before the cluster admitted this disk. */
  get hasCaughtUp(): boolean {
    if (this.#phase === 'rejoining') return false;
    return this.#applier.height >= (this.#log.context.identity.since ?? Infinity);
  }

  /**
   * False until an instance has caught up, and has become a voter if the cluster lacks one. Calls other than
   * `takeSnapshot` wait for that. Always true on a server without `discover`.
   */
  get isReady(): boolean {
    return this.#log.isReady;
  }

  /** False until an instance has checked that no other process serves from a copy of its disk (`DiscoveryResult.mayServe`). */
  get mayServe(): boolean {
    return this.#mayServe;
  }

  /** The ballot round of the newest leader that this node knows of. */
  get term(): number {
    this.#term = Math.max(this.#term, this.#tracker.head.ballot.round, this.#log.route?.ballot.round ?? 0);
    return this.#term;
  }

  /** The height of the last block that was applied, or skipped because the state already included it. */
  get appliedHeight(): number {
    return this.#applier.height;
  }

  /**
   * The height of the last block that the state includes, counting those that the option `after` declares. Undefined
   * when the state may be partial: during a restore, and after a restore or the applying of a block has broken off.
   */
  get included(): number | undefined {
    return this.#applier.included;
  }

  /**
   * Whether this instance was removed during a restore, and must keep running until that has finished. It needs a
   * complete state to rejoin with, and the restore reads its chunks from the present store.
   */
  get mustFinishRestore(): boolean {
    return this.#applier.isRestoring && this.#owner.rejoinsAfter(this.#log.context.identity.end);
  }

  /** Whether the comparison with its peers has shown that this server's state may be wrong. */
  get isStateInDoubt(): boolean {
    return this.#library.comparer.isInDoubt;
  }

  /** The error to report if the application's saved state (the option `after`) does not belong to this log. */
  get mismatch(): SynodError | undefined {
    return this.#provenance.mismatch;
  }

  /** Why this server refuses calls, snapshots and backups, if a majority has contradicted its state. */
  get whyDiverged(): string | undefined {
    return this.#library.comparer.whyDiverged;
  }

  /**
   * The reasons for which other initial members refuse to register this disk, followed by advice. Empty if none does.
   */
  get refusals(): string[] {
    const reasons = [...this.#log.context.identity.refusals.values()];
    if (reasons.length === 0) return [];
    return [...reasons, 'correct the wrong list, and restart that server on an empty directory'];
  }

  /**
   * The versions that this server offers its peers; a link needs one in common. The first is the one that it runs now.
   */
  get runnableVersions(): readonly VersionTag[] {
    return this.#library.versions.runnable;
  }

  get versionOverview(): VersionOverview | undefined {
    return this.#library.versions.overview;
  }

  /** The store's metadata as JSON, which the log's first step stores (see `MultiOptions.storeNote`). */
  get storeNote(): string {
    return this.#note.text;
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

  status(): ReplicaStatus {
    const status = this.#tracker.status();
    if (this.#phase !== 'rejoining') return status;
    return { ...status, problem: `${status.id} was removed, and is joining afresh` };
  }

  // Calls. Each throws `SynodError` if it is refused at once.

  submit(command: Command, options: SubmitOptions, settle: Settle<Result>): void {
    const id = checkId(options.id);
    const sufficientVersion = checkSufficientVersion(options.sufficientVersion);
    const data = encodeCommand(command, this.#options.machine.codec);
    this.#call({ type: 'submit', data, id, sufficientVersion }, settle, options);
  }

  sync(options: CallOptions, settle: Settle<void>): void {
    this.#call({ type: 'sync' }, settle, options);
  }

  takeSnapshot({ signal, timeoutMs = Infinity }: CallOptions, settle: Settle<void>): void {
    this.#call({ type: 'snapshot' }, settle, { signal, timeoutMs });
  }

  /** Requests a change of membership. An addition or a replacement resolves to the height of that admission. */
  change(change: Change, options: CallOptions, settle: Settle<number>): void {
    this.#call({ type: 'change', change }, settle, options);
  }

  handOver(to: NodeId): void {
    this.#invoke({ type: 'handOver', to });
  }

  /** The next server on the route to the leader: the leader itself, or a peer that relays. */
  get nextHop(): NodeId | undefined {
    return this.#log.route?.via;
  }

  // The discovery of instances.

  /** Whether discovery should poll often: this instance is not ready, or members are too few or not all connected. */
  get needsDiscovery(): boolean {
    const { ready, members } = this.status();
    const { voters } = this.#options.log.instance!;
    return !ready || members.length < voters || members.some(({ connected }) => !connected);
  }

  /** The facts about this server's log that the discovery of instances needs. */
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

  /** Passes a round of discovery to the log. `result` lists the servers at all addresses, or describes the problem. */
  discovered(result: readonly NodeId[] | string, findings?: DiscoveryResult): void {
    const hasFailed = typeof result === 'string';
    const { mayServe = true, ...news } = findings ?? {};
    this.#mayServe = mayServe;
    this.#tracker.discoveryProblem = hasFailed ? result : undefined;
    this.#invoke({ type: 'discovered', ids: hasFailed ? undefined : result, ...news });
  }

  // The life cycle, from the recovery to the end.

  /** Reports the recovered versions and membership to the server, and warns of options that the disk overrides. */
  announceRecovery(): void {
    this.#options.onVersions?.(this.runnableVersions);
    for (const message of overridden(this.#log.context)) this.report('warn', 'option-overridden', message);
    this.#tracker.announceMembership();
  }

  /** Takes over the unsent calls of the removed node. This happens before any new call, so calls keep their order. */
  takeOver(previous: ReplicaNode<Command, Result>): void {
    invariant(this.#phase === 'recovered' && previous.#phase === 'rejoining', 'a new node follows a removed one');
    for (const call of this.#calls.takeOver(previous.#calls)) this.#held.add(call);
    previous.end();
  }

  /** Brings the state up to what is on disk. `done` is not called if that fails, because the server then ends. */
  replay(done: () => void): void {
    this.#enter('replaying');
    // The replay records which commands threw. Write that record before the program can act on the state.
    this.#applier.replay(() => this.#invoke({ type: 'flush' }, () => done()));
  }

  /**
   * Begins to apply new blocks. A server that is already stopping does so too, because its open calls wait for them.
   */
  goLive(): void {
    if (this.#phase === 'replaying') this.#enter('live');
    this.#applier.goLive();
  }

  /** Called after each step of the protocol, once its writes are done. Applies new blocks and updates the status. */
  released(output: Output<MultiProtocol>, { kind }: Input<MultiProtocol>): void {
    const { head } = output as MultiOutput;
    if (head !== this.#tracker.head) {
      this.#tracker.head = head;
      this.#applier.advance(head);
    }
    this.#tracker.released(kind);
  }

  /** Refuses new calls. During a rejoin, no server runs that could finish the open calls, so they fail at once. */
  beginStop(): void {
    if (this.isStopping) return;
    if (this.#phase === 'rejoining') {
      this.#enter('stopped');
      return this.#endCalls(undefined);
    }
    this.#enter('stopping');
    this.#calls.close(nothingDone('unavailable', `${this.id} is stopping`));
  }

  /** Calls `done` once no call is open. */
  whenIdle(done: () => void): void {
    this.#calls.whenEmpty(done);
  }

  /**
   * Hands this instance's vote to a learner, if there is one. The instance accepts no new vote until `stay` is called.
   * `done` may never be called, so the caller needs a time limit.
   */
  resign(done: () => void): void {
    // Once the membership of this disk has ended, the loop fails commands, or stops without answering them.
    if (!this.#options.log.instance || this.#log.context.identity.end) return done();
    this.#invoke({ type: 'resign', isRevoked: false }, () => done());
  }

  stay(): void {
    this.#invoke({ type: 'resign', isRevoked: true });
  }

  /** Hands the leadership over, if this server has it. `done` may never be called if no other server takes it. */
  retire(done: () => void): void {
    const { context } = this.#log;
    const warning = context.identity.end ? undefined : neededVoteWarning(context);
    if (warning) this.report('warn', 'stopped-with-vote', warning);
    this.#invoke({ type: 'retire' }, () => done());
  }

  /**
   * Takes a last snapshot if a next start with `after` would otherwise lack the results of commands with an id. `done`
   * may never be called if `snapshot` hangs.
   */
  saveResults(done: () => void): void {
    const { after, snapshot } = this.#options.machine;
    if (after === undefined || !snapshot || this.#log.context.identity.end) return done();
    this.#applier.saveResults(done);
  }

  /**
   * Enters `rejoining` after this instance was removed. Unsent calls stay open for the node on the next, empty store.
   */
  awaitRejoin(removal: Error | undefined): void {
    this.#enter('rejoining');
    this.#applier.end();
    this.#held.end();
    // Fail the calls that were already sent. If the new disk sent them again, the log could not recognise them as
    // repeats from the old disk, and might apply them twice.
    this.#calls.endSent(`${this.id} was removed before it answered`, removal);
    this.#tracker.announceStatus();
  }

  /** Ends the node with its open calls and timers. A second call does nothing. `cause` is undefined after a stop. */
  end(cause?: Error): void {
    if (this.#phase === 'stopped' || this.#phase === 'ended') return;
    const wasRunning = !this.hasEnded;
    this.#enter(this.#phase === 'stopping' ? 'stopped' : 'ended');
    this.#applier.end();
    this.#held.end();
    this.#endCalls(cause);
    if (wasRunning) this.#tracker.announceStatus();
  }

  #enter(next: Phase): void {
    const phase = this.#phase;
    checkTransition('a replica', successors, phase, next);
    this.#phase = next;
  }

  #endCalls(cause: Error | undefined): void {
    const why = cause ? ` (${cause.message})` : '';
    this.#calls.close(nothingDone('unavailable', `${this.id} has ended${why}`, { cause }));
    this.#calls.end(`${this.id} stopped before it answered${why}`, cause);
  }

  #call<T>(request: CallRequest, settle: Settle<T>, options: CallOptions): void {
    const { whyDiverged } = this;
    if (whyDiverged !== undefined && !this.isStopping) throw nothingDone('diverged', whyDiverged);
    const call = this.#calls.open(request, settle, options);
    // During a rejoin no server runs, so the call only stays open. The next node sends it in `takeOver`.
    if (this.#phase !== 'rejoining') this.#held.add(call);
  }

  #invoke(command: MultiProtocol['command'], done: (result: MultiProtocol['result']) => void = () => {}): void {
    if (this.hasEnded) return;
    try {
      this.#options.invoke(command, done);
    } catch (error) {
      // `unavailable` means that the loop has stopped. It can be ignored, because the driver is about to end this node.
      if (!(error instanceof SynodError && error.code === 'unavailable')) throw error;
    }
  }

  #canSend(): boolean {
    // A removed instance keeps its calls until it has rejoined. Sent now, they could only fail with an unknown outcome.
    if (this.hasEnded || this.#owner.rejoinsAfter(this.#log.context.identity.end)) return false;
    return this.#log.route !== undefined && this.#log.isReady;
  }

  /**
   * Updates the calls and the status after a change of the active version or of the divergence status, and when this
   * server has caught up.
   */
  #libraryChanged(): void {
    const { whyDiverged } = this;
    if (whyDiverged !== undefined) this.#calls.failAll('diverged', whyDiverged);
    this.#held.release();
    this.#options.onVersions?.(this.runnableVersions);
    // Announce the status in a later task, because the applier may be in the middle of a block.
    this.clock.soon(() => {
      if (!this.hasEnded) this.#tracker.announceStatus();
    });
  }

  /** Explains why a call has timed out. Undefined if the only known reason is that the cluster has not answered. */
  #whyWaiting(call: Call): string | undefined {
    if (call.request.type === 'snapshot') return 'the snapshot is not stored yet';
    if (this.#phase === 'rejoining') return this.status().problem;
    const refusals = (): string[] => this.#options.refusals?.() ?? [];
    if (!this.isReady) return [this.status().problem, ...refusals()].join('; ');
    if (!this.isAdmitted) return [...whyNotAdmitted(this.#log.context), ...refusals()].join('; ');
    const awaitsVersion = this.#held.has(call) && this.#log.route !== undefined;
    return awaitsVersion ? this.#library.versions.problem : undefined;
  }
}

function checkId(id: SubmitOptions['id']): string | undefined {
  const isValid = id === undefined || (typeof id === 'string' && id !== '' && id.length <= maxIdLength && isText(id));
  if (!isValid) throw new SynodError('invalid_argument', `id: must be a string of 1 to ${maxIdLength} characters`);
  return id;
}

function checkSufficientVersion(version: SubmitOptions['sufficientVersion']): VersionTag | undefined {
  if (version === undefined) return undefined;
  const isVersion = version === null || ['string', 'number'].includes(typeof version);
  if (!isVersion) throw new SynodError('invalid_argument', 'sufficientVersion: must be a string, a number or null');
  return tagOf(version ?? undefined);
}
