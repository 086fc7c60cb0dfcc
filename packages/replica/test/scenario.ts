import type { SynodError } from '@synod/kernel';
import type { Change } from '@synod/paxos/multi';
import { nodesUpTo } from '@synod/simulator';
import type { Settle } from '../src/ports/ports.js';
import type { StateMachine } from '../src/ports/state-machine.js';
import { History } from '../src/simulation/history.js';
import { SimulatedCluster, type SimulatedClusterOptions } from '../src/simulation/simulated-cluster.js';

type Options = Partial<SimulatedClusterOptions<string>> & Pick<StateMachine<string>, 'snapshotEvery' | 'chunkBytes'>;

/** A simulated cluster that a test drives step by step. A message takes 1 ms, and a write 5 ms. */
export class Scenario {
  readonly history = new History((problem) => this.simulation.violation(problem));
  readonly cluster: SimulatedCluster<string, number>;
  #words = 0;

  constructor(servers: number, { snapshotEvery, chunkBytes, ...options }: Options = {}) {
    this.cluster = new SimulatedCluster<string, number>({
      seed: 1,
      nodes: nodesUpTo(servers),
      network: { delayMs: [1, 1], detectionMs: [1, 3] },
      disk: { writeMs: [5, 5] },
      machine: (...process) => ({ ...this.history.machine(...process), snapshotEvery, chunkBytes }),
      ...options,
    });
    this.cluster.start();
    this.run(500);
  }

  get simulation() {
    return this.cluster.simulation;
  }

  /** The leader, and then the other founders. */
  get roles() {
    const { founders } = this.cluster;
    const leader = founders.find((id) => this.cluster.replica(id)?.status().leader === id)!;
    return [leader, ...founders.filter((id) => id !== leader)] as [string, string, string, string, string];
  }

  status(node: string) {
    return this.cluster.replica(node)!.status();
  }

  /** How many messages of a type were sent so far. */
  sent(type: string): number {
    return this.simulation.counts.messages[type] ?? 0;
  }

  run(ms: number): void {
    this.simulation.run({ for: ms });
  }

  until(holds: () => boolean, within = 20_000): void {
    this.simulation.runUntil(holds, { within });
  }

  /** Cuts the links of a node to others, both ways. */
  cut(node: string, ...others: string[]): void {
    for (const other of others) {
      this.simulation.cut(node, other);
      this.simulation.cut(other, node);
    }
  }

  /** Submits a command and returns how long its answer took. */
  submit(node: string, within?: number): number {
    const start = this.simulation.now;
    let answer: boolean | undefined;
    this.history.submit(
      this.cluster.replica(node)!,
      `w${++this.#words}`,
      undefined,
      (isAnswered) => (answer = isAnswered),
    );
    this.until(() => answer !== undefined, within);
    if (!answer) throw new Error(`the command at ${node} failed`);
    return this.simulation.now - start;
  }

  /** Begins a call, whose end appears in the returned object. */
  begin<T>(call: (settle: Settle<T>) => void) {
    const end: { isOver: boolean; value?: T; error?: SynodError } = { isOver: false };
    call({
      resolve: (value) => Object.assign(end, { isOver: true, value }),
      reject: (error) => Object.assign(end, { isOver: true, error }),
    });
    return end;
  }

  /** Returns the error of a change, if it failed. */
  change(node: string, change: Change): SynodError | undefined {
    const end = this.begin<number>((settle) => this.cluster.replica(node)!.change(change, {}, settle));
    this.until(() => end.isOver);
    return end.error;
  }
}
