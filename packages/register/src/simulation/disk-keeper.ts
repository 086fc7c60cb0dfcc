import type { NodeId } from '@synod/kernel';
import type { DiskImage, Simulation } from '@synod/simulator';
import { setsIn } from '../layout/layout.js';
import { Configuration, type Replacement, type StoredLayouts } from '../membership/configuration.js';
import type { RegisterProtocol } from '../protocol.js';
import { registerKeys, registerRecordCodec, type RegisterRecord } from '../replica/records.js';
import type { Replication } from '../replica-set.js';
import { nodeAt, type Place } from './place.js';

/** The delay, in virtual ms, between a call of `giveUp` and the exchange of the disk. */
const replacedAfterMs = 50;

interface Cluster {
  readonly nodes: readonly NodeId[];
  readonly simulation: Simulation<RegisterProtocol>;
  placeOf(node: NodeId): Place;
  wasReplaced(node: NodeId): boolean;
  isSettled(node: NodeId): boolean;
}

/** The operator who looks at the disks of a simulated cluster, and exchanges rolled-back or superseded ones. */
export class DiskKeeper {
  /** How often the disk of each node was exchanged. */
  readonly exchanges = new Map<NodeId, number>();
  readonly #cluster: Cluster;
  readonly #firstSets: readonly Replication[];
  /** The latest replacement of each node, among all that any node has stored. */
  readonly #replacements = new Configuration();

  /** The nodes whose disk loss `strike` has noted, and that have not yet acknowledged a write after recovering. */
  readonly #struck = new Set<NodeId>();

  constructor(cluster: Cluster, firstSets: readonly Replication[]) {
    this.#cluster = cluster;
    this.#firstSets = firstSets;
  }

  /** A node has written a replacement. Returns whether that changes which disk is the replaced node's latest. */
  stored(replacement: Replacement): boolean {
    const before = this.#replacements.of(replacement.node);
    this.#replacements.merge([replacement]);
    return this.#replacements.of(replacement.node)!.disk !== before?.disk;
  }

