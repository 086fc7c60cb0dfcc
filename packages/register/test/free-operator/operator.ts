// An operator who may lose a disk, replace it, apply a layout, stall a command or cut a link between any two events, and never
// waits for the cluster to be healthy. In the end the operator repairs what is broken, and every replica must serve again.
import type { NodeId } from '@synod/kernel';
import { Violation } from '@synod/simulator';
import { numbered, shrinkSteps, type Failure } from '../../../simulator/test/shrink-steps.js';
import { setsIn } from '../../src/layout/layout.js';
import { applying } from '../disk-search/register-servers.js';
import { ApplyCommand } from './apply-command.js';
import { Cluster } from './cluster.js';
import type { Action, Plan, Step } from './plan.js';

// All times are in virtual ms.
/** A step follows after this time, even if its number of events is not reached. */
const longestGapMs = 500;
/** How long the calls of one attempt to use the cluster may take. */
const attemptMs = 200;
/** How long the cluster gets to serve again. It exceeds the longest pause between two retries. */
const healingMs = 15_000;
/** A cluster that has an excuse is watched for this long, because it must still not return old values. */
const watchMs = 600;

/** The only excuse for not serving again. Two such nodes wait for each other's data (docs/reference/guarantees.md). */
export const twoLostDisks = 'two lost disks in one replica set';

/** A stall that ends only when the operator runs `apply` again (docs/operating/membership.md). */
export const strandedChange = 'a change that only a new disk has learned';

const erraticNetwork = { delayMs: [0, 20], detectionMs: [0, 40] } as const;
/** How many times as long as usual a write takes. */
const slowness = { usual: 1, erratic: 10, slow: 100 };

/** Runs a plan, and returns its counts. If it fails, it throws an error with the fewest steps that are found to fail. */
export function checkPlan(plan: Plan): ReadonlyMap<string, number> {
  try {
    return new Operator(plan).run();
  } catch (error) {
    const failure = { steps: plan.steps, reason: reasonOf(error) };
    const { steps, reason } = shrinkSteps(failure, (fewer: readonly Step[]) => failureOf({ ...plan, steps: fewer }));
    const setting = JSON.stringify({ ...plan, steps: undefined });
    const lines = steps.map((step) => JSON.stringify(step));
    throw new Error(`${reason}\nin the plan ${setting}, after these steps:\n${numbered(lines)}`, { cause: error });
  }
}

function failureOf(plan: Plan): Failure<Step> | undefined {
  try {
    new Operator(plan).run();
    return undefined;
  } catch (error) {
    return { steps: plan.steps, reason: reasonOf(error) };
  }
}

function reasonOf(error: unknown): string {
  return error instanceof Violation ? error.what : (error as Error).message;
}

class Operator {
  readonly #plan: Plan;
  readonly #cluster: Cluster;
  readonly #commands: ApplyCommand[] = [];

  constructor(plan: Plan) {
    this.#plan = plan;
    this.#cluster = new Cluster(plan.seed, plan.firstFile);
  }

  run(): ReadonlyMap<string, number> {
    const cluster = this.#cluster;
    // A disk that is lost during the first start is not tolerated.
    this.#awaitService();
    this.#repair(this.#plan.isErratic);
    for (const step of this.#plan.steps) {
      this.#take(step);
      cluster.run(step.thenEvents, longestGapMs);
    }
    this.#repair(false);
    this.#resumeCommands();
    this.#awaitService();
    cluster.history.check();
    return cluster.counts;
  }

