import { invariant, quorumSize, type NodeId, type Random } from '@synod/kernel';
import type { Simulation } from '@synod/simulator';
import type { Disturbances } from '@synod/simulator/internal/excuses';
import { numberOf, stageOf, type Layout, type LayoutNode } from '../layout/layout.js';
import type { StoredLayouts } from '../membership/configuration.js';
import { copiesNeeded } from '../membership/copies-needed.js';
import type { RegisterProtocol, RegisterResult } from '../protocol.js';
import type { Replication } from '../replica-set.js';
import { show, type Excuse } from './answers.js';
import type { ColdKeys } from './cold-keys.js';
import type { DiskKeeper } from './disk-keeper.js';
import type { InvariantChecker } from './invariant-checker.js';
import type { LayoutOperator } from './layout-operator.js';
import type { Moves } from './moves.js';
import type { Place } from './place.js';
import { largeKeys } from './traffic.js';

/** A link counts as free when it has not been congested for this long, in virtual ms. */
const quietMs = 500;

/** The part of `RegisterCluster` that healing uses. */
interface Cluster {
  readonly nodes: readonly NodeId[];
  readonly simulation: Simulation<RegisterProtocol>;
  readonly disturbances: Disturbances;
  readonly answers: { readonly agreed?: number };
  readonly isReplacing: boolean;
  readonly slownessMs: number;
  readonly replicaSets: readonly (readonly NodeId[])[];
  placeOf(node: NodeId): Place;
  isRecovering(node: NodeId): boolean;
  mustLast(node: NodeId): boolean;
  settledSetOf(key: string): Replication | undefined;
  hasDeleted(node: NodeId, key: string): boolean;
  ask(node: NodeId, key: string, kind: 'read' | 'write' | 'delete'): RegisterResult;
  consult(node: NodeId, key: string, pauseMs: number, set: Replication): boolean;
  excuse(reason: Excuse): void;
}

interface Parts {
  /** The sets of the last layout, which has all nodes. */
  readonly replication: ReadonlyMap<string, Replication>;
  readonly moves: Moves;
  readonly disks: DiskKeeper;
  readonly checker: InvariantChecker;
  /** `layouts` and `coldKeys` are undefined in a run whose layout never changes. */
  readonly layouts: LayoutOperator | undefined;
  readonly coldKeys: ColdKeys | undefined;
  readonly random: Random;
  readonly count: (answer: 'replaced' | 'abandoned') => void;
}

/**
 * The last phase of a run, after the faults have ended: repairs the cluster as an operator would, and checks that it
 * serves again.
 */
export class Healing {
  readonly #cluster: Cluster;
  readonly #replication: Parts['replication'];
  readonly #moves: Moves;
  readonly #disks: DiskKeeper;
  readonly #checker: InvariantChecker;
  readonly #layouts: LayoutOperator | undefined;
  readonly #coldKeys: ColdKeys | undefined;
  readonly #random: Random;
  readonly #count: Parts['count'];

  constructor(cluster: Cluster, parts: Parts) {
    this.#cluster = cluster;
    this.#replication = parts.replication;
    this.#moves = parts.moves;
    this.#disks = parts.disks;
    this.#checker = parts.checker;
    this.#layouts = parts.layouts;
    this.#coldKeys = parts.coldKeys;
    this.#random = parts.random;
    this.#count = parts.count;
  }

