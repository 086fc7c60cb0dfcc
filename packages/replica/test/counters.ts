import type { Change } from '@synod/paxos/multi';
import { HaltError } from '../src/halt-error.js';
import type { SubmitOptions } from '../src/options.js';
import type { StateMachine } from '../src/ports/state-machine.js';
import { orReject } from '../src/simulation/history.js';
import type { SimulatedClusterOptions } from '../src/simulation/simulated-cluster.js';
import { Scenario } from './scenario.js';

export interface Counter {
  total: number;
  /** Makes the next command fail in this way. With `silently`, the command adds one too many and does not throw. */
  fails?: 'throwing' | 'silently' | 'halting' | undefined;
}

export type Machine = StateMachine<string>;
/** Changes the state machine of a node's next starts. */
type Variant = (counter: Counter, usual: Machine) => Partial<Machine>;

/** Simulated servers that add up numbers, and refuse a total below 0. */
export class Counters {
  readonly s: Scenario;
  readonly counters = new Map<string, Counter>();
  readonly events: string[] = [];
  readonly #variants = new Map<string, Variant>();

  constructor(servers: number, variant: Variant = () => ({}), options: Partial<SimulatedClusterOptions<string>> = {}) {
    this.s = new Scenario(servers, {
      tuning: { keptBlocks: 0 },
      mayFind: () => true,
      onEvent: (node, kind) => this.events.push(`${node} ${kind}`),
      machine: (node) => {
        const counter: Counter = { total: 0 };
        const usual = machineOf(counter);
        this.counters.set(node, counter);
        return { ...usual, ...(this.#variants.get(node) ?? variant)(counter, usual) };
      },
      ...options,
    });
  }

  get totals() {
    return this.#running.map((node) => this.counters.get(node)!.total);
  }

  /** The divergence verdict of each running server, or `none`. */
  get verdicts() {
    return Object.fromEntries(this.#running.map((node) => [node, this.s.status(node).divergence?.verdict ?? 'none']));
  }

  fail(node: string, fails: Counter['fails']): void {
    this.counters.get(node)!.fails = fails;
  }

  /** Starts a node, or starts it again. */
  start(node: string, variant?: Variant): void {
    const { simulation } = this.s;
    if (variant) this.#variants.set(node, variant);
    if (simulation.isUp(node)) simulation.crash(node);
    simulation.restart(node);
  }

  begin(node: string, command: string, options: SubmitOptions = {}) {
    const replica = this.s.cluster.replica(node)!;
    return this.s.begin<number>((settle) => orReject(settle.reject, () => replica.submit(command, options, settle)));
  }

  submit(node: string, command: string, options: SubmitOptions = {}) {
    return this.end(this.begin(node, command, options));
  }

  call(node: string, method: 'sync' | 'takeSnapshot') {
    const replica = this.s.cluster.replica(node)!;
    return this.end(this.s.begin<void>((settle) => orReject(settle.reject, () => replica[method]({}, settle))));
  }

  change(node: string, change: Change) {
    return this.s.change(node, change);
  }

  end<T extends { isOver: boolean }>(call: T): T {
    this.s.until(() => call.isOver);
    return call;
  }

  get #running() {
    return this.s.simulation.nodes.filter((node) => this.s.simulation.isUp(node));
  }
}

function machineOf(counter: Counter): Machine {
  return {
    apply(command) {
      const { fails } = counter;
      counter.fails = undefined;
      if (fails === 'throwing') throw new Error('database is locked');
      if (fails === 'halting') throw new HaltError('the disk is full');
      const amount = Number(command) + (fails === 'silently' ? 1 : 0);
      if (!(counter.total + amount >= 0)) throw new Error(`${command} is refused`);
      return (counter.total += amount);
    },
    snapshot: () => Buffer.from(String(counter.total)),
    restore(chunks, done) {
      counter.total = Number(Buffer.concat([...chunks]).toString());
      done();
    },
  };
}
