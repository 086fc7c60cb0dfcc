import { invariant, type NodeId, type SynodError, type Time } from '@synod/kernel';
import type { Disturbances } from '@synod/simulator/internal/excuses';
import type { Replication } from '../replica-set.js';
import type { Place } from './place.js';

/** How long a disturbance may go on delaying calls after its end, in virtual ms: links must come up, and retries back off. */
const aftermathMs = 1_000;
/** The interval at which `watch` samples the disks and the layouts, in virtual ms. */
const watchMs = 100;

export interface Call {
  readonly type: 'read' | 'write' | 'delete';
  readonly key: string;
  readonly node: NodeId;
  readonly place: Place;
  readonly beganAt: Time;
}

interface Cluster {
  readonly nodes: readonly NodeId[];
  readonly disturbances: Disturbances;
  readonly simulation: { readonly now: Time; after(ms: number, task: () => void): void };
  placeOf(node: NodeId): Place;
  isRecovering(node: NodeId): boolean;
  /**
   * A key's replica set in the latest layout, or undefined while a change of layout or a replacement is in progress.
   */
  settledSetOf(key: string): Replication | undefined;
}

/**
 * Checks that every call is answered unless its node stops, and that every failed call is explained by an injected
 * fault, by an action of the operator, or by the client having asked the wrong node.
 */
export class FailureCauses {
  readonly #cluster: Cluster;
  readonly #open = new Set<Call>();
  /** When each node was last seen recovering, that is, without a usable disk. */
  readonly #recoveringAt = new Map<NodeId, Time>();
  /** When a change of layout or a replacement was last seen in progress. */
  #changingAt: Time = Number.NEGATIVE_INFINITY;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /**
   * Starts to sample regularly which nodes are recovering, and whether a change of layout or a replacement is in
   * progress.
   */
  watch(): void {
    this.#look();
    this.#cluster.simulation.after(watchMs, () => this.watch());
  }

  began(call: Call): void {
    this.#open.add(call);
  }

  ended(call: Call, error: SynodError | undefined): void {
    this.#open.delete(call);
    if (!error) return;
    const { type, key, node } = call;
    invariant(this.#hasCause(call, error), `a ${type} of ${key} at ${node} fails without a cause: ${error.message}`);
  }

  /**
   * Throws if a call is unanswered although its node has not stopped since it began. Call this after all timeouts have
   * passed.
   */
  checkAnswered(): void {
    for (const { type, key, node, place, beganAt } of this.#open) {
      const hasCrashed = this.#cluster.disturbances.hasStopped(place, beganAt);
      invariant(hasCrashed, `a ${type} of ${key} at ${node} is never answered`);
    }
  }

  #hasCause({ type, key, node, place, beganAt }: Call, { code }: SynodError): boolean {
    this.#look();
    const cluster = this.#cluster;
    const since = beganAt - aftermathMs;
    const set = cluster.settledSetOf(key);
    if (!set || this.#changingAt >= since) return true;
    const isAble = (replica: NodeId): boolean => (this.#recoveringAt.get(replica) ?? -Infinity) < since;
    if (place !== cluster.placeOf(node) || !isAble(node)) return true;
    // The client has asked the wrong node, which may not even be part of the cluster.
    if (!set.replicas.includes(node)) return true;
    const mayWrite = set.writer === 'any' || set.writer === node;
    if (type !== 'read' && !mayWrite) return code === 'unauthorised';
    const able = set.replicas.filter(isAble).map((replica) => cluster.placeOf(replica));
    return !cluster.disturbances.hasMajority(place, able, set.replicas.length, since);
  }

  #look(): void {
    const cluster = this.#cluster;
    const { now } = cluster.simulation;
    for (const node of cluster.nodes) if (cluster.isRecovering(node)) this.#recoveringAt.set(node, now);
    if (!cluster.settledSetOf('any')) this.#changingAt = now;
  }
}
