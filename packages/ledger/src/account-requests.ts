import type { Effects, NodeId, OperationId, SynodError, Time } from '@synod/kernel';
import {
  isName,
  notConfirmed,
  notDecided,
  notUpgraded,
  tooManyOpenings,
  unknownAccount,
  validateOpening,
  wrongHome,
} from './checks.js';
import type { LedgerCommand, LedgerProtocol, LedgerResult } from './protocol.js';
import type { AccountWaiters } from './rounds/account-waiters.js';
import type { MajorityReads } from './rounds/majority-reads.js';
import type { Shortage } from './rounds/shortage.js';
import type { Inspection } from './state/inspection.js';
import type { LedgerState } from './state/ledger-state.js';
import type { Upgrade } from './state/upgrade.js';
import type { Statements } from './statements.js';
import type { AccountId } from './transfer.js';

type Command<Type> = Extract<LedgerCommand, { type: Type }>;
type Read = Command<'balance' | 'lookup' | 'statement'>;
type LedgerEffects = Effects<LedgerProtocol>;

interface RequestContext {
  readonly self: NodeId;
  readonly members: readonly NodeId[];
  /** No more openings are logged while this many wait for a block. */
  readonly pendingEntries: number;
  readonly state: LedgerState;
  readonly shortage: Shortage;
  readonly inspection: Inspection;
  readonly waiters: AccountWaiters;
  readonly reads: MajorityReads;
  readonly statements: Statements;
  readonly upgrade: Upgrade;
  /** The peers whose links are up. */
  readonly linked: () => ReadonlySet<NodeId>;
  /** The error for requests while this server is not ready; undefined if it is. */
  readonly unready: () => SynodError | undefined;
}

/** The commands that open accounts and read their balances and history. */
export class AccountRequests {
  readonly #context: RequestContext;

  constructor(context: RequestContext) {
    this.#context = context;
  }

  run(id: OperationId, command: Command<'open'> | Read, effects: LedgerEffects, now: Time): void {
    const error =
      command.type === 'open' ? this.#open(id, command, effects, now) : this.#read(id, command, effects, now);
    if (error) effects.answer(id, { type: 'error', error });
  }

  pending(command: Command<'pending'>): LedgerResult {
    const { inspection, unready } = this.#context;
    const error = this.validateOwner(command.account) ?? unready();
    return error ? { type: 'error', error } : { type: 'pending', ...inspection.pending(command) };
  }

  /** Returns an error unless this server is the account's home, the server that executes its outgoing transfers. */
  validateOwner(id: AccountId): SynodError | undefined {
    const { self, state } = this.#context;
    const account = state.accounts.get(id);
    if (!account) return unknownAccount('account', id);
    return account.home === self ? undefined : wrongHome(account, self);
  }

  /** Whether the transfer waits for a round, which may still execute it. */
  isUndecided(account: AccountId, id: string): boolean {
    const { shortage, waiters } = this.#context;
    return shortage.undecided.find(account, id) !== undefined || waiters.hasTransfer(account, id);
  }

  /**
   * Unless all accounts exist, logs the openings and makes the command wait for their block. `AccountWaiters` then runs
   * the command again, and this second run answers it, because all accounts exist.
   */
  #open(id: OperationId, command: Command<'open'>, effects: LedgerEffects, now: Time): SynodError | undefined {
    const { self, members, pendingEntries, state, waiters, upgrade, linked, unready } = this.#context;
    const invalid = command.accounts.map((account) => validateOpening(account, state.accounts, members)).find(Boolean);
    if (invalid) return invalid;
    if (!waiters.mustWait(command)) {
      const found = command.accounts.map(({ id: name }) => state.accounts.find(name)!);
      const accounts = found.map((account) => ({ id: account.id, home: account.home }));
      effects.answer(id, { type: 'opened', accounts });
      return undefined;
    }
    const rejection = unready() ?? (upgrade.check(effects) ? undefined : notUpgraded(self, members, linked()));
    if (rejection) return rejection;
    const isRepeat = command.accounts.every(({ id: name }) => state.isTaken(name));
    if (!isRepeat && state.opening.size >= pendingEntries) return tooManyOpenings(self);
    for (const account of command.accounts) state.open(account, effects);
    waiters.add(id, command, effects, now);
    return undefined;
  }

  /**
   * Answers a read. With `requireMajority`, and for the first page of a statement, the server first asks a majority
   * whether it lacks a committed block.
   */
  #read(id: OperationId, command: Read, effects: LedgerEffects, now: Time): SynodError | undefined {
    const { self, reads, unready } = this.#context;
    const asksMajority = command.requireMajority || (command.type === 'statement' && !command.isLaterPage);
    // A plain read of a balance is answered from local state, even if this server is not the home or is not ready.
    if (command.type === 'balance' && !asksMajority) return this.#answer(id, command, false, effects, now);
    const rejection = (command.type === 'balance' ? undefined : this.validateOwner(command.account)) ?? unready();
    if (rejection) return rejection;
    if (!asksMajority) return this.#answer(id, command, false, effects, now);
    const done = (isConfirmed: boolean, later: LedgerEffects, at: Time): void => {
      const failure = command.requireMajority && !isConfirmed ? notConfirmed(self) : undefined;
      const error = unready() ?? failure ?? this.#answer(id, command, isConfirmed, later, at);
      if (error) later.answer(id, { type: 'error', error });
    };
    reads.add(command.waitMs, done, now);
    return undefined;
  }

  #answer(
    id: OperationId,
    command: Read,
    isConfirmed: boolean,
    effects: LedgerEffects,
    now: Time,
  ): SynodError | undefined {
    const { inspection, shortage, statements } = this.#context;
    const { account } = command;
    if (command.type === 'statement') {
      statements.ask(id, command, isConfirmed, now);
      return undefined;
    }
    if (command.type === 'balance') {
      effects.answer(id, inspection.answer(command, shortage.undecided.length));
      return undefined;
    }
    let transfer = isName(command.id) ? inspection.lookup(account, command.id) : undefined;
    if (!transfer && this.isUndecided(account, command.id)) return notDecided(account, command.id);
    if (transfer?.status === 'pending') transfer = { ...transfer, reasonCode: shortage.whyPending(transfer) };
    effects.answer(id, { type: 'found', transfer });
    return undefined;
  }
}
