import { connect, type LedgerClient, type SynodClient } from '@synod/client';
import { compareNatural, quorumSize, SynodError, type NodeId } from '@synod/kernel';
import type { AccountBalance, AccountId, LedgerCommand, LedgerResult, ServerReport } from '@synod/ledger';
import { waitLimitMs } from '@synod/ledger/internal/set-play';
import type { AdminConnection, ServerAddress } from '@synod/transport/client';
import { naming } from './out-of-reach.js';
import { StatusBoard } from './status-board.js';

export { waitLimitMs };

/** The most accounts that a server lists in one selection. */
const accountsPerPage = 10_000;

/** What must be known of a ledger before connecting to it. */
export interface KnownLedger {
  /** The cluster's id. */
  readonly id: string;
  /** In natural order. */
  readonly servers: readonly ServerAddress[];
  /** The home of each account, in natural order of the accounts. */
  readonly homes: ReadonlyMap<AccountId, NodeId>;
}

/** The initial balance of an account. */
export interface InitialBalance {
  readonly id: AccountId;
  readonly initial: bigint;
}

/** A running ledger, local or remote: its servers' reports, their links and their chain. */
export abstract class LedgerCluster {
  /** In natural order. */
  readonly servers: readonly NodeId[];
  /** The addresses at startup. */
  readonly addresses: KnownLedger['servers'];
  /** The accounts that are known here, in natural order. It grows as opened ones are learned. */
  readonly homes: ReadonlyMap<AccountId, NodeId>;
  readonly board: StatusBoard<ServerReport>;
  readonly client: SynodClient;
  /** The peers that each server may be linked to. */
  readonly #links = new Map<NodeId, readonly NodeId[]>();
  readonly #homes: Map<AccountId, NodeId>;
  /** `homes` has the accounts of the blocks up to this height. */
  #learnedHeight = 0;

  constructor({ id, servers, homes }: KnownLedger) {
    this.servers = servers.map((server) => server.id);
    this.addresses = servers;
    this.homes = this.#homes = new Map(homes);
    this.client = connect({ servers, cluster: id, timeoutMs: 2 * waitLimitMs });
    this.board = new StatusBoard((server, signal) => this.reportsOf(server, signal));
    for (const server of this.servers) this.#links.set(server, this.servers);
  }

  abstract isRunning(server: NodeId): boolean;

  /** Throws `SynodError` `unavailable` if the server can not be reached at all. */
  abstract admin(server: NodeId): AdminConnection;

  /** In natural order of the accounts. Rejects with `SynodError` if no server can supply them. */
  abstract initialBalances(): Promise<readonly InitialBalance[]>;

  /** Queries the data directory of a stopped server. Undefined if the data is not on this machine. */
  readonly askOffline?: (server: NodeId, command: LedgerCommand) => Promise<LedgerResult>;

  get ledger(): LedgerClient {
    return this.client.ledger;
  }

  get majority(): number {
    return quorumSize(this.servers.length);
  }

  /** Whether a running server reports blocks that may have opened accounts which `homes` lacks. */
  get mayLackAccounts(): boolean {
    return this.#tallest() !== undefined;
  }