  #take(step: Step): void {
    const cluster = this.#cluster;
    switch (step.kind) {
      case 'lose disks':
        return this.#loseDisks(step);
      case 'replace':
        return this.#replace(step);
      case 'apply':
        return this.#apply(step);
      case 'resume':
        return this.#resumeCommands();
      case 'crash':
        return cluster.crash(step.node);
      case 'slow disk':
        return cluster.simulation.disk(step.node).slowDown(slowness.slow);
      case 'cut':
        return cluster.simulation.cut(step.from, step.to);
      case 'repair':
        return this.#repair(this.#plan.isErratic);
      case 'read':
        return cluster.read(step.node, step.key);
      case 'write':
        return cluster.write(step.node, step.key);
    }
  }

  #apply(action: Action & { kind: 'apply' }): void {
    const polls = applying(this.#cluster.firstLayout, action.file, String(this.#commands.length));
    this.#commands.push(new ApplyCommand(this.#cluster, polls, action));
  }

  #resumeCommands(): void {
    for (const command of this.#commands) command.resume();
  }

  #mayLose(nodes: readonly NodeId[], mostLostDisks: number): boolean {
    return new Set([...this.#cluster.unfilled, ...nodes]).size <= mostLostDisks;
  }

  #loseDisks({ nodes, mostLostDisks }: Step & { kind: 'lose disks' }): void {
    if (!this.#mayLose(nodes, mostLostDisks)) return;
    for (const node of nodes) this.#cluster.loseDisk(node);
    for (const node of nodes) this.#cluster.start(node);
    this.#cluster.count('losses of disks');
  }

  #replace({ node, by, keepsDirectory, mostLostDisks }: Step & { kind: 'replace' }): void {
    const cluster = this.#cluster;
    if (!this.#mayLose([node], mostLostDisks)) return;
    if (!keepsDirectory || !cluster.unfilled.includes(node)) cluster.loseDisk(node);
    cluster.startAsReplacement(node);
    cluster.replace(node, by);
  }

  #repair(isErratic: boolean): void {
    const { simulation, nodes } = this.#cluster;
    simulation.heal();
    simulation.setWeather(isErratic ? erraticNetwork : {});
    for (const node of nodes) {
      simulation.disk(node).slowDown(isErratic ? slowness.erratic : slowness.usual);
      this.#cluster.start(node);
    }
  }

  /** Waits until every replica reads and writes its keys, or counts an excuse. */
  #awaitService(): void {
    const cluster = this.#cluster;
    const since = cluster.simulation.now;
    for (;;) {
      this.#finishReplacements();
      const failed = this.#failingCalls();
      if (failed.length === 0) return;
      const waitedMs = cluster.simulation.now - since;
      if (waitedMs >= watchMs && this.#hasTwoLostDisks) return cluster.count(twoLostDisks);
      if (waitedMs >= healingMs) return this.#endStall(failed);
    }
  }

  /** Repeats a stranded change, once. Any other stall is a failure. */
  #endStall(failed: readonly string[]): void {
    const { strandedLayout, counts } = this.#cluster;
    if (!strandedLayout || counts.has(strandedChange)) {
      throw new Error(`the cluster does not serve again\nunanswered: ${failed.join(', ')}`);
    }
    this.#cluster.count(strandedChange);
    this.#apply({ kind: 'apply', file: strandedLayout.fingerprints.at(-1)! });
    this.#awaitService();
  }

  /** Replaces the disks that were refused, and repeats each `replace` that has not finished, at every other node. */
  #finishReplacements(): void {
    const cluster = this.#cluster;
    for (const node of cluster.stopped) {
      cluster.loseDisk(node);
      cluster.startAsReplacement(node);
    }
    for (const node of cluster.unfilled.filter((each) => cluster.isReplacement(each))) {
      for (const by of cluster.nodes) if (by !== node) cluster.replace(node, by);
    }
  }

  /** Reads at every replica of every key, and then writes there. Returns the calls that have not succeeded in time. */
  #failingCalls(): string[] {
    const cluster = this.#cluster;
    const open = new Set<string>();
    for (const { key, replicas } of cluster.layout.registers) {
      for (const node of replicas) {
        const call = `${key} at ${node}`;
        open.add(call);
        cluster.read(node, key, () => cluster.write(node, key, () => open.delete(call)));
      }
    }
    cluster.run(Infinity, attemptMs);
    return [...open];
  }

  get #hasTwoLostDisks(): boolean {
    const { layout, unfilled } = this.#cluster;
    const sets = setsIn(layout, layout.previous);
    return sets.some(({ replicas }) => replicas.filter((node) => unfilled.includes(node)).length >= 2);
  }
}
