import { invariant, quorumSize, SynodError, type MachineDefinition, type NodeId, type Random } from '@synod/kernel';
import { noBallot, paxosKeys } from '@synod/paxos';
import { ledgerRecordCodec, type LedgerRecord } from '../encoding/records.js';
import { nodesUpTo, Simulation, type SimulationOptions } from '@synod/simulator';
import { Disturbances } from '@synod/simulator/internal/excuses';
import type { Account } from '../state/accounts.js';
import { LedgerAudit } from '../ledger-audit.js';
import { ledgerMachine } from '../machine.js';
import type { LedgerOptions } from '../options.js';
import type { LedgerBlock, LedgerCommand, LedgerProtocol, LedgerResult, LedgerStatus } from '../protocol.js';
import type { AccountId, LoggedTransfer } from '../transfer.js';
import { asEarlierRelease } from './earlier-release.js';
import { FailureCauses } from './failure-causes.js';
import { WholeGroups } from './simulated-groups.js';
import { WallClocks } from './wall-clocks.js';

type Result<T extends LedgerResult['type']> = Extract<LedgerResult, { type: T }>;

export interface BankOptions
  extends
    Pick<SimulationOptions<LedgerProtocol>, 'network' | 'disk' | 'probe'>,
    Partial<Pick<LedgerOptions, 'queueRounds' | 'commitIntervalMs' | 'timing' | 'limits'>> {
  readonly seed?: number;
  /** The names of the servers. Default: S1 to S5. */
  readonly servers?: readonly NodeId[];
  /** The servers that will be replaced, in order. Each gets a spare node. */
  readonly replacements?: readonly NodeId[];
  /** The servers that run release 0.3.0 until `upgrade`. */
  readonly outdated?: readonly NodeId[];
  /** The configured accounts. By default each server has one, with the server's name and a balance of 100. */
  readonly accounts?: readonly Account[];
  /** @internal */
  readonly slowLinks?: SimulationOptions<LedgerProtocol>['slowLinks'];
}

export const genesis = '0'.repeat(64);

/** How long a server is down for its upgrade. */
const upgradeMs = 20;

/** @internal */
export interface Payment {
  readonly entry: LoggedTransfer;
  readonly chainTime: number | undefined;
}

/**
 * A simulated ledger with an audit. A broken invariant ends the run as soon as it is noticed. Here a *server* is a
 * member of the cluster, such as `S2`. A *node* is the simulated machine that acts as that server: at first the one of
 * the same name, and after a replacement a spare, such as `S2+1`.
 */
export class SimulatedBank {
  readonly servers: readonly NodeId[];
  readonly accounts: readonly Account[];
  readonly simulation: Simulation<LedgerProtocol>;
  readonly audit: LedgerAudit;
  readonly clocks: WallClocks;
  /**
   * @internal The transfers that clients know to be executed, each with the time of the chain when they first learned
   * that. A server's transfers are removed when it is replaced.
   */
  readonly payments = new Map<string, Payment>();
  /** @internal */
  readonly groups = new WholeGroups();
  readonly disturbances = new Disturbances();
  readonly causes = new FailureCauses(this);
  /** How often each node has started. */
  readonly lives = new Map<NodeId, number>();
  /** Called at the first commit of each block that replaces a server. */
  onReplaced: (server: NodeId) => void = () => {};
  /** Called once for each block, at its first commit on any server. */
  onBlock: (block: LedgerBlock) => void = () => {};
  /**
   * The nodes that have release 0.3.0 installed. `#startedOutdated` holds the nodes whose last start used that release.
   */
  readonly #outdated: Set<NodeId>;
  readonly #startedOutdated = new Set<NodeId>();
  readonly #isAlwaysDated: boolean;
  /** The identity of each node's original disk. */
  readonly #identities = new Map<NodeId, string | undefined>();
  /** Maps each replaced server to the simulated node that acts as that server, according to the longest chain. */
  readonly #current = new Map<NodeId, NodeId>();
  readonly #spares: ReadonlyMap<NodeId, NodeId>;
  readonly #replacing = new Map<NodeId, NodeId>();
  readonly #random: Random;
  /** The node that `abandon` has stopped permanently, if any. */
  #abandoned: NodeId | undefined;

