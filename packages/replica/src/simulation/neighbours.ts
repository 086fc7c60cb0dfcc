// Instances (servers with `discover`) that share a network and a cluster's name with a simulated `Fleet`, and must stay
// apart from it.
import { invariant, type NodeId } from '@synod/kernel';
import type { Reply } from '@synod/server/internal/discovery/model';
import { blackHole } from './datacenter.js';
import type { Fleet } from './fleet.js';

/** Runs the simulation until the goal holds, or reports a violation. */
export type Wait = (goal: string, holds: () => boolean) => void;

/** The names and addresses of the simulated hosts of {@link OtherDeployment}. All run under the server id N1. */
export const copies: readonly NodeId[] = ['N1', 'N2', 'N3'];
/** The node of {@link OtherVersion}. */
export const newVersion: NodeId = 'V1';

interface Surroundings {
  readonly fleet: Fleet<string, number>;
  /** The addresses that the fleet's instances get. */
  readonly pool: readonly string[];
  readonly count: (answer: string) => void;
}

/**
 * Simulates a second deployment: a single-node store whose disk was copied, so that three hosts have it. Its `discover`
 * also lists addresses that belong to the fleet under test. Two copies may serve at once only if a discovery request
 * between them has timed out.
 */
export class OtherDeployment {
  readonly #surroundings: Surroundings;
  /** For each process, the running copies that have left one of its discovery requests unanswered. */
  readonly #missed = new WeakMap<object, Set<NodeId>>();
  #haveServedApart = false;

  constructor(surroundings: Surroundings) {
    this.#surroundings = surroundings;
  }

  prepare(): void {
    const { fleet } = this.#surroundings;
    const { simulation } = fleet.cluster;
    const [original, ...others] = copies;
    fleet.beginAlone(original!);
    for (const node of others) simulation.loseDisk(node, simulation.disk(original!).image());
  }

  discover(node: NodeId): readonly string[] {
    const { fleet, pool } = this.#surroundings;
    // Hide the fleet from a copy that is still starting, which would otherwise wait for as long as it sees that
    // cluster.
    if (!this.#serving.includes(node)) return copies;
    // Hide the fleet until it has bootstrapped. Empty instances do not bootstrap while a member of any cluster dials
    // them, so the fleet would otherwise do nothing in the whole run.
    return fleet.members.length > 0 ? [...copies, ...pool] : copies;
  }

  replied(node: NodeId, asked: NodeId | undefined, reply: Reply): void {
    if (asked === undefined || reply.type === 'answer') return;
    const process = this.#surroundings.fleet.cluster.replica(node)!;
    const missed = this.#missed.get(process) ?? new Set();
    this.#missed.set(process, missed.add(asked));
  }

  /** Checks, after each step of a copy, that it does not serve beside another copy that it could reach. */
  check(node: NodeId): void {
    const serving = this.#serving;
    if (!serving.includes(node)) return;
    for (const other of serving.filter((each) => each !== node)) {
      const wereApart = this.#hasMissed(node, other) || this.#hasMissed(other, node);
      invariant(wereApart, 'of two copies that reach each other, at most one serves');
      this.#haveServedApart = true;
    }
  }

  settle(wait: Wait): void {
    const { fleet, count } = this.#surroundings;
    const { simulation } = fleet.cluster;
    for (const node of copies) {
      if (!simulation.isUp(node)) fleet.start(node);
    }
    const running = (): number => copies.filter((node) => simulation.isUp(node)).length;
    // If two copies have both served and one of them restarts, each may stop in favour of the other, so that none is
    // left.
    const haveAllYielded = (): boolean => this.#haveServedApart && running() === 0;
    wait('one copy serves, and the others have ended', () => haveAllYielded() || (running() === 1 && this.isServing));
    count(this.#haveServedApart ? 'copies served apart' : 'copies yielded');
  }

  get isServing(): boolean {
    return this.#serving.length > 0;
  }

  get #serving(): NodeId[] {
    return copies.filter((node) => this.#surroundings.fleet.cluster.replica(node)?.isReady);
  }

  #hasMissed(node: NodeId, other: NodeId): boolean {
    return this.#missed.get(this.#surroundings.fleet.cluster.replica(node)!)?.has(other) === true;
  }
}

/**
 * An empty instance with another `version`, which could bootstrap a cluster by itself. Once a member of the fleet has
 * answered it, the fleet vanishes from its `discover` and it restarts, as in a rollout that does not wait for
 * readiness.
 */
export class OtherVersion {
  readonly #surroundings: Surroundings;
  #stage: 'arriving' | 'alone' | 'beside the fleet' = 'arriving';

  constructor(surroundings: Surroundings) {
    this.#surroundings = surroundings;
  }

  discover(): readonly string[] {
    const { fleet, pool } = this.#surroundings;
    if (this.#stage === 'alone') return [newVersion];
    if (this.#stage === 'arriving') return [newVersion, blackHole, ...pool];
    return fleet.running.map((node) => fleet.addresses.get(node)!);
  }

  replied(reply: Reply): void {
    const isFromMember = reply.type === 'answer' && reply.profile.founding.length > 0;
    if (this.#stage !== 'arriving' || !isFromMember) return;
    this.#stage = 'alone';
    const { fleet } = this.#surroundings;
    const { simulation } = fleet.cluster;
    simulation.after(1_000, () => {
      simulation.crash(newVersion);
      fleet.start(newVersion);
    });
  }

  /** Checks, after each step of this instance, that it has not become a member of any cluster. */
  check(): void {
    const replica = this.#surroundings.fleet.cluster.replica(newVersion);
    invariant(!replica?.isAdmitted, 'an instance that a member has answered founds no cluster');
  }

  settle(wait: Wait): void {
    const { fleet, count } = this.#surroundings;
    this.#stage = 'beside the fleet';
    const problem = (): string => fleet.cluster.replica(newVersion)!.status().problem!;
    wait('a refused instance shows the reason', () => problem().includes('`version` differs'));
    count('version refused');
  }
}
