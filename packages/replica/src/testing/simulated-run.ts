import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Clock, NodeId } from '@synod/kernel';
import { drawIndex, faultPlan, nodesUpTo, scheduleFaults, type Fault, type Timed } from '@synod/simulator';
import { encodeCommand } from '../encoding/commands.js';
import type { Codec, FullPosition } from '../options.js';
import type { StateMachine as Hooks } from '../ports/state-machine.js';
import { SimulatedCluster } from '../simulation/simulated-cluster.js';
import { isPromise, iteratorOf } from '../snapshots/snapshot-writer.js';
import { Auditor } from './auditor.js';
import { checked, readAll, type Instance } from './instance.js';
import { createMachine, type StateMachine } from './state-machine.js';

export interface RunOptions {
  readonly machine: (id: string) => StateMachine<unknown>;
  readonly command: (random: () => number, number: number) => unknown;
  readonly state?: (machine: StateMachine<unknown>) => unknown;
  readonly codec?: Codec<unknown>;
  readonly commands: number;
}

type Counts = Record<'commands' | 'thrown' | 'restarts' | 'snapshots' | 'restores', number>;

const nodes = nodesUpTo(3);
/** Virtual time between two commands. */
const intervalMs = 50;
/** The simulator is synchronous, so it runs this long at a time, and the user's promises are awaited in between. */
const sliceMs = 3 * intervalMs;
/** This many chunks of an asynchronous snapshot are read with commands applied in between. The rest is read at once. */
const slowChunks = 3;
const settleMs = 120_000;
const ignore = (): void => {};

/** One seed of `simulateStateMachine`. */
export class SimulatedRun {
  readonly #options: RunOptions;
  readonly #counts: Counts;
  readonly #auditor: Auditor;
  readonly #cluster: SimulatedCluster<unknown, unknown>;
  readonly #instances = new Map<NodeId, Instance>();
  /** For each command index, the servers that took a snapshot there. */
  readonly #takers = new Map<number, Set<NodeId>>();
  /** Asynchronous work that runs when the simulator next pauses. The first job that rejects ends the run. */
  readonly #jobs: (() => Promise<unknown>)[] = [];