  /**
   * Waits until every node is ready. Two lost disks wait for each other, so the operator replaces one. Returns the nodes that
   * stay without a disk, because the faults have left too few to copy from.
   */
  heal(): NodeId[] {
    const isReady = (): boolean =>
      !this.#cluster.isReplacing && !this.#admissible.some((node) => this.#cluster.isRecovering(node));
    for (;;) {
      const giveUpAt = this.#cluster.simulation.now + 8_000 + this.#cluster.slownessMs;
      const isStuck = (): boolean => this.#cluster.simulation.now > giveUpAt && this.#withoutDisk.length > 1;
      const isOutdated = (node: NodeId): boolean => this.#layouts?.isOutdated(node) === true;
      const hasOldFile = (): boolean => this.#cluster.simulation.now > giveUpAt && this.#withoutDisk.some(isOutdated);
      this.#cluster.simulation.runUntil(() => isReady() || isStuck() || hasOldFile(), {
        within: 10_000 + this.#cluster.slownessMs,
        goal: 'that every node is ready',
      });
      const lost = this.#withoutDisk;
      if (!isReady() && !isStuck()) {
        this.#cluster.excuse('an empty disk with an outdated file waits until the operator restarts it');
        this.#layouts!.restartWithNewFile(lost.find(isOutdated)!);
        continue;
      }
      const canCopy = (replicas: readonly NodeId[]): boolean =>
        replicas.filter((node) => !lost.includes(node)).length >= copiesNeeded(replicas.length);
      if (lost.length === 0 || !this.#cluster.replicaSets.every(canCopy)) return lost;
      invariant(!this.#cluster.isReplacing, 'a replacement ends if it has a majority to copy from');
      this.#cluster.excuse('two disks wait for each other until the operator replaces one');
      const intact = this.#cluster.nodes.filter((node) => !lost.includes(node));
      // While a node has not finished copying, its peers refuse to replace another, and advise replacing that one again.
      const unfinished = lost.find((node) => this.#disks.isUnfinished(node, intact));
      this.#replaceLost(unfinished ?? lost[0]!, intact);
    }
  }

  /**
   * The nodes that can become ready under the latest layout. That leaves out a removed node whose empty disk waits to be
   * accepted: it has no links, so it cannot learn of its removal. It must become ready once `#applyLast` has added it.
   */
  get #admissible(): NodeId[] {
    const isRemoved = (node: NodeId): boolean => this.#layouts?.latest.nodes.every(({ id }) => id !== node) ?? false;
    return this.#cluster.nodes.filter((node) => !(isRemoved(node) && this.#disks.isWaiting(node)));
  }

