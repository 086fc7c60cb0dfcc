import {
  Effects,
  quorumSize,
  SynodError,
  type Input,
  type Machine,
  type MachineDefinition,
  type NodeId,
  type OperationId,
  type Output,
  type RecordReader,
  type Time,
} from '@synod/kernel';
import { readCommand } from '@synod/kernel/internal/shapes';
import { Consensus, liveKeys, Replacing, type Application, type RoundEnd } from '@synod/paxos';
import { AccountRequests } from './account-requests.js';
import { commandShape } from './command-shape.js';
import { withExactNames } from './exact-names.js';
import type { LedgerTimers } from './internal/timers.js';
import { LedgerState } from './state/ledger-state.js';
import { notReady } from './checks.js';
import { AccountWaiters } from './rounds/account-waiters.js';
import { CommitTimer } from './rounds/commit-timer.js';
import { Inspection } from './state/inspection.js';
import { LogRounds } from './rounds/log-rounds.js';
import { MajorityReads } from './rounds/majority-reads.js';
import { checkOptions, type LedgerOptions } from './options.js';
import type { LedgerBlock, LedgerCommand, LedgerProtocol } from './protocol.js';
import { QueueRounds } from './rounds/queue-rounds.js';
import { asPaxos, isPaxos, ledgerRecordCodec, type LedgerRecord } from './encoding/records.js';
import { Replies } from './replies.js';
import { Shortage } from './rounds/shortage.js';
import { readSnapshot, writeSnapshot } from './encoding/snapshot.js';
import { Upgrade } from './state/upgrade.js';
import { Statements } from './statements.js';
import { TransferRequests } from './transfer-requests.js';
import { isExtended, transferCodec, type LoggedTransfer, type Transfer } from './transfer.js';

/** The latest time that a `Date` can hold. */
const latestTime = 8.64e15;

/**
 * Defines the state machine of one ledger server, which a `NodeLoop` runs. Throws `SynodError` `config` if an option is
 * invalid. Recovery throws the same error if it finds that the disk was written with another configuration.
 */
export function ledgerMachine(options: LedgerOptions): MachineDefinition<LedgerProtocol> {
  checkOptions(options);
  return {
    codec: ledgerRecordCodec,
    live: liveKeys,
    recover(reader, now) {
      const machine = new LedgerMachine(options, reader, now);
      return { add: (key, record) => machine.recover(key, record), build: () => machine.recovered(now) };
    },
  };
}

/**
 * One server of the ledger. It passes each input to the part that handles it, and starts the rounds that are due. It is
 * also the application of its Paxos, which calls back during a step with each block and with the end of each round.
 */
class LedgerMachine implements Machine<LedgerProtocol>, Application<Transfer>, LedgerTimers {
  readonly #self: NodeId;
  readonly #members: readonly NodeId[];
  readonly #consensus: Consensus<Transfer>;
  readonly #state: LedgerState;
  readonly #shortage: Shortage;
  readonly #queueRounds: QueueRounds;
  readonly #logRounds: LogRounds;
  readonly #commitTimer: CommitTimer;
  readonly #inspection: Inspection;
  readonly #waiters: AccountWaiters;
  readonly #statements: Statements;
  readonly #reads: MajorityReads;
  readonly #upgrade: Upgrade;
  readonly #timesUpgrade: Upgrade;
  readonly #wallClock: (() => number) | undefined;
  readonly #accountRequests: AccountRequests;
  readonly #transferRequests: TransferRequests;
  readonly #replacing = new Replacing();
  /** The effects of the current step. */
  #effects = new Effects<LedgerProtocol>();