  /** The replacements that the disk at this place holds. */
  replacementsAt(place: Place): Replacement[] {
    return this.#cluster.nodes.flatMap((node) => {
      const record = this.#record(place, registerKeys.replacement(node));
      return record?.kind === 'replacement' ? [{ ...record, node }] : [];
    });
  }

  /** Notes that a fault or the operator takes away the node's disk, or some of its contents. */
  strike(node: NodeId): void {
    this.#struck.add(node);
  }

  /**
   * Called when a node acknowledges a write. If the node has recovered, it stops counting as one that has lost its
   * disk.
   */
  served(place: Place): void {
    const node = nodeAt(place);
    if (this.#struck.has(node) && !this.isRecovering(node)) this.#struck.delete(node);
  }

  /**
   * Whether the node is still recovering from a disk loss that `strike` has noted. A node that is unready without
   * such a cause does not count, so that a bug is not mistaken for a fault.
   */
  isStruck(node: NodeId): boolean {
    return this.#struck.has(node) && this.isRecovering(node);
  }

  /**
   * Whether the disk at this place is stored as a `member`, although another disk of its node has since replaced it by
   * a claim, that is, without the operator (see `Replacement.isClaim`).
   */
  isSuperseded(place: Place): boolean {
    const latest = this.#replacements.of(nodeAt(place));
    if (!latest?.isClaim || !this.#isMember(place) || latest.disk === this.#identityAt(place)) return false;
    // If this disk has stored that claim and is still a member, it is newer than the claim: it is the empty disk of a
    // node without keys. No peer refuses such a disk, and it needs no replacement (docs/operating/membership.md).
    return this.#replacingDiskAt(place) !== latest.disk;
  }

  /** The disk that the node's latest replacement names, according to the records at this place. */
  #replacingDiskAt(place: Place): string | undefined {
    const record = this.#record(place, registerKeys.replacement(nodeAt(place)));
    return record?.kind === 'replacement' ? record.disk : undefined;
  }

  /** Whether these peers know that a replacement or recovery of the node has begun, and none knows that it has ended. */
  isUnfinished(node: NodeId, peers: readonly NodeId[]): boolean {
    const known = new Configuration();
    for (const peer of peers) known.merge(this.replacementsAt(this.#cluster.placeOf(peer)));
    return known.of(node)?.done === false;
  }

  /**
   * If `isToBeGivenUp` holds for the node's disk, returns true and schedules a restart on another disk, as an operator
   * would. A swapped disk is left in place.
   */
  giveUp(node: NodeId): boolean {
    const { simulation } = this.#cluster;
    if (!this.isToBeGivenUp(node)) return false;
    // A swapped disk needs no exchange, because the node gets its own disk back when that fault ends.
    if (simulation.disk(node).swapped) return true;
    simulation.after(replacedAfterMs, () => {
      if (simulation.disk(node).swapped || !this.isToBeGivenUp(node)) return;
      if (simulation.isUp(node)) simulation.crash(node);
      simulation.loseDisk(node, this.#successorIfNeeded(node));
      this.strike(nodeAt(node));
      this.exchanges.set(node, (this.exchanges.get(node) ?? 0) + 1);
      simulation.restart(node);
    });
    return true;
  }

  /**
   * The disk to mount in place of a refused one, or undefined for an empty disk. If another node is recovering too, two
   * empty disks would wait for each other, so the disk that superseded this one is mounted again.
   */
  #successorIfNeeded(place: Place): DiskImage | undefined {
    if (!this.#cluster.nodes.some((node) => node !== place && this.isRecovering(node))) return undefined;
    const successor = this.#replacements.of(nodeAt(place))?.disk;
    return this.#cluster.simulation.disk(place).former.findLast(({ records }) => {
      const own = recordIn(records, registerKeys.node);
      return own?.kind === 'node' && own.identity === successor;
    });
  }

  /**
   * Whether the disk at this place must be exchanged: it has lost writes, or it is superseded and the operator has
   * never begun to replace its node.
   */
  isToBeGivenUp(place: Place): boolean {
    if (this.#cluster.simulation.disk(place).cut) return true;
    return !this.#cluster.wasReplaced(nodeAt(place)) && this.isSuperseded(place);
  }

  #identityAt(place: Place): string | undefined {
    const own = this.#record(place, registerKeys.node);
    return own?.kind === 'node' ? own.identity : undefined;
  }

  #isMember(place: Place): boolean {
    const record = this.#record(place, registerKeys.node);
    return record?.kind === 'node' && record.standing === 'member';
  }

  #record(place: Place, key: string): RegisterRecord | undefined {
    return recordIn(this.#cluster.simulation.durable(place), key);
  }

  /** Whether the node's current disk waits to be accepted. */
  isWaiting(node: NodeId): boolean {
    const stored = this.#record(this.#cluster.placeOf(node), registerKeys.node);
    return stored?.kind === 'node' && stored.standing === 'waiting';
  }

  /** What the node's current disk holds about layouts. */
  layoutsOf(node: NodeId): StoredLayouts | undefined {
    const stored = this.#record(this.#cluster.placeOf(node), registerKeys.node);
    return stored?.kind === 'node' ? stored.layouts : undefined;
  }

  /**
   * Whether the node lacks a usable disk, for example because its disk is damaged, swapped, outdated or still copying.
   * A disk that is not a replacement also counts as unusable until all its peers have confirmed it.
   */
  isRecovering(node: NodeId): boolean {
    const place = this.#cluster.placeOf(node);
    const { damaged, swapped } = this.#cluster.simulation.disk(place);
    if (damaged || swapped || this.isToBeGivenUp(place)) return true;
    const { layout, isInHistory } = this.layoutsOf(node) ?? {};
    const sets = (layout ? setsIn(layout, layout.previous) : this.#firstSets).map(({ replicas }) => replicas);
    const nodes = sets.filter((replicas) => replicas.includes(node)).flat();
    if (!nodes.includes(node)) return this.#cluster.isSettled(node) && !this.#isMember(place);
    if (!this.#isMember(place) || (layout && !isInHistory)) return true;
    const disk = this.#cluster.simulation.durable(place);
    const isKnown = nodes.every((other) => other === node || disk.has(registerKeys.known(other)));
    return !isKnown && !this.#cluster.wasReplaced(node) && this.#replacingDiskAt(place) !== this.#identityAt(place);
  }
}

function recordIn(records: DiskImage['records'], key: string): RegisterRecord | undefined {
  const stored = records.get(key);
  return stored && registerRecordCodec.decode(key, stored);
}
