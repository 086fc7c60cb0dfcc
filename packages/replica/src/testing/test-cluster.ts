/// <reference lib="esnext.disposable" preserve="true" />
import { checkCluster } from '@synod/cluster/check';
import {
  readOptions,
  MemoryNetwork,
  MemoryStorage,
  SynodError,
  systemClock,
  unknownOptionCheck,
  type Clock,
  type NodeId,
  type OptionNames,
} from '@synod/kernel';
import type { MultiOptions, MultiProtocol } from '@synod/paxos/multi';
import { MemoryServer } from '../memory/memory-server.js';
import { checkLogger, memoryAddress, reportTo, tuning } from '../memory/settings.js';
import { sleep } from '../node/sleep.js';
import type { ReplicaOptions } from '../options.js';
import type { Replica } from '../replica.js';
import {
  bound,
  createMachine,
  demand,
  isCount,
  type CommandOf,
  type ResultOf,
  type StateMachine,
} from './state-machine.js';

const pollMs = 5;
const warnOfUnknownOptions = unknownOptionCheck(process);
const knownOptions: OptionNames<TestClusterOptions<StateMachine>> = {
  machine: true,
  servers: true,
  quorumTimeoutMs: true,
  snapshotEvery: true,
  codec: true,
  logger: true,
  clock: true,
};

/** Options of {@link startTestCluster}. `snapshotEvery`, `codec` and `logger` are those of `startReplica`. */
export interface TestClusterOptions<M extends StateMachine> extends Pick<
  ReplicaOptions<CommandOf<M>, unknown>,
  'snapshotEvery' | 'codec' | 'logger'
> {
  /**
   * Returns a new, empty state machine. It is called at each start of a server. Beside `apply`, and optionally
   * `snapshot` and `restore`, the object may hold whatever the test wants to look at.
   */
  readonly machine: (id: NodeId) => M;
  /** The ids of the servers, or their number: 3, the default, gives `S1`, `S2` and `S3`. */
  readonly servers?: number | readonly NodeId[];
  /** How long calls wait for a majority, in milliseconds. Default 3,000. */
  readonly quorumTimeoutMs?: number;
  /**
   * Gives the servers their time and timers, `position.time` included. Default: real time. With a `TestClock` from
   * `@synod/kernel/testing`, wrap whatever needs an election in `clock.advanceUntil`, including `startTestCluster`.
   */
  readonly clock?: Clock;
}

/**
 * Starts a cluster in this process, without ports or files. Its replicas run the production protocol with short
 * timeouts, in real time unless it is given a `clock`. Resolves when all servers are ready.
 *
 * @throws `SynodError` `config` if an option is invalid.
 *
 * @example
 * ```ts
 * import { startTestCluster } from '@synod/replica/testing';
 *
 * function counter() {
 *   let total = 0;
 *   return { apply: (amount: number) => (total += amount), total: () => total };
 * }
 *
 * await using cluster = await startTestCluster({ machine: counter });
 * cluster.crash('S1');
 * await cluster.replica('S2').submit(5);
 * await cluster.restart('S1');
 * await cluster.sync();
 * console.log(cluster.machine('S1').total()); // 5
 * ```
 */
export async function startTestCluster<M extends StateMachine>(
  options: TestClusterOptions<M>,
): Promise<TestCluster<M>> {
  warnOfUnknownOptions('startTestCluster', options, knownOptions);
  return TestCluster.start(readOptions(options, knownOptions, 'machine'));
}

type Role = Pick<MultiOptions, 'founders' | 'join'>;

/**
 * Servers in memory, which a test can crash, restart and partition. {@link startTestCluster} creates it. Except for
 * `add`, a method that gets the id of no server throws `SynodError` `unknown_server`.
 */
export class TestCluster<M extends StateMachine> {
  readonly #options: TestClusterOptions<M>;
  readonly #timeoutMs: number;
  readonly #clock: Clock;
  readonly #wallClock: () => number;
  readonly #network = new MemoryNetwork<MultiProtocol['message']>();
  readonly #servers = new Map<NodeId, { role: Role; machine: M; run: MemoryServer<CommandOf<M>, ResultOf<M>> }>();
  #groups: readonly (readonly NodeId[])[] = [];
  #addresses = 0;
  #isStopped = false;