  /**
   * The nodes that have yet to fill a disk, because a fault or the operator took theirs, or because their disk was
   * unknown when the latest layout was proposed.
   */
  get #withoutDisk(): NodeId[] {
    const missing = this.#layouts?.latest.nodes.filter(({ disk }) => disk === undefined) ?? [];
    const hasChanged = this.#layouts !== undefined && numberOf(this.#layouts.latest) > 0;
    const wasMissing = (node: NodeId): boolean => hasChanged && missing.some(({ id }) => id === node);
    return this.#admissible.filter(
      (node) => this.#disks.isStruck(node) || (wasMissing(node) && this.#cluster.isRecovering(node)),
    );
  }

  /** Checks that the servers finish the latest change without a command, and that each new replica then has its keys. */
  #awaitLastChange(layouts: LayoutOperator): void {
    const storedAt = (node: NodeId): StoredLayouts | undefined => this.#disks.layoutsOf(node);
    const latest = (): Layout | undefined => {
      const known = this.#cluster.nodes.flatMap(
        (node) => (storedAt(node)?.isInHistory && storedAt(node)!.layout) || [],
      );
      return known.sort((a, b) => stageOf(b) - stageOf(a))[0];
    };
    const isFinished = (): boolean => {
      const layout = latest();
      if (!layout) return true;
      return !layout.previous && layout.nodes.every(({ id }) => (storedAt(id)?.copiedLayout ?? 0) >= numberOf(layout));
    };
    this.#cluster.simulation.runUntil(isFinished, {
      within: 10_000 + this.#cluster.slownessMs,
      goal: 'that the servers finish the change of layout',
    });
    const layout = latest();
    if (layout) this.#checkCopies(layouts, layout, layout.nodes);
  }

  #checkCopies(layouts: LayoutOperator, layout: Layout, nodes: readonly LayoutNode[]): void {
    for (const { id } of nodes)
      this.#coldKeys!.check(id, this.#cluster.placeOf(id), layout, (key) => layouts.wasLeftOut(id, key));
  }

  /** Takes the cluster to the layout that has all nodes. */
  #applyLast(layouts: LayoutOperator): void {
    let isApplied = false;
    const done = (layout: Layout): void => {
      isApplied = true;
      const gainers = layout.nodes.filter(({ gainsRole }) => gainsRole);
      this.#checkCopies(layouts, layout, gainers);
    };
    for (let run = 0; !isApplied; run++) {
      invariant(run < 3, 'a change of layout succeeds after healing');
      layouts.apply(this.#replication, 20_000 + this.#cluster.slownessMs, this.#random, done);
      this.#cluster.simulation.runUntil(() => layouts.isIdle, {
        within: 30_000 + this.#cluster.slownessMs,
        goal: 'that the last command has ended',
      });
    }
    this.#cluster.simulation.run({ for: 500 });
  }

  /**
   * Finishes all changes of layout, and then applies the layout that has all nodes. If some nodes cannot recover their
   * disks, it stops early and returns them.
   */
  #settleLayouts(layouts: LayoutOperator): NodeId[] {
    const steps = [
      () =>
        this.#cluster.simulation.runUntil(() => layouts.isIdle, {
          within: 30_000,
          goal: 'that the commands have ended',
        }),
      () => this.#awaitLastChange(layouts),
      () => this.#applyLast(layouts),
      () => this.#awaitLastChange(layouts),
    ];
    for (const step of steps) {
      const lost = this.heal();
      if (lost.length > 0) return lost;
      step();
    }
    return this.heal();
  }

  /**
   * Repairs the cluster, and checks that every node is ready and that each kind of call succeeds. If some nodes cannot
   * recover their disks, only the reads and writes of `#demandService` are checked. With `abandoned`, that node is also
   * stopped permanently and replaced, if the cluster can spare it.
   */
  settle(abandoned?: NodeId): void {
    this.#moves.hurry();
    this.#awaitFreeLinks();
    // If the layout never changes, try to abandon the node right after the faults, before the cluster has had time to
    // settle. That must wait if the node may be the only peer from which a former disk can learn of its replacement.
    const mayAbandonAtOnce = !this.#layouts && !this.#moves.hasFormerWithOldAddresses;
    const isAbandonedAtOnce = abandoned !== undefined && mayAbandonAtOnce && this.#abandon(abandoned);
    // Exchange any disk that was rolled back or superseded. One that was superseded while it was linked would not stop
    // by itself, because its peers ignore it and do not refuse it.
    for (const node of this.#cluster.nodes) this.#disks.giveUp(node);
    // Wait and check the disks again. A disk that was mounted temporarily may have asked to replace the node's own.
    // That message may still be in flight, and supersede the disk that has just returned.
    this.#cluster.simulation.run({ for: 2000 });
    for (const node of this.#cluster.nodes) this.#disks.giveUp(node);
    const lost = this.#layouts ? this.#settleLayouts(this.#layouts) : this.heal();
    if (lost.length > 0) {
      this.#cluster.excuse('too few disks are left to refill the others');
      this.#demandService(lost);
    } else {
      this.#awaitFreeLinks();
      this.#moves.endFormer([...this.#replication.keys()]);
      if (abandoned !== undefined && !isAbandonedAtOnce) this.#abandon(abandoned);
      this.#demandService([]);
      this.#demandDeletions();
      this.#demandLargeValues();
    }
  }

  /** Waits until slow links have carried what is queued for them, because a small call may fail behind that. */
  #awaitFreeLinks(): void {
    const { simulation, disturbances, slownessMs } = this.#cluster;
    const giveUpAt = simulation.now + slownessMs;
    while (disturbances.wasCongested(simulation.now - quietMs)) {
      invariant(simulation.now <= giveUpAt + quietMs, 'the links become free after healing');
      simulation.run({ for: 500 });
    }
  }

  /**
   * On slow links, reads each large value at each of its replicas. A replica that has missed a value does not know how
   * long to wait for it, so its first reads may fail.
   */
  #demandLargeValues(): void {
    const { simulation, slownessMs } = this.#cluster;
    if (slownessMs === 0) return;
    for (const key of largeKeys) {
      for (const node of this.#cluster.settledSetOf(key)!.replicas) {
        const giveUpAt = simulation.now + slownessMs;
        while (this.#cluster.ask(node, key, 'read').type !== 'value')
          invariant(simulation.now < giveUpAt, `${node} reads ${key} after healing`);
      }
    }
  }

  /**
   * Stops a node permanently, checks that the others serve without it, and replaces it. Returns false, and does
   * nothing, if the cluster cannot spare the node.
   */
  #abandon(node: NodeId): boolean {
    const { simulation } = this.#cluster;
    const isWhole =
      !this.#cluster.isReplacing && !this.#cluster.nodes.some((other) => this.#cluster.isRecovering(other));
    if (!isWhole || this.#cluster.mustLast(node)) return false;
    if (simulation.isUp(this.#cluster.placeOf(node))) simulation.crash(this.#cluster.placeOf(node));
    simulation.run({ for: 2000 });
    this.#awaitFreeLinks();
    // Replaced servers that still run are stopped first. They would stop at their first request, and leave it
    // unanswered.
    this.#moves.endFormer([...this.#replication.keys()]);
    this.#demandService([node, ...this.#cluster.nodes.filter((other) => this.#cluster.isRecovering(other))]);
    this.#replaceLost(node, this.#cluster.nodes);
    invariant(this.heal().length === 0, `${node} can be replaced after healing`);
    this.#count('abandoned');
    return true;
  }

  #replaceLost(node: NodeId, by: readonly NodeId[]): void {
    this.#moves.begin(node, 'gone', by, () => this.#count('replaced'));
    this.#checker.forget(this.#moves.placeOf(node));
  }

  /**
   * Reads each key whose replica set has a majority without the absent nodes, and writes it first unless its writer is
   * absent. If nodes are absent, the keys are skipped while a change of layout or a replacement is unfinished.
   */
  #demandService(absent: readonly NodeId[]): void {
    this.#awaitFreeLinks();
    for (const key of this.#replication.keys()) {
      const set = this.#cluster.settledSetOf(key);
      invariant(set || absent.length > 0, 'every node has the last layout after healing');
      if (!set) continue;
      const replicas = set.replicas.filter((node) => !absent.includes(node));
      if (replicas.length < quorumSize(set.replicas.length)) continue;
      const writer = set.writer === 'any' ? replicas[0]! : set.writer;
      if (!absent.includes(writer)) {
        const written = this.#cluster.ask(writer, key, 'write');
        invariant(written.type === 'written', `${key} can be written after healing: ${show(written)}`);
      }
      for (const node of replicas) {
        const read = this.#cluster.ask(node, key, 'read');
        invariant(read.type === 'value', `${node} reads ${key} after healing: ${show(read)}`);
      }
    }
  }

  /**
   * Deletes each key, unless all its writers have done so before, and then reads it as a client that asks the replicas
   * itself.
   */
  #demandDeletions(): void {
    const { simulation } = this.#cluster;
    for (const [key, { writer, replicas }] of this.#replication) {
      // The history identifies a deletion by the node that made it, so each node may delete a key only once.
      const deleters = writer === 'any' ? replicas : [writer];
      const deleter = deleters.find((node) => !this.#cluster.hasDeleted(node, key));
      if (deleter !== undefined) {
        const deleted = this.#cluster.ask(deleter, key, 'delete');
        invariant(deleted.type === 'written', `${key} can be deleted after healing: ${show(deleted)}`);
      }
      const agreed = this.#cluster.answers.agreed;
      // The replicas agree once the last write has reached them all.
      simulation.run({ for: 500 });
      this.#cluster.consult(replicas[0]!, key, 0, { writer, replicas });
      const goal = `that the replicas of ${key} agree after healing`;
      simulation.runUntil(() => this.#cluster.answers.agreed !== agreed, { within: 1000, goal });
    }
  }
}
