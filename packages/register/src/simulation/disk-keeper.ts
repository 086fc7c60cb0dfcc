import type { NodeId } from '@synod/kernel';
import type { DiskImage, Simulation } from '@synod/simulator';
import { setsIn } from '../layout/layout.js';
import type { StoredLayouts } from '../membership/configuration.js';
import type { RegisterProtocol } from '../protocol.js';
import { registerKeys, registerRecordCodec, type RegisterRecord } from '../replica/records.js';
import { nodeAt, type Place } from './place.js';

/** How long a node that its peers refuse is down until it has another disk. */
const replacedAfterMs = 50;

interface Cluster {
  readonly nodes: readonly NodeId[];
  readonly simulation: Simulation<RegisterProtocol>;
  placeOf(node: NodeId): Place;
  wasReplaced(node: NodeId): boolean;
  isSettled(node: NodeId): boolean;
}

/** The operator who looks at the disks of a simulated cluster, and exchanges those that their peers refuse. */
export class DiskKeeper {
  /** How often the disk of each node was exchanged. */
  readonly exchanges = new Map<NodeId, number>();
  readonly #cluster: Cluster;
  readonly #founders: readonly NodeId[];
  /** Disks in whose place a peer has admitted another one, and that have not recovered since. */
  readonly #superseded = new Set<string>();
  /** Those of them that had begun to recover when the refusal of their handshake arrived. */
  readonly #refused = new Set<string>();

  /** The nodes whose disk a fault or the operator has taken, and that have not filled another one since. */
  readonly #struck = new Set<NodeId>();

  constructor(cluster: Cluster, founders: readonly NodeId[]) {
    this.#cluster = cluster;
    this.#founders = founders;
  }

  /** A node has written a record. */
  stored(place: Place, key: string, record: RegisterRecord | undefined): void {
    if (record?.kind === 'peer' && key === registerKeys.superseded(record.identity))
      this.#superseded.add(record.identity);
    else if (record?.kind === 'healed') this.#superseded.delete(this.#identityAt(place) ?? '');
  }

  /** A fault or the operator takes the node's disk, or some of what is on it. */
  strike(node: NodeId): void {
    this.#struck.add(node);
  }

  /** The node has answered a peer. It does so only from a disk that holds all that it should. */
  served(place: Place): void {
    const node = nodeAt(place);
    if (this.#struck.has(node) && !this.isRecovering(node)) this.#struck.delete(node);
  }

  /** Whether the node lacks a disk because of what was done to it. Its own records alone never prove that. */
  isStruck(node: NodeId): boolean {
    return this.#struck.has(node) && this.isRecovering(node);
  }

  isSuperseded(identity: string): boolean {
    return this.#superseded.has(identity);
  }

  /** Whether the disk at this place has another disk on record for a peer than this superseded one, and so ignores its votes. */
  knowsSuccessor(place: Place, peer: NodeId, identity: string): boolean {
    if (!this.isSuperseded(identity)) return false;
    const recorded = this.#record(place, registerKeys.peer(peer));
    return recorded?.kind === 'peer' && recorded.identity !== identity;
  }

  supersede(place: Place): void {
    this.#superseded.add(this.#identityAt(place) ?? '');
  }

  /** What an operator does with a disk that peers refuse. */
  giveUp(node: NodeId): boolean {
    const { simulation } = this.#cluster;
    if (!this.isToBeGivenUp(node) && !this.#isMember(node)) this.#refused.add(this.#identityAt(node) ?? '');
    if (!this.isToBeGivenUp(node)) return false;
    if (simulation.disk(node).swapped) return true; // its own comes back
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

  /** Two nodes cannot recover from each other, so then the disk that has superseded this one is mounted again. */
  #successorIfNeeded(place: Place): DiskImage | undefined {
    if (!this.#cluster.nodes.some((node) => node !== place && this.isRecovering(node))) return undefined;
    const known = this.#cluster.nodes.map((peer) =>
      this.#record(this.#cluster.placeOf(peer), registerKeys.peer(place)),
    );
    return this.#cluster.simulation.disk(place).former.findLast(({ records }) => {
      const own = recordIn(records, registerKeys.node);
      return known.some((peer) => peer?.kind === 'peer' && own?.kind === 'node' && peer.identity === own.identity);
    });
  }

  /** Whether its disk has lost writes, or was a member before a peer accepted another disk in its place. */
  isToBeGivenUp(place: Place): boolean {
    const { cut, former } = this.#cluster.simulation.disk(place);
    if (cut || former.length === 0) return cut;
    return (
      (this.#isMember(place) || this.#refused.has(this.#identityAt(place)!)) &&
      !this.#cluster.wasReplaced(nodeAt(place)) &&
      this.#superseded.has(this.#identityAt(place)!)
    );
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

  /** What the node's current disk holds about layouts. */
  layoutsOf(node: NodeId): StoredLayouts | undefined {
    const stored = this.#record(this.#cluster.placeOf(node), registerKeys.node);
    return stored?.kind === 'node' ? stored.layouts : undefined;
  }

  /** Its disk has forgotten something, or is empty, or not everything is copied to it yet, or not everybody knows it. */
  isRecovering(node: NodeId): boolean {
    const place = this.#cluster.placeOf(node);
    const { damaged, swapped } = this.#cluster.simulation.disk(place);
    if (damaged || swapped || this.isToBeGivenUp(place)) return true;
    const { layout, isInHistory } = this.layoutsOf(node) ?? {};
    const sets = layout ? setsIn(layout, layout.previous).map(({ replicas }) => replicas) : [this.#founders];
    const nodes = sets.filter((replicas) => replicas.includes(node)).flat();
    if (!nodes.includes(node)) return this.#cluster.isSettled(node) && !this.#isMember(place);
    if (!this.#isMember(place) || (layout && !isInHistory)) return true;
    const disk = this.#cluster.simulation.durable(place);
    const isKnown = nodes.every((other) => other === node || disk.has(registerKeys.known(other)));
    return !isKnown && !this.#cluster.wasReplaced(node);
  }
}

function recordIn(records: DiskImage['records'], key: string): RegisterRecord | undefined {
  const stored = records.get(key);
  return stored && registerRecordCodec.decode(key, stored);
}