  constructor(options: LedgerOptions, reader: RecordReader<LedgerRecord>, now: Time) {
    const {
      self,
      members,
      accounts,
      queueRounds = 'automatic',
      logEntries = 1_048_576,
      pendingEntries = 262_144,
      random,
    } = options;
    this.#self = self;
    this.#members = members;
    this.#consensus = new Consensus<Transfer>(
      { ...options, codec: transferCodec, application: this },
      { get: (key) => asPaxos(reader.get(key)) },
      now,
    );
    this.#state = new LedgerState({ self, accounts, consensus: this.#consensus, reader });
    const replies = new Replies(this.#consensus);
    this.#shortage = new Shortage({
      self,
      members,
      state: this.#state,
      consensus: this.#consensus,
      replies,
    });
    this.#queueRounds = new QueueRounds(queueRounds === 'automatic', random);
    this.#logRounds = new LogRounds(queueRounds === 'automatic' ? logEntries : Number.POSITIVE_INFINITY);
    this.#commitTimer = new CommitTimer(options.commitIntervalMs);
    this.#inspection = new Inspection(self, this.#state, this.#consensus);
    const context = { self, accounts: this.#state.accounts, consensus: this.#consensus };
    this.#waiters = new AccountWaiters({ ...context, run: (id, command, at) => this.#run(id, command, at) });
    this.#statements = new Statements({ ...context, reader, timeOfDay: () => this.timeOfDay() });
    this.#reads = new MajorityReads(this.#consensus);
    this.#upgrade = new Upgrade('openings', options.allUpgraded, reader);
    this.#timesUpgrade = new Upgrade('times', options.allReadTimes, reader);
    this.#wallClock = options.wallClock;
    const shared = {
      self,
      members,
      pendingEntries,
      state: this.#state,
      shortage: this.#shortage,
      upgrade: this.#upgrade,
      unready: () => this.#unready,
    };
    this.#accountRequests = new AccountRequests({
      ...shared,
      inspection: this.#inspection,
      waiters: this.#waiters,
      reads: this.#reads,
      statements: this.#statements,
      linked: () => this.#consensus.linked,
    });
    this.#transferRequests = new TransferRequests({
      ...shared,
      replies,
      consensus: this.#consensus,
      queueRounds: this.#queueRounds,
      accountRequests: this.#accountRequests,
    });
  }

  /** Restores one stored record. */
  recover(key: string, record: LedgerRecord): void {
    if (isPaxos(record)) this.#consensus.recover(key, record);
    this.#state.recover(record);
  }

  recovered(now: Time): this {
    this.#consensus.recovered();
    this.#state.accounts.recovered();
    this.#statements.recovered();
    this.#commitTimer.update(this.#consensus.log.length > 0, now);
    return this;
  }

  get hasHistory(): boolean {
    return this.#consensus.hasHistory;
  }

  clusterView(): ReturnType<Consensus<Transfer>['clusterView']> {
    return this.#consensus.clusterView();
  }

  get wakeAt(): Time {
    return Math.min(
      this.#consensus.wakeAt,
      this.#queueRounds.dueAt ?? Number.POSITIVE_INFINITY,
      this.#commitTimer.dueAt,
      this.#statements.dueAt,
      this.#reads.dueAt,
    );
  }

  get roundTimeoutAt(): Time | undefined {
    return this.#consensus.roundTimeoutAt;
  }

  get queueRetryAt(): Time | undefined {
    return this.#queueRounds.dueAt;
  }

  step(input: Input<LedgerProtocol>, now: Time): Output<LedgerProtocol> {
    const effects = new Effects<LedgerProtocol>();
    this.#effects = effects;
    this.#state.outcomes.begin();
    this.#consensus.begin(effects, now);
    this.#handle(input, now);
    if (input.kind !== 'invoke' && this.#consensus.ready) {
      this.#upgrade.check(effects);
      this.#timesUpgrade.check(effects);
    }
    this.#reads.update(effects, now);
    this.#statements.update(now);
    this.#scheduleRounds(now);
    return effects;
  }

  apply(block: LedgerBlock): void {
    // A block with a memo or an opening proves that some server has seen all members support that format.
    const provesUpgrade = !this.#upgrade.isDone && block.entries.some(({ value }) => isExtended(value));
    if (provesUpgrade) this.#upgrade.record(this.#effects);
    const executed = this.#state.apply(block, this.#effects);
    this.#shortage.applied(block.entries, executed, this.#effects);
  }

  /**
   * Reads the wall clock in Unix milliseconds. Returns undefined if there is no clock, or if it shows NaN or a time too
   * late for a `Date`: a broken clock must not stop the server.
   */
  timeOfDay(): number | undefined {
    const time = Math.floor(this.#wallClock?.() ?? Number.NaN);
    return time <= latestTime ? Math.max(0, time) : undefined;
  }

  mayDateBlocks(): boolean {
    return this.#timesUpgrade.isDone;
  }

  reconcile(entries: readonly LoggedTransfer[]): readonly LoggedTransfer[] {
    return this.#state.accounts.withoutSecondSpellings(entries);
  }

  snapshot(): Uint8Array {
    const { accounts } = this.#state;
    return writeSnapshot({ balances: accounts.balances(), opened: accounts.opened() });
  }

  adopt(state: Uint8Array, own: readonly LoggedTransfer[]): void {
    const executed = this.#state.adopt(readSnapshot(state), own, this.#effects);
    this.#shortage.applied(own, executed, this.#effects);
  }

  ended(end: RoundEnd, _effects: unknown, now: Time): void {
    const effects = this.#effects;
    for (const { id, result } of this.#replacing.settled(end, this.#consensus)) effects.answer(id, result);
    if (end.kind === 'replaced') this.#shortage.fail(end.error, effects);
    else this.#shortage.ended(end, effects, now);
    this.#waiters.ended(end, effects, now);
    const hasBlock = end.kind === 'fresh' || end.kind === 'other';
    const isStillLong = hasBlock && this.#logRounds.isLong(this.#consensus.log.length);
    if (isStillLong) this.#consensus.requestRound(undefined, effects, now);
    // A block has a size limit. If entries were left over, commit them at once, and not a whole commit interval later.
    const leftSome = end.kind === 'fresh' && end.more && this.#consensus.log.length > 0;
    if (leftSome && this.#commitTimer.isOn) this.#consensus.requestRound(undefined, effects, now);
  }

  #handle(input: Input<LedgerProtocol>, now: Time): void {
    const effects = this.#effects;
    switch (input.kind) {
      case 'invoke':
        this.#invoke(input.id, input.command, now);
        break;
      case 'deliver':
        this.#consensus.deliver(input.from, input.message, effects, now, input.unproven);
        break;
      case 'link':
        this.#link(input.peer, input.up, now);
        break;
      case 'wake':
        this.#statements.wake(effects, now);
        this.#consensus.wake(effects, now);
        if (this.#queueRounds.take(now)) this.#shortage.attemptQueues(effects, now);
        break;
      case 'turn': // the ledger batches nothing per turn
        break;
    }
  }

  /**
   * Schedules the rounds that the server starts by itself: for pending transfers, a long log, and the commit interval.
   */
  #scheduleRounds(now: Time): void {
    const effects = this.#effects;
    if (this.#state.queues.isEmpty) this.#queueRounds.rest();
    else this.#queueRounds.keep(now);
    if (this.#logRounds.due(this.#consensus.log.length)) this.#consensus.requestRound(undefined, effects, now);
    const isCommitDue = this.#commitTimer.update(this.#consensus.log.length > 0, now);
    if (isCommitDue && this.#consensus.ready) this.#consensus.requestRound(undefined, effects, now);
  }

  #link(peer: NodeId, up: boolean, now: Time): void {
    this.#consensus.link(peer, up, this.#effects, now);
    // Retry the pending transfers when a link completes a majority, and at each further link, because the new peer's
    // log may hold the money that they need.
    const hasMajority = this.#consensus.linked.size + 1 >= quorumSize(this.#members.length);
    if (up && hasMajority && !this.#state.queues.isEmpty) this.#queueRounds.hurry(now);
  }

  /**
   * Runs a command, unless `AccountWaiters` must hold it for a round, which may bring the opening of an account that
   * this server does not know yet.
   */
  #invoke(id: OperationId, given: LedgerCommand, now: Time): void {
    const command = readCommand(commandShape, given);
    if (command instanceof SynodError) return this.#refuse(id, command);
    // An `open` command always runs at once, because it must log its openings before it waits for their block.
    if (command.type === 'open' || !this.#waiters.mustWait(command)) this.#run(id, command, now);
    else if (this.#unready) this.#refuse(id, this.#unready);
    else this.#waiters.add(id, command, this.#effects, now);
  }

  #run(id: OperationId, written: LedgerCommand, now: Time): void {
    const effects = this.#effects;
    const command = withExactNames(written, this.#state.accounts);
    switch (command.type) {
      case 'transfer':
      case 'attempt-queue':
      case 'withdraw':
        return this.#transferRequests.run(id, command, effects, now);
      case 'pending':
        return effects.answer(id, this.#accountRequests.pending(command));
      case 'open':
      case 'balance':
      case 'lookup':
      case 'statement':
        return this.#accountRequests.run(id, command, effects, now);
      case 'replace': {
        if (this.#unready) return this.#refuse(id, this.#unready);
        const result = this.#replacing.ask(id, command.change, this.#consensus, effects, now);
        if (result) effects.answer(id, result);
        return;
      }
      default:
        return effects.answer(id, this.#inspection.answer(command, this.#shortage.undecided.length));
    }
  }

  /** The error for requests while this server is not ready; undefined if it is. */
  get #unready(): SynodError | undefined {
    const { ready, disk } = this.#consensus;
    return ready ? undefined : notReady(this.#self, this.#members, disk);
  }

  #refuse(id: OperationId, error: SynodError): void {
    this.#effects.answer(id, { type: 'error', error });
  }
}
