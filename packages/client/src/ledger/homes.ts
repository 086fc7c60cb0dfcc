import { SynodError, type NodeId } from '@synod/kernel';
import type { AccountId, AccountSelection, BalanceMap, NewAccount } from '@synod/ledger';
import type { CallOptions } from '@synod/transport/client';
import { Deadline } from '../calls/deadline.js';
import { firstAnswer } from '../routing/first-answer.js';
import type { ServerLink } from '../routing/server-link.js';
import type { Servers } from '../routing/servers.js';
import { LookupTimeout } from '../calls/lookup-timeout.js';
import { AccountBatches } from './account-batches.js';
import { askAnyServer } from './any-server.js';

/** How long a server that has refused a transfer may take to return the homes of the accounts. */
const waitLimitMs = 2_000;
/** The time limit of a lookup that makes the server catch up. It is longer than a server waits for a majority. */
const catchUpMs = 5_000;
/** The first lookup also asks for a page of this many accounts. In a small ledger, that is all of them. */
const firstPage = 1000;
/** No account has a longer name. */
const maxNameLength = 128;

/** Knows the home server of each account. It looks a home up when that is first needed. */
export class Homes {
  readonly #servers: Servers;
  readonly #homes = new Map<AccountId, NodeId>();
  /** The exact names of the accounts that the caller writes in another Unicode form. */
  readonly #exactNames = new Map<string, AccountId>();
  /** The last lookup of a sender that is in flight, by the normal form of its name. */
  readonly #senderLookups = new Map<string, Promise<ServerLink>>();
  readonly #lookupTimeout = new LookupTimeout();
  readonly #known = new AccountBatches((accounts) => {
    const limit = this.#homes.size === 0 ? firstPage : undefined;
    return this.#lookupTimeout.within((options) => this.anyBalanceMap(options, { accounts, limit }));
  });
  readonly #caughtUp = new AccountBatches((accounts) =>
    this.anyBalanceMap({ timeoutMs: catchUpMs }, { accounts, catchUp: true }),
  );
  /** The servers that are known to keep memos, or are being asked. */
  readonly #memoChecks = new WeakMap<ServerLink, Promise<void> | 'passed'>();
  /** The searches in flight for the addresses of home servers, by server id. */
  readonly #looking = new Map<NodeId, Promise<ServerLink>>();

  constructor(servers: Servers) {
    this.#servers = servers;
  }

  /** Returns an account's name as the ledger spells it. That spelling is known once the account's home is. */
  exactName(account: AccountId): AccountId {
    return this.#exactNames.get(account) ?? account;
  }

  /** The home of an account, if it is known already. */
  known(account: AccountId): ServerLink | undefined {
    const home = this.#homeOf(account);
    return home === undefined ? undefined : this.#servers.at(home);
  }

  /**
   * Returns the home of an account. Concurrent callers share one lookup. If the account may be hidden from this client,
   * it returns the server that answered the lookup, which will refuse the request and log the refusal.
   */
  async of(account: AccountId): Promise<ServerLink> {
    const home = await this.idOf(account);
    return this.#servers.at(home) ?? this.#find(home);
  }

  /** Like `of`, but it does not look for that server, which may be down. */
  async idOf(account: AccountId): Promise<NodeId> {
    let home: NodeId | undefined;
    if (this.#homeOf(account) === undefined && typeof account === 'string' && account.length <= maxNameLength) {
      let map = await this.#known.join(account);
      // The server that answered may lack the block that opened the account, so a second request makes a server catch
      // up. Only that request needs a majority.
      const mayBeVisible = !map.partial || inAnotherForm(account, map) !== undefined;
      if (!this.#homes.has(account) && mayBeVisible && map.total !== undefined) {
        map = await this.#caughtUp.ask(account);
        // Only now is it certain that no account has exactly this name. Earlier releases could open both forms.
        const meant = this.#homes.has(account) ? undefined : inAnotherForm(account, map);
        if (meant !== undefined) this.#exactNames.set(account, meant);
      }
      if (map.partial) home = map.server;
    }
    home = this.#homeOf(account) ?? home;
    if (home === undefined) throw new SynodError('unknown_account', `there is no account '${account}'`);
    return home;
  }

  /**
   * Like `known`, but returns undefined while an earlier transfer of the account still looks up the home, perhaps under
   * another Unicode form of the name. A later transfer would otherwise overtake it.
   */
  knownForSender(account: AccountId): ServerLink | undefined {
    const isBehindLookup = this.#senderLookups.size > 0 && this.#senderLookups.has(normalForm(account));
    return isBehindLookup ? undefined : this.known(account);
  }

  /** Like `of`, but the lookups of one account end in the order of their calls, so that its transfers stay in order. */
  ofSender(account: AccountId): Promise<ServerLink> {
    const name = normalForm(account);
    const earlier = this.#senderLookups.get(name);
    const own = this.of(account);
    const lookup = earlier ? Promise.allSettled([earlier, own]).then(() => own) : own;
    this.#senderLookups.set(name, lookup);
    const forget = (): void => {
      if (this.#senderLookups.get(name) === lookup) this.#senderLookups.delete(name);
    };
    lookup.then(forget, forget);
    return lookup;
  }

  /** Asks a server for an account's home, after it has refused a request because it is not that home. */
  async relearn(link: ServerLink, account: AccountId): Promise<void> {
    this.#remember(link, await link.calls.ledger.balanceMap({ timeoutMs: waitLimitMs }, { accounts: [account] }));
  }

  /** Records the account that a server returned for a request to open the name `asked`. */
  learn({ id, home }: NewAccount, asked: string): void {
    this.#homes.set(id, home);
    if (id !== asked) this.#exactNames.set(asked, id);
  }

  /** Returns the balances of all accounts, or of a selection, from the first server that answers. */
  anyBalanceMap(options: CallOptions, selection?: AccountSelection): Promise<BalanceMap> {
    return askAnyServer(this.#servers, options, async (link, rest) => {
      const map = await link.calls.ledger.balanceMap(rest, selection);
      this.#remember(link, map);
      return map;
    });
  }

  /**
   * A server up to 0.2.0 would execute a transfer and drop its memo, so each server is asked once. Returns undefined if
   * it is known to keep memos, and otherwise a check that rejects with `SynodError`.
   */
  checkMemos(link: ServerLink): Promise<void> | undefined {
    const known = this.#memoChecks.get(link);
    if (known) return known === 'passed' ? undefined : known;
    const check = this.#lookupTimeout
      .within((options) =>
        firstAnswer([link], options, ({ calls }, rest) => calls.ledger.balanceMap(rest, { limit: 0 })),
      )
      .then(({ server, total }) => {
        const problem = `${server} runs a release up to 0.2.0, which has no memos: upgrade all servers; nothing was done`;
        if (total === undefined) throw new SynodError('refused', problem);
        this.#memoChecks.set(link, 'passed');
      });
    this.#memoChecks.set(link, check);
    check.catch(() => this.#memoChecks.delete(link));
    return check;
  }

  /** The check that transfers to this server wait for, if one is in flight. */
  memoCheck(link: ServerLink): Promise<void> | undefined {
    const known = this.#memoChecks.get(link);
    return known === 'passed' ? undefined : known;
  }

  #homeOf(account: AccountId): NodeId | undefined {
    return this.#homes.get(this.exactName(account));
  }

  #find(home: NodeId): Promise<ServerLink> {
    let looking = this.#looking.get(home);
    if (!looking) {
      looking = this.#lookupTimeout
        .within(({ timeoutMs = 0 }) => this.#servers.named(home, new Deadline({ timeoutMs }, timeoutMs), timeoutMs))
        .finally(() => this.#looking.delete(home));
      this.#looking.set(home, looking);
    }
    return looking;
  }

  #remember(link: ServerLink, { server, balances }: BalanceMap): void {
    this.#servers.isCalled(link, server);
    for (const { account, home } of balances) this.#homes.set(account, home);
  }
}

/** The account in the map whose name differs only in its Unicode form. Like a server, it prefers NFC. */
function inAnotherForm(name: string, { balances }: BalanceMap): AccountId | undefined {
  const normal = name.normalize('NFC');
  const names = balances.map(({ account }) => account);
  return names.includes(normal) ? normal : names.find((account) => account.normalize('NFC') === normal);
}

/** Accepts any value, because a caller may pass anything as a name. The lookup refuses an invalid one later. */
function normalForm(name: AccountId): string {
  return String(name).normalize('NFC');
}
