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
import { Consensus, liveKeys, Replacing, type Application, type RoundEnd } from '@synod/paxos';
import { AccountRequests } from './account-requests.js';
import { LedgerState } from './state/ledger-state.js';
import {
  isName,
  notDecided,
  notPending,
  notReady,
  notUpgraded,
  validate,
  validateGather,
  tooManyPending,
} from './checks.js';
import { AccountWaiters } from './rounds/account-waiters.js';
import { CommitTimer } from './rounds/commit-timer.js';
import { Inspection } from './state/inspection.js';
import { LogRounds } from './rounds/log-rounds.js';
import { MajorityReads } from './rounds/majority-reads.js';
import { checkOptions, type LedgerOptions } from './options.js';
import type { LedgerBlock, LedgerCommand, LedgerProtocol, TransferCommand } from './protocol.js';
import { QueueRounds } from './rounds/queue-rounds.js';
import { asPaxos, isPaxos, ledgerRecordCodec, type LedgerRecord } from './encoding/records.js';
import { Replies } from './replies.js';
import { Shortage } from './rounds/shortage.js';
import { readSnapshot, writeSnapshot } from './encoding/snapshot.js';
import { Upgrade } from './state/upgrade.js';
import { Statements } from './statements.js';
import {
  isExtended,
  sameTransfer,
  transferCodec,
  type AccountId,
  type LoggedTransfer,
  type Transfer,
} from './transfer.js';

/** The latest time that a `Date` can hold. */
const latestTime = 8.64e15;

