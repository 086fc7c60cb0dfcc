import { SynodError, type NodeId, type Random } from '@synod/kernel';
import type { Limits, Member, OwnDisk, Timing } from '@synod/paxos';
import type { Account } from './state/accounts.js';
import { isName, maxAmount } from './checks.js';

/** A day. */
const longestCommitIntervalMs = 86_400_000;

export interface LedgerOptions {
  readonly self: NodeId;
  /** The whole membership, self included. */
  readonly members: readonly NodeId[];
  /** Their initial balances add up to at most 2^64-1. */
  readonly accounts: readonly Account[];
  /** Hash of what all members must agree on: members, accounts, homes, initial balances. Hexadecimal SHA-256. */
  readonly genesis: string;
  readonly random: Random;
  /** `on-request`: only `attempt-queue` starts a round for a queue, as transaction files need it. Default `automatic`. */
  readonly queueRounds?: 'automatic' | 'on-request';
  /**
   * A log of this many entries makes its home start a round, so that memory stays bounded when nobody is short; from 1.
   * Default 1,048,576. Never with `queueRounds: 'on-request'`.
   */
  readonly logEntries?: number;
  /**
   * A home starts a round at most this many milliseconds after it executed a transfer that no block holds, although
   * nobody is short; from 1 to 86,400,000. Default: never.
   */
  readonly commitIntervalMs?: number;
  /**
   * When so many transfers wait for money at one home, no more join those that wait for an account: they are refused with
   * `resource_exhausted`. Default 262,144.
   */
  readonly pendingEntries?: number;
  /**
   * Whether every member is known now to read memos and openings. Both are refused until it has returned true once,
   * which is recorded on disk. Default: all members read them.
   */
  readonly allUpgraded?: () => boolean;
  /** The time of day in Unix milliseconds, such as `Date.now`, which only dates blocks. Default: blocks get no time. */
  readonly wallClock?: () => number;
  /**
   * Whether every member is known now to read blocks with a time. This server dates none until it has returned true
   * once, which is recorded on disk, or the chain has a time. Default: all members read them.
   */
  readonly allReadTimes?: () => boolean;
  readonly timing?: Partial<Timing>;
  readonly limits?: Partial<Limits>;
  /** Makes an empty disk wait until a block names it as the disk of `self`. It has no effect on an admitted disk. */
  readonly replacement?: boolean;
  /** Called for every replaced server: at the start, and when a block replaces it, before that block is durable. */
  readonly onMember?: (server: NodeId, member: Member) => void;
  /** Called with this server's disk: at the start, and when a block names it. */
  readonly onDisk?: (disk: OwnDisk) => void;
}

/** Throws `SynodError` `config` for the first option that no ledger can run with; the message begins with its name. */
export function checkOptions(options: LedgerOptions): void {
  const { self, members, accounts } = options;
  demandUnique('members', members);
  demand(members.includes(self), `self: ${quote(self)} is not a member`);
  const ids = accounts.map(({ id }) => id);
  demandUnique('accounts', ids);
  for (const { id, home, initial } of accounts) {
    demand(isName(id), `accounts: ${quote(id)} is not a name`);
    demand(members.includes(home), `accounts: the home of ${id}, ${quote(home)}, is not a member`);
    demand(initial >= 0n, `accounts: ${id} cannot start with ${initial}`);
  }
  const total = accounts.reduce((sum, { initial }) => sum + initial, 0n);
  demand(total <= maxAmount, `accounts: the initial balances add up to ${total}: the total must be at most 2^64-1`);
  for (const name of ['logEntries', 'pendingEntries'] as const) {
    const number = options[name] ?? 1;
    demand(Number.isSafeInteger(number) && number >= 1, `${name}: must be a whole number of at least 1, got ${number}`);
  }
  const { commitIntervalMs = 1 } = options;
  demand(
    Number.isInteger(commitIntervalMs) && commitIntervalMs >= 1 && commitIntervalMs <= longestCommitIntervalMs,
    `commitIntervalMs: must be a whole number from 1 to ${longestCommitIntervalMs}, got ${commitIntervalMs}`,
  );
}

function demandUnique(option: string, names: readonly string[]): void {
  const seen = new Set<string>();
  for (const name of names) demand(seen.size < seen.add(name).size, `${option}: ${quote(name)} appears twice`);
}

function demand(holds: boolean, complaint: string): void {
  if (!holds) throw new SynodError('config', complaint);
}

function quote(name: string): string {
  return JSON.stringify(name);
}