  constructor(options: BankOptions = {}) {
    const {
      seed = 1,
      servers = nodesUpTo(5),
      replacements = [],
      outdated = [],
      accounts,
      network,
      slowLinks,
      disk,
      probe,
      ...ledger
    } = options;
    this.#spares = new Map(replacements.map((server, i) => [`${server}+${i + 1}`, server]));
    this.servers = servers;
    this.accounts = accounts ?? this.servers.map((id) => ({ id, home: id, initial: 100n }));
    this.audit = new LedgerAudit(this.accounts);
    this.clocks = new WallClocks(seed, servers, () => this.simulation.now);
    this.#outdated = new Set(outdated);
    this.#isAlwaysDated = outdated.length === 0;
    this.simulation = new Simulation<LedgerProtocol>({
      seed,
      nodes: this.servers,
      spares: this.#spares,
      disturbances: this.disturbances,
      network,
      slowLinks,
      disk,
      probe,
      definition: (node, random) => {
        this.lives.set(node, (this.lives.get(node) ?? 0) + 1);
        return this.#define(node, {
          ...ledger,
          self: this.#nameOf(node),
          members: this.servers,
          accounts: this.accounts,
          genesis,
          random,
          replacement: this.#spares.has(node),
          onMember: (server, { address }) => this.simulation.direct(node, server, address),
          partialBytesFrom: (peer) => slowLinks?.partialBytes(this.nodeOf(peer), node) ?? 0,
        });
      },
      observer: (node) => ({
        stepped: (_input, { persist, send }) => {
          for (const { message } of send) if (message.type === 'prepare') this.clocks.prepared(message.ballot);
          if (this.#hasLostDisk(node)) return;
          this.groups.stepped(node, { persist });
          for (const { value } of persist) {
            if (value?.kind === 'block') this.#committed(node, value.block);
            else if (value?.kind === 'head') this.audit.stands(this.#nameOf(node), value.height, value.hash);
          }
        },
        released: ({ persist }) => {
          // The audit ignores the log entries of a node that has lost its disk or was replaced, because they count as
          // lost.
          if (this.#hasLostDisk(node) || this.nodeOf(this.#nameOf(node)) !== node) return;
          for (const { value } of persist) if (value?.kind === 'entry') this.audit.logged(value.entry);
        },
      }),
      expected: (error, node) => error instanceof SynodError && this.#mayEnd(node, error.code),
      former: (node, from) => this.#meet(node, from),
      check: () => invariant(this.audit.problems.length === 0, this.audit.problems.join('\n')),
    });
    this.#random = this.simulation.random('farewell');
    this.simulation.start();
    while (!this.states().every(({ ready }) => ready)) this.simulation.run({ for: 50 });
    for (const server of servers) this.#identities.set(server, this.#disk(server));
    slowLinks?.begin(this.simulation);
  }

  #define(node: NodeId, options: LedgerOptions): MachineDefinition<LedgerProtocol> {
    if (this.#outdated.has(node)) {
      this.#startedOutdated.add(node);
      return asEarlierRelease(ledgerMachine(options), () => {
        invariant(this.nodeOf(options.self) !== node, `${node} is sent a block with a time, which it cannot read`);
      });
    }
    this.#startedOutdated.delete(node);
    const isUpgraded = (server: NodeId): boolean =>
      this.isUp(server) && !this.#startedOutdated.has(this.nodeOf(server));
    return ledgerMachine({
      ...options,
      wallClock: () => this.clocks.read(options.self),
      allReadTimes: () => this.#isAlwaysDated || this.servers.every(isUpgraded),
    });
  }

  /** @internal Records that a client got the answer that a transfer was executed. */
  acknowledged(entry: LoggedTransfer): void {
    this.audit.acknowledged(entry);
    const key = `${entry.owner}/${entry.sequence}`;
    if (!this.payments.has(key)) this.payments.set(key, { entry, chainTime: this.audit.chain.at(-1)?.time });
  }

  /** Whether the last start of a node was with release 0.3.0. */
  isOutdated(node: NodeId): boolean {
    return this.#startedOutdated.has(node);
  }

