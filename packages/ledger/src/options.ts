import { SynodError, type NodeId, type Random } from '@synod/kernel';
import type { Limits, Member, OwnDisk, Timing } from '@synod/paxos';
import type { Account } from './state/accounts.js';
import { isName, maxAmount } from './checks.js';

/** The largest allowed `commitIntervalMs`: one day. */
const longestCommitIntervalMs = 86_400_000;

export interface LedgerOptions {
  readonly self: NodeId;
  /** The whole membership, self included. */
  readonly members: readonly NodeId[];
  /** The accounts that exist from the start. Their initial balances must add up to at most 2^64-1. */
  readonly accounts: readonly Account[];
  /**
   * The predecessor hash of block 1, as hexadecimal SHA-256. All members must use the same one. `@synod/cluster`
   * computes it from the cluster's id and the configured accounts, with their homes and initial balances.
   */
  readonly genesis: string;
  readonly random: Random;
  /**
   * Decides when a server starts rounds to fund its pending transfers. With `automatic`, the default, it does so by
   * itself. With `on-request`, which is for playing transaction files, only the command `attempt-queue` starts one.
   */
  readonly queueRounds?: 'automatic' | 'on-request';
  /**
   * A server starts a round when its local log has this many entries, to free memory even if no account is ever short
   * of money. Without a majority the log still grows. At least 1; default 1,048,576. Ignored with
   * `queueRounds: 'on-request'`.
   */
  readonly logEntries?: number;
  /**
   * A server requests a round at most this many milliseconds after it executed a transfer that is still in no block,
   * even if no account is short of money. From 1 to 86,400,000. By default there are no such rounds.
   */
  readonly commitIntervalMs?: number;
  /**
   * Limits the transfers that wait for money or for a round at one server. At the limit, a transfer that would queue
   * behind another of its account is refused with `resource_exhausted`. So are new accounts while this many openings
   * wait for a block. Default 262,144.
   */
  readonly pendingEntries?: number;
  /**
   * Returns whether every member is known to run a release that reads memos and account openings. The server refuses
   * both until this function has returned true once, or it has applied a block with either. That is recorded on disk.
   * By default they are always allowed.
   */
  readonly allUpgraded?: () => boolean;
  /**
   * The time of day in Unix milliseconds, such as `Date.now`, for the times of blocks and the warnings of statements.
   * By default this server reports no time. A block gets a new time only if a majority of the servers reports one.
   */
  readonly wallClock?: () => number;
  /**
   * Returns whether every member is known to run a release that reads blocks with a time. The server may propose such
   * blocks once this function has returned true, which is recorded on disk, or once the chain has such a block. By
   * default all members are assumed to read them.
   */
  readonly allReadTimes?: () => boolean;
  readonly timing?: Partial<Timing>;
  readonly limits?: Partial<Limits>;
  /** Makes an empty disk wait until a block names it as the disk of `self`. It has no effect on an admitted disk. */
  readonly replacement?: boolean;
  /**
   * Called for every replaced server: at the start, and when a block or snapshot replaces it, before that is durable.
   */
  readonly onMember?: (server: NodeId, member: Member) => void;
  /** Called with this server's disk: at the start, after a block that replaces any server, and after a snapshot. */
  readonly onDisk?: (disk: OwnDisk) => void;
  /** @internal The bytes that have arrived of a peer's incomplete message; 0 if there is none. */
  readonly partialBytesFrom?: ((peer: NodeId) => number) | undefined;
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