  /** Adds newly opened accounts to `homes`. Does nothing if the server with the longest chain does not respond. */
  async learnAccounts(): Promise<void> {
    const server = this.#tallest();
    if (server === undefined) return;
    try {
      for (let more = true; more;) {
        const page = { after: this.#homes.size, limit: accountsPerPage };
        const { balances, height, total = 0 } = await this.ledger.balanceMap(server, { timeoutMs: 2000 }, page);
        this.addAccounts(balances);
        more = balances.length > 0 && this.#homes.size < total;
        if (!more) this.#learnedHeight = height;
      }
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
    }
  }

  /** `balances` must be all accounts of a server, or the next ones in the order of their opening. */
  addAccounts(balances: readonly AccountBalance[]): void {
    const added = balances.filter(({ account }) => !this.#homes.has(account));
    if (added.length === 0) return;
    const all = [...this.#homes, ...added.map(({ account, home }) => [account, home] as const)];
    this.#homes.clear();
    for (const [account, home] of all.sort(([a], [b]) => compareNatural(a, b))) this.#homes.set(account, home);
  }

  /** Those of `servers` that run, in natural order. */
  running(servers: readonly NodeId[] = this.servers): NodeId[] {
    return servers.filter((server) => this.isRunning(server));
  }

  isLinked(server: NodeId): boolean {
    return this.allowedLinks(server).length > 0;
  }

  /** The servers a server may be linked to, running or not. */
  allowedLinks(server: NodeId): readonly NodeId[] {
    return this.#links.get(server) ?? [];
  }

  /** The running servers a server is meant to be linked to now. */
  linksOf(server: NodeId): NodeId[] {
    const allowed = this.allowedLinks(server);
    return allowed.filter(
      (peer) => peer !== server && this.isRunning(peer) && this.allowedLinks(peer).includes(server),
    );
  }

  /**
   * Gives every server the links that `allowed` names. Links are cut before others are added, so that no block takes a
   * path that exists neither before nor after. Waits until the links are up and linked servers hold the same chain.
   * Rejects with `SynodError`, naming the server, if one runs but does not respond.
   */
  async setLinks(allowed: (server: NodeId) => readonly NodeId[]): Promise<void> {
    const isSo = (server: NodeId) => sameNames(this.allowedLinks(server), allowed(server)) && this.#hasLinks(server);
    const changed = this.servers.filter((server) => !isSo(server));
    if (changed.length === 0) return;
    await this.tellLinks(changed, (server) =>
      allowed(server).filter((peer) => this.#links.get(server)?.includes(peer)),
    );
    await this.tellLinks(changed, allowed);
    for (const server of changed) this.#links.set(server, allowed(server));
    await this.settle(this.running());
  }

  /**
   * Waits until these servers have their intended links, and each has the blocks that its linked peers held at that
   * point. Ignores a server that exits meanwhile, and its blocks. Rejects with `SynodError` `unavailable` if either
   * step takes longer than `withinMs`.
   */
  async settle(servers: readonly NodeId[], withinMs = waitLimitMs): Promise<void> {
    await this.board.until(servers, (_, server) => this.#hasLinks(server), 'connect', withinMs);
    const heightOf = (server: NodeId) => this.board.get(server)?.status.height ?? 0;
    const goals = new Map(servers.map((server) => [server, Math.max(0, ...this.linksOf(server).map(heightOf))]));
    const hasAllOf = (height: number, peer: NodeId, goal: number) => height >= Math.min(goal, heightOf(peer));
    await this.board.until(
      servers,
      ({ status }, server) => this.linksOf(server).every((peer) => hasAllOf(status.height, peer, goals.get(server)!)),
      'catch up',
      withinMs,
    );
  }

  /** Waits until these servers have committed the block of this height. */
  async reached(height: number, servers: readonly NodeId[]): Promise<void> {
    await this.board.until(servers, ({ status }) => status.height >= height, `reach block ${height}`, waitLimitMs);
  }

  /** Streams a server's reports from its current address. */
  protected reportsOf(server: NodeId, signal: AbortSignal): AsyncIterable<ServerReport> {
    return this.ledger.watchStatus(server, signal);
  }

  /** Adopts the links that a server was found with as its intended links. */
  protected foundLinks(server: NodeId, peers: readonly NodeId[]): void {
    this.#links.set(server, peers);
  }

  /** Sends the allowed links to those of `servers` that are running. */
  protected async tellLinks(servers: readonly NodeId[], allowed: (server: NodeId) => readonly NodeId[]): Promise<void> {
    await Promise.all(
      this.running(servers).map((server) => naming(server, this.admin(server).setLinks(allowed(server)))),
    );
  }

  /** The running server with the longest chain, if that has blocks whose accounts are not learned yet. */
  #tallest(): NodeId | undefined {
    const heightOf = (server: NodeId): number => this.board.get(server)?.status.height ?? 0;
    const ahead = this.running().filter((server) => heightOf(server) > this.#learnedHeight);
    return ahead.sort((a, b) => heightOf(b) - heightOf(a))[0];
  }

  /** Whether a server reports its intended links. Another client may have cut some. */
  #hasLinks(server: NodeId): boolean {
    return !this.isRunning(server) || this.board.get(server)?.status.connected.join() === this.linksOf(server).join();
  }
}

function sameNames(a: readonly NodeId[], b: readonly NodeId[]): boolean {
  return a.length === b.length && a.every((name) => b.includes(name));
}