  /**
   * Installs the current release on a server's original node, and restarts that node if it is up and has its disk.
   * Returns false, and does nothing, if the node has that release already.
   */
  upgrade(server: NodeId): boolean {
    const { simulation } = this;
    if (!this.#outdated.delete(server)) return false;
    if (!simulation.isUp(server) || this.#hasLostDisk(server)) return true;
    this.#crash(server, upgradeMs);
    simulation.after(upgradeMs, () => {
      if (simulation.isCrashed(server) && server !== this.#abandoned) simulation.restart(server);
    });
    return true;
  }

  /**
   * Whether the server's disk is gone, damaged or abandoned, or has lost writes. The server may still run and answer,
   * so callers must ignore it. Data held only on that disk counts as lost.
   */
  isLost(server: NodeId): boolean {
    return this.#hasLostDisk(this.nodeOf(server));
  }

  #hasLostDisk(node: NodeId): boolean {
    if (node === this.#abandoned) return true;
    const { damaged, cut } = this.simulation.disk(node);
    return damaged || cut || (this.#identities.has(node) && this.#disk(node) !== this.#identities.get(node));
  }

  /** The servers that still have their disk. */
  get surviving(): readonly NodeId[] {
    return this.servers.filter((server) => !this.isLost(server));
  }

  /**
   * The healthy servers: those that run on their own intact disk, and are not being replaced. A replacement counts once
   * it has stored the block that names it.
   */
  get firm(): readonly NodeId[] {
    return this.surviving.filter((server) => {
      const node = this.nodeOf(server);
      if (this.simulation.disk(node).swapped) return false;
      return (
        !this.#replacing.has(server) && (!this.#spares.has(node) || this.#ownDisk(node)?.standing === 'established')
      );
    });
  }

  /**
   * The simulated node that currently acts as this server: the original one, or its latest replacement in the chain.
   */
  nodeOf(server: NodeId): NodeId {
    return this.#current.get(server) ?? server;
  }

  isUp(server: NodeId): boolean {
    return this.simulation.isUp(this.nodeOf(server));
  }

  /**
   * Starts to replace a server by its next spare node, after crashing it or cutting it off. Calls `done` when a server
   * confirms the replacement. Returns whether it could start.
   */
  replace(server: NodeId, how: { readonly cutOff: boolean; readonly rebootMs: number }, done: () => void): boolean {
    const { simulation } = this;
    const next = [...this.#spares].find(([node, name]) => name === server && !this.lives.has(node))?.[0];
    const others = this.firm.filter((other) => other !== server);
    if (next === undefined || this.#replacing.has(server) || others.length < quorumSize(this.servers.length))
      return false;
    if (this.runsBackup) return false;
    const old = this.nodeOf(server);
    if (how.cutOff) this.#cutOff(old);
    else if (simulation.isUp(old)) this.#crash(old, Number.POSITIVE_INFINITY);
    this.#replacing.set(server, next);
    simulation.restart(next);
    simulation.after(how.rebootMs, () => {
      if (!simulation.isUp(next)) return;
      this.#crash(next, how.rebootMs);
      simulation.after(how.rebootMs, () => {
        if (simulation.isCrashed(next) && next !== this.#abandoned) simulation.restart(next);
      });
    });
    this.#ask(server, next, done);
    return true;
  }

  /**
   * Stops a server permanently, so that its promises and accepted blocks are lost. Does nothing and returns false if
   * the server is not healthy, if a majority needs it, or if a replacement is in progress.
   */
  abandon(server: NodeId): boolean {
    const { firm } = this;
    if (!this.allReplaced || !firm.includes(server) || firm.length <= quorumSize(this.servers.length)) return false;
    this.#abandoned = this.nodeOf(server);
    if (this.isUp(server)) this.simulation.crash(this.#abandoned);
    return true;
  }

  /** Whether any node runs on an outdated backup in place of its own disk. */
  get runsBackup(): boolean {
    return this.simulation.nodes.some((node) => this.simulation.disk(node).swapped && this.simulation.disk(node).cut);
  }

  /** Whether no replacement is in progress. */
  get allReplaced(): boolean {
    return this.#replacing.size === 0;
  }

  #crash(node: NodeId, forMs: number): void {
    this.simulation.recordFault({ kind: 'crash', node, forMs });
    this.simulation.crash(node);
  }

  #cutOff(node: NodeId): void {
    const { simulation } = this;
    const others = simulation.nodes.filter((other) => other !== node);
    simulation.recordFault({ kind: 'partition', groups: [[node], others], forMs: Number.POSITIVE_INFINITY });
    for (const other of others) {
      simulation.cut(node, other);
      simulation.cut(other, node);
    }
  }

  /** Requests the replacement from one server after another until it succeeds, as an operator would. */
  #ask(server: NodeId, next: NodeId, done: () => void, turn = 0): void {
    const { simulation } = this;
    const disk = this.#disk(next);
    const asked = this.servers.filter((other) => other !== server);
    const node = this.nodeOf(asked[turn % asked.length]!);
    simulation.after(1000, () => {
      if (this.#replacing.get(server) === next) this.#ask(server, next, done, turn + 1);
    });
    if (disk === undefined || !simulation.isUp(node)) return;
    this.#identities.set(next, this.#disk(next));
    simulation.invoke(node, { type: 'replace', change: { server, disk, address: next } }, (result) => {
      if (result.type !== 'replaced' || this.#replacing.get(server) !== next) return;
      invariant(this.nodeOf(server) === next, `${server} is replaced when it is said so`);
      this.#replacing.delete(server);
      done();
    });
  }

  #committed(node: NodeId, block: LedgerBlock): void {
    const isNew = block.height > this.audit.chain.length;
    this.audit.committed(this.#nameOf(node), block);
    if (!isNew) return;
    invariant(block.time !== undefined || !this.#isAlwaysDated, `block ${block.height} has no time`);
    this.clocks.check(block, quorumSize(this.servers.length));
    this.onBlock(block);
    if (!block.change) return;
    for (const [key, { entry }] of this.payments) {
      // Stop tracking the replaced server's payments: each is either in a block already, or lost with the old disk.
      if (entry.owner === block.change.server) this.payments.delete(key);
    }
    this.#current.set(block.change.server, block.change.address);
    this.onReplaced(block.change.server);
  }

  #mayEnd(node: NodeId, code: string): boolean {
    const server = this.#nameOf(node);
    if (this.#hasLostDisk(node) && (code === 'disk_lost' || code === 'disk_cut')) return true;
    // To a peer that knows only the replacement, the former disk looks like a lost one.
    return this.nodeOf(server) !== node && (code === 'replaced' || code === 'disk_lost');
  }

  /**
   * Called when `node` hears from the node `from`, but knows another node under the server name of `from`. If the chain
   * says that `from` acts as that server, and `node` belongs to a different server, redirects `node` to `from`.
   * Otherwise returns the message, if any, that tells `from` that it was replaced.
   */
  #meet(node: NodeId, from: NodeId): LedgerProtocol['message'] | undefined {
    const server = this.#nameOf(from);
    if (this.nodeOf(server) !== from || this.#nameOf(node) === server) return this.#farewell(from);
    this.simulation.direct(node, server, from);
    return undefined;
  }

  /**
   * Builds the message that tells an old node that it was replaced: at random, either the identity of the new disk or
   * the latest blocks. Returns undefined for a node that was not replaced, such as a spare that still waits for its
   * block.
   */
  #farewell(node: NodeId): LedgerProtocol['message'] | undefined {
    const server = this.#nameOf(node);
    const { chain } = this.audit;
    const changes = chain.filter((block) => block.change?.server === server);
    const isFormer = node === server || changes.some(({ change }) => change!.address === node);
    const last = changes.at(-1);
    if (!isFormer || !last?.change || last.change.address === node) return undefined;
    if (this.#random() < 0.5) {
      return { type: 'acquainted', ballot: noBallot, height: last.height, identity: last.change.disk };
    }
    return { type: 'blocks', ballot: noBallot, height: chain.length, blocks: chain.slice(-50) };
  }

  #nameOf(node: NodeId): NodeId {
    return this.#spares.get(node) ?? node;
  }

  #disk(node: NodeId): string | undefined {
    return this.#ownDisk(node)?.identity;
  }

  #ownDisk(node: NodeId): Extract<LedgerRecord, { kind: 'identity' }> | undefined {
    const bytes = this.simulation.durable(node).get(paxosKeys.identity);
    const record = bytes && ledgerRecordCodec.decode(paxosKeys.identity, bytes);
    return record?.kind === 'identity' ? record : undefined;
  }

  /** The name as the chain spells it, once a block has opened one of its Unicode forms. */
  spelled(name: AccountId): AccountId {
    const forms = new Set([name.normalize('NFC'), name.normalize('NFD')]);
    const opened = [...forms].filter((form) => this.audit.homeOf(form) !== undefined);
    invariant(opened.length <= 1, `two Unicode forms of ${name} have opened two accounts`);
    return opened[0] ?? name;
  }

  home(account: AccountId): NodeId {
    const home = this.audit.homeOf(account);
    invariant(home !== undefined, `${account} is an account`);
    return home;
  }

  /** Runs a command on a server, and advances the simulation until it is answered. */
  ask<T extends LedgerResult['type']>(server: NodeId, command: LedgerCommand, type: T, within = 10_000): Result<T> {
    let answer: LedgerResult | undefined;
    this.simulation.invoke(this.nodeOf(server), command, (result) => (answer = result));
    this.simulation.runUntil(() => answer !== undefined, {
      within,
      goal: `the answer of ${server} to ${command.type}`,
    });
    invariant(answer?.type === type, `${server} answers ${command.type} with ${type}, not ${answer?.type}`);
    return answer as Result<T>;
  }

  /** The status of each surviving server. Advances the simulation. */
  states(): LedgerStatus[] {
    return this.surviving.map((server) => this.ask(server, { type: 'status' }, 'status').status);
  }
}
