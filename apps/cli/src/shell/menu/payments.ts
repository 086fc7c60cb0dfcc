import { randomBytes } from 'node:crypto';
import { SynodError, type NodeId } from '@synod/kernel';
import type { LedgerCluster } from '@synod/lab';
import { shownName } from '@synod/lab/internal/text';
import { showTransfer, type AccountId, type ShortPolicy, type Transfer } from '@synod/ledger';
import type { Player } from '../play/player.js';
import type { QueuePayer } from '../play/queue-payer.js';
import type { Facts, TransferFacts } from './facts.js';
import type { LedgerPreview } from './ledger-preview.js';
import type { OneAtATime } from './one-at-a-time.js';
import { withoutRunPrefix } from './run-prefix.js';

/** How many pending ids an error lists. */
const listedIds = 10;

export interface PaymentsOptions {
  readonly cluster: LedgerCluster;
  readonly player: Player | undefined;
  readonly preview: LedgerPreview;
  /** Held while money moves, because a set that is played relies on being the only payer. */
  readonly turns: OneAtATime;
  readonly short: ShortPolicy;
  readonly queues: QueuePayer;
}

/** Makes and withdraws single transfers for the menu. */
export class Payments {
  readonly #options: PaymentsOptions;
  /** Begins every id on the wire, so that two runs on the same data never share one. */
  readonly #prefix = `${randomBytes(6).toString('hex')}/`;
  #made = 0;

  constructor(options: PaymentsOptions) {
    this.#options = options;
  }

  /** The id in results for one on the wire: `m1` for its own first transfer, `2-3` for one of the file. */
  shortId(id: string): string {
    if (id.startsWith(this.#prefix)) return id.slice(this.#prefix.length);
    return this.#options.player?.shortId(id) ?? id;
  }

  forecastTransfer(from: AccountId, to: AccountId, amount: bigint): string {
    const home = this.#payingHome(from, to);
    this.#options.turns.require('Transfer');
    return `pays ${amount} from ${from} to ${to}, at ${home}`;
  }

  forecastWithdrawal(from: AccountId, id: string): string {
    const home = this.#runningHome(from);
    this.#options.turns.require('Withdraw');
    return `takes back transfer ${shownName(id)} of ${from}, if it is still pending at ${home}`;
  }

  /** Rejects with `SynodError` `refused` if the transfer is rejected. */
  async transfer(from: AccountId, to: AccountId, amount: bigint): Promise<Facts> {
    const { cluster, turns, short, queues } = this.#options;
    const home = this.#payingHome(from, to);
    return turns.run('Transfer', `a transfer of ${from} is being decided`, async () => {
      await queues.look;
      const id = `m${++this.#made}`;
      const transfer = { id: this.#prefix + id, from, to, amount };
      const { status, reason, committed, height } = await cluster.ledger
        .transfer(transfer, { short })
        .catch(advise(home, transfer.id));
      const since = await this.#settle(transfer, home, height);
      if (status === 'rejected') throw new SynodError('refused', `${showTransfer(transfer)} is rejected: ${reason}`);
      return { kind: 'transfer', id, from, to, amount, status, committed, reason, ...since };
    });
  }

  /** Succeeds only if the transfer was pending, and will never be paid. */
  async withdraw(from: AccountId, id: string): Promise<Facts> {
    const { cluster, turns, queues } = this.#options;
    const home = this.#runningHome(from);
    return turns.run('Withdraw', `a transfer of ${from} is being withdrawn`, async () => {
      await queues.look;
      const transfer = await this.#pending(from, id);
      const { status, reason, height } = await cluster.ledger
        .withdraw(from, transfer.id)
        .catch(advise(home, transfer.id));
      const since = await this.#settle(transfer, home, height);
      if (status !== 'rejected')
        throw new SynodError('refused', `transfer ${shownName(id)} of ${from} was paid meanwhile`);
      const { to, amount } = transfer;
      return { kind: 'transfer', id, from, to, amount, status, committed: false, reason, ...since };
    });
  }

  /** Finds a pending transfer by its full id, or by the shown one. That means this run's, or else the only one of another run. */
  async #pending(from: AccountId, id: string): Promise<Transfer> {
    const matches: Transfer[] = [];
    const others: string[] = [];
    for await (const transfer of this.#options.cluster.ledger.pending(from)) {
      if (transfer.id === id || this.shortId(transfer.id) === id) return transfer;
      const shown = withoutRunPrefix(transfer.id);
      if (shown === id) matches.push(transfer);
      else others.push(shownName(shown));
    }
    if (matches.length === 1) return matches[0]!;
    if (matches.length > 1) {
      const inFull = matches.map((transfer) => `${shownName(transfer.id)} (${showTransfer(transfer)})`);
      const problem = `${from} has ${matches.length} pending transfers ${shownName(id)}`;
      throw new SynodError('invalid_argument', `${problem}; name one in full: ${firstOf(inFull)}`);
    }
    const choices = others.length === 0 ? 'it has none' : `pending are ${firstOf(others)}`;
    throw new SynodError('invalid_argument', `${from} has no pending transfer ${shownName(id)}: ${choices}`);
  }

  /**
   * Lets the next command see what this one has caused, and returns what has changed since the transfer's outcome. That
   * outcome stands even if a server does not respond.
   */
  async #settle({ from, id }: Transfer, home: NodeId, height: number): Promise<Partial<TransferFacts>> {
    const { cluster, player, queues } = this.#options;
    try {
      await cluster.reached(height, cluster.linksOf(home));
      const paid = await queues.payAfterCommand();
      await player?.reviewPending();
      const outcome = await cluster.ledger.lookup(from, id);
      const others = paid.filter((one) => one.id !== id).map((one) => ({ ...one, id: this.shortId(one.id) }));
      const since = others.length > 0 ? { paid: others } : {};
      if (!outcome || outcome.status === 'pending') return since;
      return { status: outcome.status, committed: outcome.committed, reason: outcome.reason, ...since };
    } catch (error) {
      if (!(error instanceof SynodError) || error.code === 'cancelled') throw error;
      return {};
    }
  }

  #payingHome(from: AccountId, to: AccountId): NodeId {
    if (from === to) throw new SynodError('invalid_argument', `${from} cannot pay itself`);
    return this.#runningHome(from);
  }

  /** Throws `SynodError` `unavailable` if the home is not running, because the client would keep retrying. */
  #runningHome(account: AccountId): NodeId {
    const home = this.#options.cluster.homes.get(account)!;
    this.#options.preview.requireRunning(home);
    return home;
  }
}

/** Joins the first items, and gives the total if there are more. */
function firstOf(items: readonly string[]): string {
  const listed = items.slice(0, listedIds).join(', ');
  return items.length > listedIds ? `${listed}, … (${items.length})` : listed;
}

/** Shortens the transfer's id in an error, and adds the next step if the outcome is unknown. */
function advise(home: NodeId, id: string): (error: unknown) => never {
  return (error) => {
    if (!(error instanceof SynodError)) throw error;
    const problem = error.message.split(id).join(withoutRunPrefix(id));
    if (error.definite) throw new SynodError(error.code, problem, { definite: true, cause: error });
    const message = `${problem}; it may have taken effect, so see PrintLog ${home} and PrintDB ${home} first`;
    throw new SynodError(error.code, message, { definite: false, cause: error });
  };
}