/**
 * The bank ledger as a machine: what a loop needs to run one server of it. Throws `SynodError` `config` for options
 * that no ledger can run with; `recover` does if the disk was written with another configuration.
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

class LedgerMachine implements Machine<LedgerProtocol>, Application<Transfer> {
  readonly #self: NodeId;
  readonly #members: readonly NodeId[];
  readonly #pendingEntries: number;
  readonly #consensus: Consensus<Transfer>;
  readonly #state: LedgerState;
  readonly #replies: Replies;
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
  readonly #requests: AccountRequests;
  readonly #replacing = new Replacing();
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
    this.#pendingEntries = pendingEntries;
    this.#consensus = new Consensus<Transfer>(
      { ...options, codec: transferCodec, application: this },
      { get: (key) => asPaxos(reader.get(key)) },
      now,
    );
    this.#state = new LedgerState({ self, accounts, consensus: this.#consensus, reader });
    this.#replies = new Replies(this.#consensus);
    this.#shortage = new Shortage({
      self,
      members,
      state: this.#state,
      consensus: this.#consensus,
      replies: this.#replies,
    });
    this.#queueRounds = new QueueRounds(queueRounds === 'automatic', random);
    this.#logRounds = new LogRounds(queueRounds === 'automatic' ? logEntries : Number.POSITIVE_INFINITY);
    this.#commitTimer = new CommitTimer(options.commitIntervalMs);
    this.#inspection = new Inspection(self, this.#state, this.#consensus);
    const context = { self, accounts: this.#state.accounts, consensus: this.#consensus };
    this.#waiters = new AccountWaiters({ ...context, run: (id, command, at) => this.#run(id, command, at) });
    this.#statements = new Statements({ ...context, reader });
    this.#reads = new MajorityReads(this.#consensus);
    this.#upgrade = new Upgrade('openings', options.allUpgraded, reader);
    this.#timesUpgrade = new Upgrade('times', options.allReadTimes, reader);
    this.#wallClock = options.wallClock;
    const parts = {
      state: this.#state,
      shortage: this.#shortage,
      inspection: this.#inspection,
      waiters: this.#waiters,
      reads: this.#reads,
    };
    const rules = { self, members, pendingEntries, upgrade: this.#upgrade, unready: () => this.#unready };
    const linked = (): ReadonlySet<NodeId> => this.#consensus.linked;
    this.#requests = new AccountRequests({ ...parts, ...rules, linked, statements: this.#statements });
  }

  /** Restores one stored record. */
  recover(key: string, record: LedgerRecord): void {
    if (isPaxos(record)) this.#consensus.recover(key, record);
    this.#state.recover(record);
  }

  recovered(now: Time): this {
    this.#consensus.recovered();
    this.#state.accounts.recovered();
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

  step(input: Input<LedgerProtocol>, now: Time): Output<LedgerProtocol> {
    const effects = (this.#effects = new Effects<LedgerProtocol>());
    this.#state.outcomes.begin();
    this.#consensus.begin(effects, now);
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
    if (input.kind !== 'invoke' && this.#consensus.ready) {
      this.#upgrade.check(effects);
      this.#timesUpgrade.check(effects);
    }
    this.#reads.update(effects, now);
    this.#statements.update(now);
    if (this.#state.queues.isEmpty) this.#queueRounds.rest();
    else this.#queueRounds.keep(now);
    if (this.#logRounds.due(this.#consensus.log.length)) this.#consensus.requestRound(undefined, effects, now);
    const isCommitDue = this.#commitTimer.update(this.#consensus.log.length > 0, now);
    if (isCommitDue && this.#consensus.ready) this.#consensus.requestRound(undefined, effects, now);
    return effects;
  }

  apply(block: LedgerBlock): void {
    // A block in the new format proves that another server has made the switch.
    const provesUpgrade = !this.#upgrade.isDone && block.entries.some(({ value }) => isExtended(value));
    if (provesUpgrade) this.#upgrade.record(this.#effects);
    this.#shortage.applied(block.entries, this.#state.apply(block, this.#effects), this.#effects);
  }

  /** A clock that shows nonsense must not stop the server, so its reading is left out. */
  timeOfDay(): number | undefined {
    const time = Math.floor(this.#wallClock?.() ?? Number.NaN);
    return time <= latestTime ? Math.max(0, time) : undefined;
  }

  mayDateBlocks(): boolean {
    return this.#timesUpgrade.isDone;
  }

  snapshot(): Uint8Array {
    const { accounts } = this.#state;
    return writeSnapshot({ balances: accounts.balances(), opened: accounts.opened() });
  }

  adopt(state: Uint8Array, own: readonly LoggedTransfer[]): void {
    this.#shortage.applied(own, this.#state.adopt(readSnapshot(state), own, this.#effects), this.#effects);
  }

  ended(end: RoundEnd, _effects: unknown, now: Time): void {
    const effects = this.#effects;
    for (const { id, result } of this.#replacing.settled(end, this.#consensus)) effects.answer(id, result);
    if (end.kind === 'replaced') this.#shortage.fail(end.error, effects);
    else this.#shortage.ended(end, effects, now);
    this.#waiters.ended(end, effects, now);
    const hasBlock = end.kind === 'fresh' || end.kind === 'other';
    if (hasBlock && this.#logRounds.isLong(this.#consensus.log.length))
      this.#consensus.requestRound(undefined, effects, now);
    // One block may not hold all the entries of an interval.
    const leftSome = end.kind === 'fresh' && end.more && this.#consensus.log.length > 0;
    if (leftSome && this.#commitTimer.isOn) this.#consensus.requestRound(undefined, effects, now);
  }

  #link(peer: NodeId, up: boolean, now: Time): void {
    this.#consensus.link(peer, up, this.#effects, now);
    // Every link counts, not only the one that completes a majority: the peer's log may hold the money that a queue
    // needs.
    const hasMajority = this.#consensus.linked.size + 1 >= quorumSize(this.#members.length);
    if (up && hasMajority && !this.#state.queues.isEmpty) this.#queueRounds.hurry(now);
  }

  #invoke(id: OperationId, command: LedgerCommand, now: Time): void {
    if (command.type === 'open' || !this.#waiters.mustWait(command)) this.#run(id, command, now);
    else if (this.#unready) this.#refuse(id, this.#unready);
    else this.#waiters.add(id, command, this.#effects, now);
  }

  #run(id: OperationId, command: LedgerCommand, now: Time): void {
    const effects = this.#effects;
    switch (command.type) {
      case 'transfer':
        return this.#transfer(id, this.#withExactReceiver(command), now);
      case 'attempt-queue': {
        const rejection =
          this.#requests.validateOwner(command.account) ?? validateGather(command.gather, this.#members);
        if (rejection) return this.#refuse(id, rejection);
        return this.#shortage.attemptQueue(command.account, command.gather, id, effects, now);
      }
      case 'withdraw':
        return this.#withdraw(id, command.account, command.id);
      case 'pending':
        return effects.answer(id, this.#requests.pending(command));
      case 'open':
      case 'balance':
      case 'lookup':
      case 'statement':
        return this.#requests.run(id, command, effects, now);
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

  /**
   * Spells the receiver as the chain does, if the caller wrote another Unicode form. The sender is left as it is written,
   * because the caller's rights were checked for that name.
   */
  #withExactReceiver(command: TransferCommand): TransferCommand {
    const { transfer } = command;
    const to = this.#state.accounts.find(transfer.to)?.id ?? transfer.to;
    return to === transfer.to ? command : { ...command, transfer: { ...transfer, to } };
  }

  /** Decides at most once by id, in order of arrival, and locally as long as the money suffices. */
  #transfer(id: OperationId, command: TransferCommand, now: Time): void {
    const { transfer } = command;
    const rejection =
      validate(transfer, this.#state.accounts, this.#self) ?? validateGather(command.gather, this.#members);
    if (rejection) return this.#refuse(id, rejection);
    if (this.#unready) return this.#refuse(id, this.#unready);
    if (this.#repeat(id, command, now)) return;

    const effects = this.#effects;
    if (transfer.memo && !this.#upgrade.check(effects)) {
      return this.#refuse(id, notUpgraded(this.#self, this.#members, this.#consensus.linked));
    }
    const isBehindOthers = this.#shortage.undecided.lengthOf(transfer.from) > 0;
    if (!isBehindOthers && this.#state.canExecute(transfer)) {
      const outcome = this.#state.execute(transfer, 'local', effects);
      if (command.durability === 'local') return this.#replies.decided([id], outcome, effects);
      return this.#shortage.awaitCommit(outcome, id, command.gather, effects, now);
    }
    const { queues } = this.#state;
    const waiting = queues.lengthOf(transfer.from);
    // A transfer behind one that waits for a round may end up in the queue with it, so it counts towards the limit.
    const joins = command.short === 'queue' && (isBehindOthers || waiting > 0);
    if (joins && queues.length + this.#shortage.undecided.length >= this.#pendingEntries) {
      return this.#refuse(id, tooManyPending(this.#self, this.#pendingEntries));
    }
    if (isBehindOthers || waiting === 0 || command.short === 'reject') {
      return this.#shortage.add(command, id, effects, now);
    }
    this.#state.enqueue(transfer, effects);
    this.#replies.pending([id], transfer, `${waiting} pending before it`, effects);
    this.#queueRounds.hurry(now);
  }

  #withdraw(id: OperationId, account: AccountId, transfer: string): void {
    const effects = this.#effects;
    const rejection =
      this.#requests.validateOwner(account) ?? (isName(transfer) ? undefined : notPending(account, transfer));
    if (rejection) return this.#refuse(id, rejection);
    if (this.#unready) return this.#refuse(id, this.#unready);
    const withdrawn = this.#state.withdraw(account, transfer, effects);
    const outcome = withdrawn ?? this.#state.outcomes.find(account, transfer);
    const isUndecided = this.#requests.isUndecided(account, transfer);
    if (!outcome) return this.#refuse(id, (isUndecided ? notDecided : notPending)(account, transfer));
    this.#replies.decided([id], outcome, effects);
    if (withdrawn) this.#shortage.applied([], this.#state.executeHeads(account, effects), effects);
  }

  /** Handles a repeated id, which joins the transfer in flight or gets its outcome. Returns false if the id is new. */
  #repeat(id: OperationId, command: TransferCommand, now: Time): boolean {
    const { transfer, durability } = command;
    const outcome = this.#state.outcomes.find(transfer.from, transfer.id);
    const pending = this.#state.queues.find(transfer.from, transfer.id);
    const undecided = this.#shortage.undecided.find(transfer.from, transfer.id);
    const before = outcome?.transfer ?? pending?.transfer ?? undecided?.transfer;
    if (!before) return false;
    const effects = this.#effects;
    if (!sameTransfer(before, transfer)) {
      const memo = (before.memo ?? '') === (transfer.memo ?? '') ? '' : ' with another memo';
      const was = `${before.amount} to ${before.to}${memo}`;
      this.#refuse(id, new SynodError('id_conflict', `id: ${JSON.stringify(transfer.id)} was used for ${was} before`));
    } else if (undecided) {
      undecided.askers.push({ id, durability });
    } else if (pending) {
      this.#replies.pending([id], transfer, 'still pending', effects);
    } else if (outcome) {
      const mustWait = durability === 'committed' && this.#consensus.log.has(outcome.sequence);
      if (mustWait) this.#shortage.awaitCommit(outcome, id, command.gather, effects, now);
      else this.#replies.decided([id], outcome, effects);
    }
    return true;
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