  /** @internal */
  static async start<M extends StateMachine>(options: TestClusterOptions<M>): Promise<TestCluster<M>> {
    const cluster = new TestCluster(options);
    try {
      await cluster.#startFounders();
      return cluster;
    } catch (error) {
      await cluster.stop();
      throw error;
    }
  }

  private constructor(options: TestClusterOptions<M>) {
    const { quorumTimeoutMs = 3_000, logger, clock = systemClock } = options;
    demand(isCount(quorumTimeoutMs), 'quorumTimeoutMs', 'be a whole number of at least 1', quorumTimeoutMs);
    checkLogger(logger);
    const isClock = (['now', 'at', 'soon'] as const).every((name) => typeof clock?.[name] === 'function');
    demand(isClock, 'clock', 'have the functions now, at, soon', clock);
    const origin = Date.now() - clock.now();
    this.#clock = clock;
    this.#wallClock = clock === systemClock ? () => Date.now() : () => origin + clock.now();
    this.#options = options;
    this.#timeoutMs = quorumTimeoutMs;
  }

  async #startFounders(): Promise<void> {
    const { servers = 3 } = this.#options;
    demand(
      isCount(servers) || Array.isArray(servers),
      'servers',
      'be a number of at least 1, or a list of ids',
      servers,
    );
    const ids = typeof servers === 'number' ? Array.from({ length: servers }, (_, i) => `S${i + 1}`) : servers;
    const founders = checkServers(ids.map((id) => ({ id, address: this.#newAddress() })));
    await Promise.all(ids.map((id) => this.#start(id, { founders })));
    await Promise.all(this.replicas.map((replica) => replica.sync({ timeoutMs: Math.max(this.#timeoutMs, 30_000) })));
  }

  /** The ids of all servers, running or not. */
  get ids(): NodeId[] {
    return [...this.#servers.keys()];
  }

  /** The replicas that are running. */
  get replicas(): Replica<CommandOf<M>, ResultOf<M>>[] {
    return [...this.#servers.values()].filter(({ run }) => run.isRunning).map(({ run }) => run.replica);
  }

  /** Returns the replica from the last start of a server. After a crash it refuses calls; a restart creates another. */
  replica(id: NodeId): Replica<CommandOf<M>, ResultOf<M>> {
    return this.#server(id).run.replica;
  }

  /** Returns the state machine that the option `machine` created at the last start of a server. */
  machine(id: NodeId): M {
    return this.#server(id).machine;
  }

  /**
   * Waits for a leader, and resolves to its replica once a majority has confirmed it.
   *
   * @throws `SynodError` `no_quorum` if there is none within `quorumTimeoutMs`.
   */
  async leader(): Promise<Replica<CommandOf<M>, ResultOf<M>>> {
    const leads = (replica: Pick<Replica<never, never>, 'id' | 'status'>) => replica.status().leader === replica.id;
    const clock = this.#clock;
    for (const deadline = clock.now() + this.#timeoutMs; clock.now() < deadline; await sleep(clock, pollMs)) {
      this.#refuseIfStopped();
      for (const replica of this.replicas.filter(leads)) {
        const isConfirmed = await replica.sync({ timeoutMs: tuning.electionMs }).then(
          () => true,
          () => false,
        );
        if (isConfirmed && leads(replica)) return replica;
      }
    }
    throw new SynodError('no_quorum', `no leader was elected within ${this.#timeoutMs} ms`);
  }

  /**
   * Calls `sync` on every running replica, so that their machines include all acknowledged commands.
   *
   * @throws `SynodError` `no_quorum` if a running replica reaches no majority within `quorumTimeoutMs`.
   */
  async sync(): Promise<void> {
    await Promise.all(this.replicas.map((replica) => replica.sync()));
  }

  /**
   * Ends a server at once, as `kill -9` does. Its disk stays, and its open calls reject with `unavailable`. For an
   * orderly end, call `stop` on its replica.
   */
  crash(id: NodeId): void {
    this.#server(id).run.end(new SynodError('unavailable', `${id} was crashed by the test`));
  }

  /**
   * Starts a server from its disk with a new state machine, after crashing it if it is running.
   *
   * @throws The errors of `startReplica`, for example `config` if `restore` throws.
   */
  async restart(id: NodeId): Promise<Replica<CommandOf<M>, ResultOf<M>>> {
    this.crash(id);
    const { role, run } = this.#server(id);
    return this.#start(id, role, new MemoryStorage(run.storage));
  }

  /**
   * Starts a server with an empty disk, which joins the cluster. Resolves when it has caught up and, unless it is a
   * learner, has its vote. To remove a server, call `removeServer` on a replica.
   *
   * @param options - `address` is needed only if the test has passed one to `addServer`.
   * @throws `SynodError` `config` if a running server has this id; `not_ready` or `no_quorum` if it could not
   *   join within `quorumTimeoutMs`, in which case it keeps trying.
   */
  async add(
    id: NodeId,
    { learner = false, address = this.#newAddress() }: { readonly learner?: boolean; readonly address?: string } = {},
  ): Promise<Replica<CommandOf<M>, ResultOf<M>>> {
    checkServers([{ id, address }]);
    demand(!this.#servers.get(id)?.run.isRunning, 'id', 'not be that of a running server', id);
    demand(typeof learner === 'boolean', 'learner', 'be true or false', learner);
    const replica = await this.#start(id, { founders: [], join: { address, learner } });
    const isJoining = () => replica.status().members.some((member) => member.id === id && member.role === 'joining');
    const deadline = this.#clock.now() + this.#timeoutMs;
    for (await replica.sync(); isJoining(); await replica.sync()) {
      if (this.#clock.now() > deadline)
        throw new SynodError('no_quorum', `${id} got no vote within ${this.#timeoutMs} ms`);
      await sleep(this.#clock, pollMs);
    }
    return replica;
  }

  /**
   * Splits the network, replacing any earlier partition. Servers reach only those of their own group. The servers that
   * no group names form one more, so `partition(['S1'])` isolates S1.
   */
  partition(...groups: readonly (readonly NodeId[])[]): void {
    for (const group of groups) {
      demand(Array.isArray(group), 'partition', "get lists of ids, as in partition(['S1'], ['S2', 'S3'])", group);
      for (const id of group) this.#server(id);
    }
    this.#groups = groups.map((group) => [...group]);
    this.#setLinks();
  }

  /** Ends the partition. */
  heal(): void {
    this.partition();
  }

  /** Ends all servers at once. Their open calls reject with `unavailable`. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const { run } of this.#servers.values()) run.end();
  }

  /** Stops the cluster at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async #start(id: NodeId, role: Role, storage = new MemoryStorage()): Promise<Replica<CommandOf<M>, ResultOf<M>>> {
    this.#refuseIfStopped();
    const { snapshotEvery, codec, logger } = this.#options;
    const machine = createMachine(this.#options, id);
    const run = new MemoryServer<CommandOf<M>, ResultOf<M>>({
      log: { self: id, ...role, tuning, random: Math.random, wallClock: this.#wallClock },
      clock: this.#clock,
      machine: { ...bound(machine), ...(snapshotEvery && { snapshotEvery }), ...(codec && { codec }) },
      quorumTimeoutMs: this.#timeoutMs,
      report: reportTo(logger, id),
      network: this.#network,
      storage,
    });
    this.#servers.set(id, { role, machine, run });
    this.#setLinks();
    await run.start();
    return run.replica;
  }

  #setLinks(): void {
    const groupsOf = (id: NodeId) => this.#groups.filter((group) => group.includes(id));
    for (const a of this.ids) {
      for (const b of this.ids) {
        const areTogether = groupsOf(a).some((group) => group.includes(b));
        this.#network.setLink(a, b, areTogether || groupsOf(a).length + groupsOf(b).length === 0);
      }
    }
  }

  #server(id: NodeId) {
    const server = this.#servers.get(id);
    if (server) return server;
    throw new SynodError('unknown_server', `there is no server ${JSON.stringify(id)}, only ${this.ids.join(', ')}`);
  }

  #newAddress(): string {
    this.#addresses++;
    return memoryAddress(this.#addresses);
  }

  #refuseIfStopped(): void {
    if (this.#isStopped) throw new SynodError('unavailable', 'the test cluster has been stopped');
  }
}

function checkServers(servers: readonly { id: NodeId; address: string }[]): MultiOptions['founders'] {
  return checkCluster({ cluster: 'test', servers }, 'the test cluster').servers;
}
