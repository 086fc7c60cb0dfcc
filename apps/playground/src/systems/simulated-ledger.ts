import { compareNatural, invariant, quorumSize, SynodError, type Input, type NodeId } from '@synod/kernel';
import type {
  AccountBalance,
  AccountId,
  LedgerCommand,
  LedgerProtocol,
  LedgerResult,
  TransferCommand,
} from '@synod/ledger';
import { waitLimitMs, type PlayedCluster, type PlayedLedger } from '@synod/ledger/internal/set-play';
import type { Host } from '../run/system.js';

type Result<Type> = Extract<LedgerResult, { type: Type }>;
type Done = (result: LedgerResult) => void;

interface Surroundings {
  /** The height of the chain on a server's disk. */
  readonly heightOf: (server: NodeId) => number;
  /** Sends a transfer as that of a client, so that it is shown and audited. */
  readonly transfer: (home: NodeId, command: TransferCommand, done: Done) => void;
}

/** The simulated servers as the cluster on which `SetPlay`, the player of `synod run`, plays a set. */
export class SimulatedLedger implements PlayedCluster {
  readonly majority: number;
  homes: ReadonlyMap<AccountId, NodeId>;
  readonly #host: Host<LedgerProtocol>;
  readonly #surroundings: Surroundings;
  /** The peers whose links each server has noticed to be up. */
  readonly #noticed = new Map<NodeId, Set<NodeId>>();
  /** The servers that may have links. */
  #enabled: readonly NodeId[];

  constructor(host: Host<LedgerProtocol>, surroundings: Surroundings) {
    this.#host = host;
    this.#surroundings = surroundings;
    this.majority = quorumSize(host.servers.length);
    this.homes = new Map(host.servers.map((server) => [server, server]));
    this.#enabled = host.servers;
  }

  readonly ledger: PlayedLedger = {
    balance: async (account) =>
      (await this.#ask(this.#homeOf(account), { type: 'balance', account }, 'balance')).balance,
    balanceMap: async (server) => (await this.#ask(server, { type: 'balance-map' }, 'balance-map')).map,
    log: async (server, { after }) => (await this.#ask(server, { type: 'log', after }, 'log')).log,
    attemptQueue: (account, gather) =>
      this.#ask(this.#homeOf(account), { type: 'attempt-queue', account, gather }, 'queue'),
    transfer: async (transfer, { short, gather }) => {
      const command = { type: 'transfer', transfer, short, gather, durability: 'local' } as const;
      return (await this.#ask(this.#homeOf(transfer.from), command, 'outcome')).outcome;
    },
  };

  /** Called when a server starts, because its new process has no links. */
  started(server: NodeId): void {
    this.#noticed.set(server, new Set());
  }

  stepped(server: NodeId, input: Input<LedgerProtocol>): void {
    if (input.kind !== 'link') return;
    const peers = this.#noticed.get(server)!;
    if (input.up) peers.add(input.peer);
    else peers.delete(input.peer);
  }

  addAccounts(balances: readonly AccountBalance[]): void {
    const all = [...this.homes, ...balances.map(({ account, home }) => [account, home] as const)];
    this.homes = new Map(all.sort(([a], [b]) => compareNatural(a, b)));
  }

  isRunning(server: NodeId): boolean {
    return this.#host.simulation.isUp(server);
  }

  setLinks(allowed: (server: NodeId) => readonly NodeId[]): Promise<void> {
    const { servers, faults } = this.#host;
    this.#enabled = servers.filter((server) => allowed(server).length > 0);
    faults.setLinks((a, b) => allowed(a).includes(b) && allowed(b).includes(a));
    return this.settle(servers);
  }

  /** Gives a server links to all others that have any, or takes all its links away. */
  setConnected(server: NodeId, isConnected: boolean): Promise<void> {
    const others = this.#enabled.filter((other) => other !== server);
    const linked = isConnected ? [...others, server] : others;
    return this.setLinks((other) => (linked.includes(other) ? linked : []));
  }

  async settle(servers: readonly NodeId[]): Promise<void> {
    const { heightOf } = this.#surroundings;
    await this.#untilAll(servers, 'connect', (server) => {
      const noticed = this.#noticed.get(server)!;
      const peers = this.#linksOf(server);
      return noticed.size === peers.length && peers.every((peer) => noticed.has(peer));
    });
    await this.#untilAll(servers, 'catch up', (server) => {
      return this.#linksOf(server).every((peer) => heightOf(server) >= heightOf(peer));
    });
  }

  reached(height: number, servers: readonly NodeId[]): Promise<void> {
    return this.#untilAll(servers, `reach block ${height}`, (server) => this.#surroundings.heightOf(server) >= height);
  }

  /** Asks a server that is linked to a majority, so that no opening is left behind in the log of another. */
  async openAccount(id: AccountId, home: NodeId): Promise<void> {
    const hasMajority = (one: NodeId): boolean => this.isRunning(one) && this.#linksOf(one).length + 1 >= this.majority;
    const server = this.#host.servers.find(hasMajority);
    if (server === undefined) throw new SynodError('no_quorum', 'no majority of the servers is connected');
    await this.#ask(server, { type: 'open', accounts: [{ id, home }] }, 'opened');
    await this.settle(this.#host.servers);
    this.addAccounts((await this.ledger.balanceMap(server)).balances);
  }

  #linksOf(server: NodeId): NodeId[] {
    const { servers, faults } = this.#host;
    return servers.filter((peer) => peer !== server && this.isRunning(peer) && !faults.isCut(server, peer));
  }

  /** Leaves out the servers that are down. */
  async #untilAll(servers: readonly NodeId[], goal: string, holds: (server: NodeId) => boolean): Promise<void> {
    const lagging = (): NodeId[] => servers.filter((server) => this.isRunning(server) && !holds(server));
    const hasHeld = await this.#host.tasks.until(() => lagging().length === 0, waitLimitMs);
    if (!hasHeld) throw unavailable(`${lagging().join(', ')} did not ${goal} within ${waitLimitMs / 1_000} s`);
  }

  #homeOf(account: AccountId): NodeId {
    const home = this.homes.get(account);
    invariant(home !== undefined, `a set skips the transfers of ${account}, which is no account`);
    return home;
  }

  async #ask<Type extends LedgerResult['type']>(
    server: NodeId,
    command: LedgerCommand,
    type: Type,
  ): Promise<Result<Type>> {
    const { simulation, faults, tasks } = this.#host;
    if (!this.isRunning(server)) throw unavailable(`${server} is down`);
    const answers: LedgerResult[] = [];
    const done: Done = (result) => {
      if (!faults.isSilent(server)) answers.push(result);
    };
    if (command.type === 'transfer') this.#surroundings.transfer(server, command, done);
    else simulation.invoke(server, command, done);
    // A round waits for a silent server as long as the limit, and then says which one it was.
    await tasks.until(() => answers.length > 0 || !this.isRunning(server), 2 * waitLimitMs);
    const [answer] = answers;
    if (!answer) throw unavailable(`${server} ${this.isRunning(server) ? 'did not answer' : 'went down'}`);
    if (answer.type === 'error') throw answer.error;
    invariant(answer.type === type, `${server} answers ${command.type} with ${type}`);
    return answer as Result<Type>;
  }
}

function unavailable(problem: string): SynodError {
  return new SynodError('unavailable', problem, { definite: false });
}