  constructor(options: RunOptions, seed: number, counts: Counts) {
    this.#options = options;
    this.#counts = counts;
    const subject = { seed, create: (id: string) => createMachine(options, id), state: options.state };
    this.#auditor = new Auditor(subject, (command) => copier(command, options.codec));
    this.#cluster = new SimulatedCluster({
      seed,
      nodes,
      tuning: { heartbeatMs: 100, electionMs: 300, keptBlocks: 0 },
      machine: (node, clock, random) => this.#hooks(node, clock, 5 + drawIndex(random, 20)),
      probe: { traceLimit: 100 },
    });
  }

  async run(): Promise<void> {
    const cluster = this.#cluster;
    const { simulation } = cluster;
    const { command, commands, codec } = this.#options;
    await this.#auditor.begin();
    await this.#slice(() => cluster.start());

    const [random, pick] = [simulation.random('commands'), simulation.random('clients')];
    for (let number = 0; number < commands; number++) {
      const copy = copier(command(random, number), codec);
      const node = nodes[drawIndex(pick, nodes.length)]!;
      simulation.after(number * intervalMs, () =>
        cluster.replica(node)?.submit(copy(), {}, { resolve: ignore, reject: ignore }),
      );
    }
    const forMs = commands * intervalMs;
    const endFaults = scheduleFaults(simulation, drawFaults(simulation.random('faults'), forMs));
    for (const end = simulation.now + forMs; simulation.now < end;) await this.#slice();
    await this.#slice(endFaults);

    const isIdle = (node: NodeId): boolean => {
      const replica = cluster.replica(node);
      return replica?.inFlight === 0 && replica.status().index === cluster.head.index;
    };
    for (const end = simulation.now + settleMs; (await this.#slice()) > 0 || !nodes.every(isIdle);) {
      if (simulation.now > end) throw simulation.violation('the servers did not catch up after the last fault');
    }
    await this.#auditor.end([...this.#instances.values()]);
    this.#counts.commands += this.#auditor.commands;
    this.#counts.thrown += this.#auditor.thrown;
  }

  /** Advances the simulation, then runs the jobs. Resolves to their number. */
  async #slice(advance = () => this.#cluster.simulation.run({ for: sliceMs })): Promise<number> {
    try {
      advance();
    } catch (error) {
      this.#fail(error); // thrown after the queued jobs, because one of them may report the cause
    }
    const jobs = this.#jobs.splice(0);
    for (const job of jobs) await job();
    if (jobs.length > 0) await nextTurn(); // so that the test runner's timeout can fire
    return jobs.length;
  }

  #fail(error: unknown): void {
    this.#jobs.push(async () => {
      throw error;
    });
  }

  /** Starts an instance, and connects it to the replica of a simulated process. */
  #hooks(node: NodeId, clock: Clock, snapshotEvery: number): Hooks<unknown> {
    if (this.#instances.has(node)) this.#counts.restarts++;
    const instance = this.#auditor.create(node, this.#instances.has(node) ? `${node} after a restart` : node);
    this.#instances.set(node, instance);
    const { codec } = this.#options;
    const hooks = {
      ...(codec && { codec }),
      apply: (command: unknown, position: FullPosition) => this.#apply(instance, command, position),
    };
    if (!instance.machine.snapshot) return hooks;
    return {
      ...hooks,
      snapshotEvery,
      snapshot: () => this.#snapshot(node, instance, clock),
      restore: (chunks, done) => {
        const { index } = this.#cluster.replica(node)!.status().snapshot!;
        const [data, by] = [[...chunks], [...this.#takers.get(index)!].join(' or ')];
        this.#counts.restores++;
        this.#jobs.push(() => this.#auditor.restore(instance, { by, index }, data).then(() => clock.soon(done)));
      },
    };
  }

  /** Applies a command through the auditor. The result is dropped, because no client of this simulation reads it. */
  #apply(instance: Instance, command: unknown, position: FullPosition): void {
    try {
      const explain = this.#auditor.apply(instance, command, position);
      if (explain) this.#jobs.push(explain);
    } catch (error) {
      this.#fail(error);
    }
  }

  #snapshot(node: NodeId, instance: Instance, clock: Clock): Iterable<Uint8Array> {
    const { index } = instance;
    this.#takers.set(index, (this.#takers.get(index) ?? new Set()).add(node));
    this.#counts.snapshots++;
    const failure = (cause: unknown) => instance.failure('snapshot', index, cause);
    let source: ReturnType<typeof iteratorOf> | undefined;
    let steps = 0;
    const next = (): unknown => {
      try {
        source ??= iteratorOf(instance.machine.snapshot!());
        const step = steps > slowChunks ? { done: true as const, value: undefined } : source.next();
        if (!isPromise(step)) return checked(step);
        const isLast = steps++ === slowChunks;
        const arrived = Promise.resolve(step).then(checked);
        arrived.catch(ignore); // the job that is queued below reports the rejection
        // Return a thenable instead of a promise. The replica then resumes in an event of its simulated process, and
        // does not resume at all if that process has crashed.
        return {
          then: (resume: (step: unknown) => void) =>
            this.#jobs.push(async () => {
              try {
                const step = isLast ? { value: await readAll(source!, arrived) } : await arrived;
                clock.soon(() => resume(step));
              } catch (cause) {
                throw failure(cause);
              }
            }),
        };
      } catch (cause) {
        this.#fail(failure(cause));
        throw cause;
      }
    };
    return { [Symbol.iterator]: () => ({ next, return: () => source?.return?.() }) as Iterator<Uint8Array> };
  }
}

/** Returns a function that makes copies of a command as `apply` receives it. */
function copier(command: unknown, codec: Codec<unknown> | undefined): () => unknown {
  const data = encodeCommand(command, codec);
  return () => (typeof data === 'string' ? (JSON.parse(data) as unknown) : codec!.decode(Buffer.from(data)));
}

/**
 * Draws random faults, and adds fixed ones that isolate or crash one server after another, so that it falls behind and
 * needs a snapshot.
 */
function drawFaults(random: () => number, forMs: number): Timed<Fault>[] {
  const turnMs = 40 * intervalMs;
  const turns = Array.from({ length: Math.floor(forMs / turnMs) }, (_, turn): Timed<Fault> => {
    const [node, time] = [nodes[turn % nodes.length]!, { at: (turn + 0.25) * turnMs, forMs: 0.7 * turnMs }];
    if (turn % 2 === 1) return { kind: 'crash', node, ...time };
    return { kind: 'majority', nodes: nodes.filter((other) => other !== node), ...time };
  });
  const counts = { 'crash-point': 1, pause: 1, 'one-way': 1, loss: 1, duplication: 1, reordering: 1 };
  return [...turns, ...faultPlan(random, { nodes, forMs: forMs / 2, counts })];
}
