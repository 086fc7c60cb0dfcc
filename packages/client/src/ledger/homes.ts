import { SynodError, type NodeId } from '@synod/kernel';
import type { AccountId, BalanceMap } from '@synod/ledger';
import type { CallOptions } from '@synod/transport/client';
import { Deadline } from '../calls/deadline.js';
import { firstAnswer } from '../routing/first-answer.js';
import type { ServerLink } from '../routing/server-link.js';
import type { Servers } from '../routing/servers.js';
import { LookupTimeout } from '../calls/lookup-timeout.js';

/** How long a server that has refused a transfer may take to return the homes of the accounts. */
const waitLimitMs = 2_000;

/** Which server executes which account: learned when first needed. */
export class Homes {
  readonly #servers: Servers;
  readonly #homes = new Map<AccountId, NodeId>();
  readonly #patience = new LookupTimeout();
  #learning: Promise<BalanceMap> | undefined;
  /** Homes whose server is looked for. */
  readonly #looking = new Map<NodeId, Promise<ServerLink>>();

  constructor(servers: Servers) {
    this.#servers = servers;
  }

  /** The home of an account, if it is known already. */
  known(account: AccountId): ServerLink | undefined {
    const home = this.#homes.get(account);
    return home === undefined ? undefined : this.#servers.at(home);
  }

  /**
   * The home of an account. Many may ask at once; the servers are asked once. For an account that may be hidden from this
   * client it returns the server that answered, which will refuse the request and log that.
   */
  async of(account: AccountId): Promise<ServerLink> {
    let home: NodeId | undefined;
    if (!this.#homes.has(account)) {
      this.#learning ??= this.#patience
        .within((options) => this.anyBalanceMap(options))
        .finally(() => (this.#learning = undefined));
      const { partial, server } = await this.#learning;
      if (partial) home = server;
    }
    home = this.#homes.get(account) ?? home;
    if (home === undefined) throw new SynodError('unknown_account', `there is no account '${account}'`);
    return this.#servers.at(home) ?? this.#find(home);
  }

  /** The server refused because it is not the home of some account: it knows who is. */
  async relearn(link: ServerLink): Promise<void> {
    this.#remember(link, await link.calls.ledger.balanceMap({ timeoutMs: waitLimitMs }));
  }

  /** Every account as the first server knows it that answers. */
  anyBalanceMap(options: CallOptions): Promise<BalanceMap> {
    return firstAnswer(this.#servers.all, options, async (link, rest) => {
      const map = await link.calls.ledger.balanceMap(rest);
      this.#remember(link, map);
      return map;
    });
  }

  #find(home: NodeId): Promise<ServerLink> {
    let looking = this.#looking.get(home);
    if (!looking) {
      looking = this.#patience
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
