import { invariant, type NodeId, type SynodError } from '@synod/kernel';
import { drawIndex, Simulation, type Fault, type SimulationOptions } from '@synod/simulator';
import type { Block } from '../src/block.js';
import type { Limits, Timing } from '../src/options.js';
import { replicatedLog, type LogProtocol } from '../src/replicated-log.js';
import { genesis, textCodec } from './text-codec.js';
import { InvariantChecker } from './invariant-checker.js';

type Result = LogProtocol<string>['result'];

export interface ClusterOptions extends Pick<
  SimulationOptions<LogProtocol<string>>,
  'network' | 'transitMs' | 'disk' | 'expected'
> {
  readonly seed: number;
  readonly servers: number;
  readonly timing?: Partial<Timing>;
  readonly limits?: Partial<Limits>;
  /** The servers that are reachable during the introductions. Default: all. */
  readonly reach?: readonly NodeId[];
  /** Called with every message that is sent. */
  readonly sent?: (message: LogProtocol<string>['message']) => void;
}

/** A simulated cluster of replicated logs that an `InvariantChecker` watches. */
export class Cluster {
  readonly servers: readonly NodeId[];
  readonly simulation: Simulation<LogProtocol<string>>;
  readonly checker: InvariantChecker;
  /** Values that were acknowledged, in that order. */
  readonly acknowledged: string[] = [];
  /** How many syncs were answered. */
  synced = 0;
  /** The height of the last block with an acknowledged entry. */
  #acknowledgedHeight = 0;
  #appends = 0;

  constructor({ seed, servers, timing, limits, reach, sent, ...conditions }: ClusterOptions) {
    this.servers = Array.from({ length: servers }, (_, i) => `S${i + 1}`);
    this.checker = new InvariantChecker(this.servers);
    // Each server's application state is just the hash of its last block.
    const heads = new Map<NodeId, string>();
    const observers = new Map(this.servers.map((server) => [server, this.checker.observer(server, sent)]));
    this.simulation = new Simulation({
      expected: (error, server) =>
        this.simulation.disk(server).swapped && /^disk_(lost|cut)$/.test((error as SynodError).code),
      ...conditions,
      seed,
      nodes: this.servers,
      definition: (self, random) =>
        replicatedLog({
          self,
          members: this.servers,
          genesis,
          codec: textCodec,
          random,
          timing,
          limits,
          onBlock: (block) => {
            this.checker.applied(self, block);
            heads.set(self, block.hash);
          },
          state: {
            snapshot: () => Buffer.from(heads.get(self) ?? genesis),
            restore: (state, height) => {
              heads.set(self, Buffer.from(state).toString());
              this.checker.skipped(self, height, heads.get(self)!);
            },
          },
        }),
      observer: (server) => ({
        // Hide the votes of a rolled-back disk from the checker, so that it rejects a block that depends on them.
        released: (output, input) => {
          if (!this.simulation.disk(server).cut) observers.get(server)!.released!(output, input);
        },
      }),
    });
    if (reach) this.simulation.partition([reach]);
    this.simulation.start();
    this.simulation.run({ for: 200 }); // the servers record each other's disks
  }

  /** A backup is started only where all peers know that it is one, and only one server is on a wrong disk at a time. */
  allows(fault: Fault): boolean {
    if (fault.kind !== 'swapped-disk') return true;
    const { simulation } = this;
    if (this.servers.some((server) => server !== fault.node && simulation.disk(server).swapped)) return false;
    return !simulation.disk(fault.node).cut || simulation.isKnownOutdated(fault.node);
  }

  /** Appends a unique value at a server that is up. */
  append(server: NodeId, done: (result: Result) => void = () => {}): void {
    const value = `${server}#${++this.#appends}`;
    this.simulation.invoke(server, { type: 'append', value }, (result) => {
      if (result.type === 'appended') {
        this.checker.acknowledged(server, value, result);
        this.acknowledged.push(value);
        this.#acknowledgedHeight = Math.max(this.#acknowledgedHeight, result.height);
      }
      done(result);
    });
  }

  /** Syncs a server that is up, and checks that its height includes every append acknowledged before. */
  sync(server: NodeId): void {
    const before = this.#acknowledgedHeight;
    this.simulation.invoke(server, { type: 'sync' }, (result) => {
      if (result.type !== 'synced') return;
      invariant(result.height >= before, `${server} is synced at ${result.height}, and ${before} was acknowledged`);
      this.synced++;
    });
  }

  /** Appends at random servers, at random times, for `forMs`. */
  appendAtRandom(count: number, forMs: number): void {
    this.#atRandom('appends', count, forMs, (server) => this.append(server));
  }

  syncAtRandom(count: number, forMs: number): void {
    this.#atRandom('syncs', count, forMs, (server) => this.sync(server));
  }

  /** Invokes a command, and runs the simulation until the server answers. */
  ask(server: NodeId, command: LogProtocol<string>['command'], within = 10_000): Result {
    let answer: Result | undefined;
    this.simulation.invoke(server, command, (result) => (answer = result));
    this.simulation.runUntil(() => answer !== undefined, { within });
    return answer!;
  }

  /** The committed chain as one server returns it. */
  chain(server: NodeId): readonly Block<string>[] {
    const blocks: Block<string>[] = [];
    for (;;) {
      const answer = this.ask(server, { type: 'read', from: blocks.length + 1 });
      invariant(answer.type === 'blocks', `${server} reads its blocks`);
      blocks.push(...answer.blocks);
      if (blocks.length === answer.height) return blocks;
    }
  }

  /** Waits until all servers hold all chosen blocks, and checks that these include every acknowledged value. */
  settle(within: number): void {
    const everybodyAppends = this.servers.map((server) => {
      let ended: Result | undefined;
      this.append(server, (result) => (ended = result));
      return () => ended !== undefined;
    });
    this.simulation.runUntil(() => everybodyAppends.every((ended) => ended()), { within });
    const height = this.checker.chosen.size;
    const heads = (): number[] => this.servers.map((server) => this.height(server));
    this.simulation.runUntil(() => heads().every((head) => head >= height), { within });
    const chains = this.servers.map((server) => this.chain(server));
    for (const chain of chains) {
      invariant(chain.length === chains[0]!.length, 'all chains are equally long');
      for (const block of chain) this.checker.applied('a reader', block);
    }
    const committed = new Set(chains[0]!.flatMap((block) => block.entries.map(({ value }) => value)));
    for (const value of this.acknowledged) invariant(committed.has(value), `${value} was acknowledged and is gone`);
  }

  #atRandom(purpose: string, count: number, forMs: number, act: (server: NodeId) => void): void {
    const random = this.simulation.random(purpose);
    for (let i = 0; i < count; i++) {
      this.simulation.after(random() * forMs, () => {
        const server = this.servers[drawIndex(random, this.servers.length)]!;
        if (this.simulation.isUp(server)) act(server);
      });
    }
  }

  /** A server's durable height. */
  height(server: NodeId): number {
    let height = 0;
    for (const key of this.simulation.durable(server).keys()) if (key.startsWith('block/')) height++;
    return height;
  }
}

/** Different networks for different seeds: near and far, quick and slow disks. */
export function anyConditions(seed: number): Pick<ClusterOptions, 'network' | 'disk'> {
  const far = seed % 3 === 0;
  const slow = seed % 4 === 0;
  return {
    network: { delayMs: far ? [5, 60] : [0.2, 2] },
    disk: { writeMs: slow ? [5, 40] : [0.2, 2] },
  };
}
