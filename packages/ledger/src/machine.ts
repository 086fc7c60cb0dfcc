import {
  Effects,
  invariant,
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
import { Consensus, liveKeys, Replacing, type Application, type PaxosRecord, type RoundEnd } from '@synod/paxos';
import { LedgerState } from './state/ledger-state.js';
import {
  isName,
  notDecided,
  notPending,
  notReady,
  validate,
  validateGather,
  tooManyPending,
  unknownAccount,
  wrongHome,
} from './checks.js';
import { CommitTimer } from './rounds/commit-timer.js';
import { Inspection } from './state/inspection.js';
import { LogRounds } from './rounds/log-rounds.js';
import { checkOptions, type LedgerOptions } from './options.js';
import type { LedgerBlock, LedgerCommand, LedgerProtocol, TransferCommand } from './protocol.js';
import { QueueRounds } from './rounds/queue-rounds.js';
import { ledgerRecordCodec, type LedgerRecord } from './encoding/records.js';
import { Replies } from './replies.js';
import { Shortage } from './rounds/shortage.js';
import { readBalances, writeBalances } from './encoding/snapshot.js';
import { sameTransfer, transferCodec, type AccountId, type LoggedTransfer, type Transfer } from './transfer.js';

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
        this.#consensus.wake(effects, now);
        if (this.#queueRounds.take(now)) this.#shortage.attemptQueues(effects, now);
        break;
      case 'turn': // the ledger batches nothing per turn
        break;
    }
    if (this.#state.queues.isEmpty) this.#queueRounds.rest();
    else this.#queueRounds.keep(now);
    if (this.#logRounds.due(this.#consensus.log.length)) this.#consensus.requestRound(undefined, effects, now);
    const isCommitDue = this.#commitTimer.update(this.#consensus.log.length > 0, now);
    if (isCommitDue && this.#consensus.ready) this.#consensus.requestRound(undefined, effects, now);
    return effects;
  }

  apply(block: LedgerBlock): void {
    this.#shortage.applied(block.entries, this.#state.apply(block, this.#effects), this.#effects);
  }

  snapshot(): Uint8Array {
    return writeBalances(this.#state.accounts.balances());
  }

  adopt(state: Uint8Array, own: readonly LoggedTransfer[]): void {
    this.#shortage.applied(own, this.#state.adopt(readBalances(state), own, this.#effects), this.#effects);
  }

  ended(end: RoundEnd, _effects: unknown, now: Time): void {
    const effects = this.#effects;
    for (const { id, result } of this.#replacing.settled(end, this.#consensus)) effects.answer(id, result);
    if (end.kind === 'replaced') return this.#shortage.fail(end.error, effects);
    this.#shortage.ended(end, effects, now);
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
    const effects = this.#effects;
    switch (command.type) {
      case 'transfer':
        return this.#transfer(id, command, now);
      case 'attempt-queue': {
        const rejection = this.#validateOwner(command.account) ?? validateGather(command.gather, this.#members);
        if (rejection) return this.#refuse(id, rejection);
        return this.#shortage.attemptQueue(command.account, command.gather, id, effects, now);
      }
      case 'withdraw':
        return this.#withdraw(id, command.account, command.id);
      case 'balance': {
        const account = this.#state.accounts.get(command.account);
        if (!account) return this.#refuse(id, unknownAccount('account', command.account));
        return effects.answer(id, { type: 'balance', balance: this.#inspection.balance(account) });
      }
      case 'balance-map':
        return effects.answer(id, { type: 'balance-map', map: this.#inspection.balanceMap(command.home) });
      case 'log':
        return effects.answer(id, { type: 'log', log: this.#inspection.log(command.after) });
      case 'blocks': {
        const blocks = this.#consensus.blocks(command.from, command.limit);
        return effects.answer(id, { type: 'blocks', blocks, height: this.#consensus.height });
      }
      case 'status':
        return effects.answer(id, {
          type: 'status',
          status: this.#inspection.status(this.#shortage.undecided.length),
        });
      case 'replace': {
        if (this.#unready) return this.#refuse(id, this.#unready);
        const result = this.#replacing.ask(id, command.change, this.#consensus, effects, now);
        if (result) effects.answer(id, result);
        return;
      }
    }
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
    const rejection = this.#validateOwner(account) ?? (isName(transfer) ? undefined : notPending(account, transfer));
    if (rejection) return this.#refuse(id, rejection);
    if (this.#unready) return this.#refuse(id, this.#unready);
    const withdrawn = this.#state.withdraw(account, transfer, effects);
    const outcome = withdrawn ?? this.#state.outcomes.find(account, transfer);
    const isUndecided = this.#shortage.undecided.find(account, transfer) !== undefined;
    if (!outcome) return this.#refuse(id, (isUndecided ? notDecided : notPending)(account, transfer));
    this.#replies.decided([id], outcome, effects);
    if (withdrawn) this.#shortage.applied([], this.#state.executeHeads(account, effects), effects);
  }

  /** Returns an error unless this server is the account's home. */
  #validateOwner(id: AccountId): SynodError | undefined {
    const account = this.#state.accounts.get(id);
    if (!account) return unknownAccount('account', id);
    return account.home === this.#self ? undefined : wrongHome(account, this.#self);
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
      const was = `${before.amount} to ${before.to}`;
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

/** Narrows the ledger's records to those that Paxos wrote. */
function isPaxos(record: LedgerRecord): record is PaxosRecord<Transfer> {
  const { kind } = record;
  return kind !== 'account' && kind !== 'balances' && kind !== 'pending' && kind !== 'outcome';
}

function asPaxos(record: LedgerRecord | undefined): PaxosRecord<Transfer> | undefined {
  if (record === undefined) return undefined;
  invariant(isPaxos(record), 'Paxos reads only its own records');
  return record;
}
