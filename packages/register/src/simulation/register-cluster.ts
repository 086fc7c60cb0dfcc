import { SynodError, type NodeId, type Observer, type Random } from '@synod/kernel';
import { seededRandom, Simulation, type Fault, type SimulationOptions, type Timed } from '@synod/simulator';
import { countExcuse, Disturbances } from '@synod/simulator/internal/excuses';
import { SlowLinks } from '@synod/simulator/internal/slow-links';
import { groupsAmong } from '../layout/groups.js';
import { numberOf, patternsIn, setsIn, stageOf, type LayoutNode } from '../layout/layout.js';
import { registerMachine } from '../machine.js';
import { defaultLimits, defaultTiming, type RegisterOptions, type Replication } from '../options.js';
import type { RegisterCommand, RegisterProtocol, RegisterResult } from '../protocol.js';
import { tagOf } from '../timestamp.js';
import { answerOf, valueOf, type Excuse, type RareAnswer, type registerAnswers } from './answers.js';
import { ColdKeys } from './cold-keys.js';
import { readFromReplicas } from './consulting-client.js';
import { DiskKeeper } from './disk-keeper.js';
import { FailureCauses, type Call } from './failure-causes.js';
import { Healing } from './healing.js';
import { LayoutOperator } from './layout-operator.js';
import { Moves } from './moves.js';
import { Neighbourhood, nodeAt, sparePlace, type Place } from './place.js';
import { RegisterHistory, type Recorded } from './register-history.js';
import { InvariantChecker } from './invariant-checker.js';
import { chainOf, fullSetsOf, membersAround, replicationOf, type Shape } from './shapes.js';
import { startInStages } from './staged-start.js';
import { largeKeys, padded, payloadsOf, prefixOf } from './traffic.js';
import { WaitingDisks } from './waiting-disks.js';

type Answer = (typeof registerAnswers)[number] | RareAnswer;

/** How many copies of all large values a slow link may have to carry before a step of the repair is done. */
const copiesInQueue = 3;

export interface RegisterClusterOptions extends Pick<
  SimulationOptions<RegisterProtocol>,
  'network' | 'disk' | 'probe'
> {
  readonly seed: number;
  readonly nodes: readonly NodeId[];
  /** Nodes whose former disk may come back after they were replaced. */
  readonly spares?: readonly NodeId[];
  /**
   * Whether the run changes its layout. If so, and there are four or more nodes in one group, the last node starts
   * without keys, except in a chain (see `stages`).
   */
  readonly changesLayout?: boolean;
  /** @internal How the keys are distributed over the nodes. Default `whole`. */
  readonly shape?: Shape;
  /**
   * @internal If set, a `sparse` cluster of four or more nodes whose layout changes begins with the sets of `chainOf`,
   * and bootstraps in this many stages (see `startInStages`).
   */
  readonly stages?: number | undefined;
  /** @internal The scheduled faults. On slow links, the calm period ends with the first (see `SlowLinks`). */
  readonly faults?: readonly Timed<Fault>[];
  readonly limits?: RegisterOptions['limits'];
  readonly onConfirmed?: (node: NodeId) => RegisterOptions['onConfirmed'];
}

/**
 * A simulated cluster with three keys. In the default shape, and without changes of layout, `one` is written only by
 * S1, and `any` by every node. `part` is written by all its replicas, which leave out the last node if there are three
 * or more.
 */
export class RegisterCluster {
  readonly nodes: readonly NodeId[];
  readonly simulation: Simulation<RegisterProtocol>;
  readonly history = new RegisterHistory();
  readonly answers: Partial<Record<Answer, number>> = {};
  readonly disturbances = new Disturbances();
  /** @internal How much longer than usual anything may take, because large values must cross slow links. */
  readonly slownessMs: number;
  readonly #slowLinks: SlowLinks<RegisterProtocol['message']> | undefined;
  readonly #causes = new FailureCauses(this);
  readonly #replication: ReadonlyMap<string, Replication>;
  readonly #shape: Shape;
  readonly #checker = new InvariantChecker();
  readonly #moves: Moves;
  readonly #layouts: LayoutOperator | undefined;
  readonly #healing: Healing;
  readonly #disks: DiskKeeper;
  readonly #random: Random;
  readonly #deleted = new Set<string>();
  #writes = 0;

  constructor(options: RegisterClusterOptions) {
    const {
      seed,
      nodes,
      spares = [],
      changesLayout,
      shape = 'whole',
      stages,
      faults = [],
      limits,
      onConfirmed,
      ...conditions
    } = options;
    this.#shape = shape;
    this.nodes = nodes;
    this.#replication = fullSetsOf(shape, nodes);
    const leavesOutLast = changesLayout === true && nodes.length > 3 && shape !== 'groups';
    const isChain = stages !== undefined && leavesOutLast && shape === 'sparse';
    const plainSets = leavesOutLast ? replicationOf(nodes.slice(0, -1)) : this.#replication;
    const firstSets = isChain ? chainOf(nodes) : plainSets;
    const founders = leavesOutLast && shape === 'whole' ? nodes.slice(0, -1) : nodes;
    this.#random = seededRandom(seed, 'operators');
    this.#layouts = changesLayout
      ? new LayoutOperator(nodes, shape, firstSets, {
          simulation: () => this.simulation,
          placeFor: (node) => this.#moves.placeFor(node),
          placeOf: (node) => this.#moves.placeOf(node),
          count: (answer) => this.#countAs(answer),
        })
      : undefined;
    const bytesPerMs = conditions.network?.bytesPerMs;
    this.slownessMs = bytesPerMs ? (copiesInQueue * largeKeys.length * defaultLimits.valueBytes) / bytesPerMs : 0;
    const onCongested = (until: number): void => {
      // In the calm period, a full link is no reason for a call to fail.
      if (!this.#slowLinks!.isCalm) this.disturbances.congested(until);
    };
    this.#slowLinks = SlowLinks.of({ network: { ...conditions.network }, faults }, { payloadsOf, onCongested });
    let reviewLinks: (place: Place) => void;
    const waitingDisks = new WaitingDisks((place) => reviewLinks(place));
    this.simulation = new Simulation({
      ...conditions,
      slowLinks: this.#slowLinks,
      seed,
      disturbances: this.disturbances,
      nodes: [...nodes, ...spares.map(sparePlace)],
      topology: {
        start: (network) => (reviewLinks = (place) => network.reviewLinks(place)),
        accepts: (place, peer) => waitingDisks.accepts(place, peer),
        distanceMs: () => 0,
      },
      definition: (place, random) => {
        const self = nodeAt(place);
        waitingDisks.restart(place);
        // A crash may have come between a write and the release of its step.
        this.#noteReplacements(place);
        const neighbourhood = new Neighbourhood(place, nodes, spares.map(sparePlace), !founders.includes(self));
        return neighbourhood.house(
          registerMachine({
            self,
            members: membersAround(self, this.#replication.values()),
            replicaSetOf: (key) => this.#replication.get(prefixOf(key)),
            replicaSets: [...this.#replication.values()],
            ...this.#layouts?.optionsOf(self, this.#random, neighbourhood.onLayout),
            replacement: this.#moves.isNew(place),
            random,
            limits,
            onConfirmed: onConfirmed?.(self),
            onDisk: (disk) => {
              // A new node waits too, but its links stand in for the layout that it fetches (see `Neighbourhood`).
              if (this.#moves.isNew(place)) waitingDisks.onDisk(place, disk);
            },
            onReplacements: (replacements) => {
              neighbourhood.learn(replacements);
              waitingDisks.onReplacements(place, replacements);
            },
          }),
        );
      },
      observer: (place) => this.#observer(place),
      expected: (error, place) => {
        if (!(error instanceof SynodError)) return false;
        if (error.code === 'replaced' && this.#moves.isFormer(place)) return true;
        const isRefused = error.code === 'replaced' || error.code === 'disk_cut';
        return isRefused && this.#disks.giveUp(place);
      },
    });
    this.#moves = new Moves(this.simulation);
    this.#disks = new DiskKeeper(this, [...firstSets.values()]);
    if (isChain) startInStages(this.simulation, nodes, stages);
    else this.simulation.start(nodes);
    this.simulation.run({ for: 300 }); // lets the nodes introduce themselves
    this.#causes.watch();
    const coldKeys = this.#layouts && new ColdKeys(this.simulation, firstSets);
    this.#slowLinks?.begin(this.simulation);
    for (const place of this.simulation.nodes) this.#layouts?.finishAt(place, this.#random);
    this.#healing = new Healing(this, {
      replication: this.#replication,
      moves: this.#moves,
      disks: this.#disks,
      checker: this.#checker,
      layouts: this.#layouts,
      coldKeys,
      random: this.#random,
      count: (answer) => this.#countAs(answer),
    });
  }

  get keys(): readonly string[] {
    return [...this.#replication.keys()];
  }

  /** Starts a read at a node. Like `write` and `delete`, returns false and sends no request if the node is down. */
  read(node: NodeId, key: string, done: (result: RegisterResult) => void = () => {}): boolean {
    const place = this.#moves.placeFor(node);
    if (!this.simulation.isUp(place)) return false;
    this.#read(place, this.history.begin('read', key), done);
    return true;
  }

  /**
   * Starts a read that asks a majority of the replicas directly, beginning with `node` if that is one of them. Falls
   * back to an ordinary read if they do not agree.
   */
  consult(node: NodeId, key: string, pauseMs: number, { replicas } = this.#believed(key)): boolean {
    const place = this.#moves.placeFor(node);
    if (!this.simulation.isUp(place)) return false;
    const operation = this.history.begin('read', key);
    const own = replicas.indexOf(node);
    const ring = [...replicas.slice(own), ...replicas.slice(0, own)];
    const reading = { key, replicas: ring, pauseMs, placeFor: (one: NodeId) => this.#moves.placeFor(one) };
    readFromReplicas(this.simulation, reading, (agreed) => {
      if (!agreed) {
        if (this.simulation.isUp(place)) this.#read(place, operation);
        return;
      }
      const tag = agreed.timestamp && tagOf(agreed.timestamp);
      this.history.end(operation, tag, valueOf({ value: agreed.value, tag }));
      this.answers.agreed = (this.answers.agreed ?? 0) + 1;
    });
    return true;
  }

  #believed(key: string): Replication {
    return this.#layouts?.believed(key, this.#random) ?? this.#replication.get(key)!;
  }

  /** Starts a write of a unique value, so that the history can tell which write a read has seen. It is padded to `bytes`. */
  write(node: NodeId, key: string, done: (result: RegisterResult) => void = () => {}, bytes = 0): boolean {
    const value = `${node}#${++this.#writes}`;
    return this.#change(node, { type: 'write', key, value: padded(value, bytes) }, value, done);
  }

  /**
   * The node to which a client of `node` sends a write. That is `node` itself, unless the run changes its layout and
   * the client believes that another node is the key's single writer.
   */
  writerOf(key: string, node: NodeId): NodeId {
    const { writer } = this.#layouts?.believed(key, this.#random) ?? { writer: node };
    return writer === 'any' ? node : writer;
  }

  /**
   * Starts a change to a random layout, in which `listed` and all recovering nodes have keys. Before that, it wipes the
   * disks of some nodes without keys, as if their machines had been given up.
   */
  apply(listed: NodeId, variant: number, forMs: number): boolean {
    for (const node of this.nodes) if (this.#isRetired(node) && this.#random() < 0.5) this.#wipe(node);
    const kept = this.nodes.filter((node) => node === listed || this.isRecovering(node));
    this.#layouts!.apply(this.#layouts!.draw(seededRandom(variant), kept), forMs, this.#random);
    return true;
  }

  #isRetired(node: NodeId): boolean {
    const isRemoved = this.#layouts!.belongs(node) === 'none';
    // No disk is wiped while any node runs on a swapped disk, because the empty disk would take that one for the
    // original.
    if (this.nodes.some((other) => this.simulation.disk(this.placeOf(other)).swapped)) return false;
    const mayBeWiped = this.#shape !== 'whole' || this.wasReplaced(node);
    return isRemoved && mayBeWiped && !this.isReplacing && this.simulation.isUp(this.placeOf(node));
  }

  #wipe(node: NodeId): void {
    const place = this.placeOf(node);
    this.loseDisk(place);
    this.#checker.forget(place);
    this.simulation.restart(place);
  }

  /** Notes that a fault or the operator takes the node's disk, or some of its contents. */
  strike(node: NodeId): void {
    this.#disks.strike(node);
  }

  /** Whether the node has keys in each layout that `LayoutOperator.belongs` considers. True if the layout is fixed. */
  isSettled(node: NodeId): boolean {
    return (this.#layouts?.belongs(node) ?? 'all') === 'all';
  }

  /** Deletes a key. Use it once per node and key, so that a reader's tag identifies the deletion that it saw. */
  delete(node: NodeId, key: string, done: (result: RegisterResult) => void = () => {}): boolean {
    this.#deleted.add(`${node} ${key}`);
    return this.#change(node, { type: 'delete', key }, `deleted by ${node}`, done);
  }

  hasDeleted(node: NodeId, key: string): boolean {
    return this.#deleted.has(`${node} ${key}`);
  }

  loseDisk(node: NodeId): void {
    this.strike(nodeAt(node));
    this.simulation.crash(node);
    this.simulation.loseDisk(node);
  }

  #observer(place: Place): Observer<RegisterProtocol> {
    const checks = this.#checker.observer(place, {
      isRefused: () => this.isToBeGivenUp(place),
      isSuperseded: () => this.#disks.isSuperseded(place),
    });
    return {
      ...checks,
      released: (output, input, ...rest) => {
        checks.released?.(output, input, ...rest);
        if (output.persist.some(({ value }) => value?.kind === 'replacement')) this.#noteReplacements(place);
        if (output.send.some(({ message }) => message.type === 'ack')) this.#disks.served(place);
      },
      stepped: (input, output, now) => {
        checks.stepped?.(input, output, now);
        for (const { value } of output.persist) {
          const layout = value?.kind === 'node' ? value.layouts?.layout : undefined;
          if (!layout || !this.#layouts!.stored(place, layout)) continue;
          // A node that leaves a set, loses its disk and comes back holds less than it once acknowledged.
          this.#checker.forget(place);
        }
      },
    };
  }

  /**
   * Notes the replacements that are durable at this place. One whose write has failed supersedes no disk, because no
   * node will ever know of it.
   */
  #noteReplacements(place: Place): void {
    for (const replacement of this.#disks.replacementsAt(place)) {
      const isNewDisk = this.#disks.stored(replacement);
      // A disk that replaces a lost one by itself (`isClaim`) copies from only a majority, so it may lack an unfinished
      // write that the former disk acknowledged.
      if (isNewDisk && replacement.isClaim) this.#checker.forget(replacement.node);
    }
  }

  get isReplacing(): boolean {
    return this.#moves.inProgress;
  }

  /**
   * Gives a node a new disk. With `back`, the new disk runs at a spare place and the former disk may return. That needs
   * a node in `spares` that was never replaced before. With `gone`, the new disk runs in the same place. The nodes in
   * `by`, all by default, are asked in turn until the replacement is done. Returns whether it could start.
   */
  replace(node: NodeId, former: 'gone' | 'back', by = this.nodes): boolean {
    if (this.#moves.inProgress || !this.isSettled(node) || this.nodes.some((other) => this.isRecovering(other)))
      return false;
    if (!this.#moves.begin(node, former, by, () => this.#count({ type: 'replaced' }))) return false;
    this.strike(node);
    if (former === 'gone') this.#checker.forget(this.#moves.placeOf(node));
    return true;
  }

  /** The place of the node's current disk. */
  placeOf(node: NodeId): Place {
    return this.#moves.placeOf(node);
  }

  /** Whether the operator has ever begun to replace the node. A new disk that recovers by itself does not count. */
  wasReplaced(node: NodeId): boolean {
    return this.#moves.wasReplaced(node);
  }

  /**
   * Whether this node must keep its disk because the only other node of its group (see `layout/groups.ts`) was
   * replaced. An empty disk could copy from that node's former disk, and no third node could correct it.
   */
  mustLast(node: NodeId): boolean {
    const possible = this.#layouts?.possible.map((layout) => setsIn(layout)) ?? [[...this.#replication.values()]];
    return possible.some((sets) => {
      const group = [...(groupsAmong(sets.map(({ replicas }) => replicas)).get(node) ?? [])];
      return group.length === 2 && group.some((other) => other !== node && this.wasReplaced(other));
    });
  }

  /** The set of a key, unless a replacement is in progress or some node of the latest layout has yet to open it. */
  settledSetOf(key: string): Replication | undefined {
    if (this.isReplacing) return undefined;
    const latest = this.#layouts?.latest;
    if (!latest) return this.#replication.get(prefixOf(key));
    const isOpenAt = ({ id }: LayoutNode): boolean =>
      stageOf(this.#disks.layoutsOf(id)?.layout) === 2 * numberOf(latest);
    return latest.nodes.every(isOpenAt) ? patternsIn(latest)(key) : undefined;
  }

  /** The replicas of each set. If the layout changes, these are the sets of `LayoutOperator.possible`. */
  get replicaSets(): (readonly NodeId[])[] {
    const sets = this.#layouts ? setsIn(...this.#layouts.possible) : [...this.#replication.values()];
    return sets.map(({ replicas }) => replicas);
  }

  /** Records that the simulation skips a fault or a check. `registerCeilings` lists the reasons and their limits. */
  excuse(reason: Excuse): void {
    countExcuse(this.answers, reason);
  }

  /** Whether the node lacks a usable disk. See `DiskKeeper.isRecovering`. */
  isRecovering(node: NodeId): boolean {
    return this.#disks.isRecovering(node);
  }

  isToBeGivenUp(place: Place): boolean {
    return this.#disks.isToBeGivenUp(place);
  }

  #read(place: Place, operation: Recorded, done: (result: RegisterResult) => void = () => {}): void {
    this.#call(place, { type: 'read', key: operation.key }, (result) => {
      if (result.type === 'value') this.history.end(operation, result.tag, valueOf(result));
      this.#count(result);
      done(result);
    });
  }

  #change(
    node: NodeId,
    command: Extract<RegisterCommand, { type: 'write' | 'delete' }>,
    value: string,
    done: (result: RegisterResult) => void,
  ): boolean {
    const place = this.#moves.placeFor(node);
    if (!this.simulation.isUp(place)) return false;
    const operation = this.history.begin('write', command.key, value);
    this.#call(place, command, (result) => {
      if (result.type === 'written') this.history.end(operation, result.tag);
      else if (result.type === 'error' && result.error.definite) this.history.forget(operation);
      this.#count(result);
      done(result);
    });
    return true;
  }

  #call(
    place: Place,
    command: RegisterCommand & Pick<Call, 'type' | 'key'>,
    done: (result: RegisterResult) => void,
  ): void {
    const call = { type: command.type, key: command.key, node: nodeAt(place), place, beganAt: this.simulation.now };
    this.#causes.began(call);
    this.simulation.invoke(place, command, (result) => {
      this.#causes.ended(call, result.type === 'error' ? result.error : undefined);
      done(result);
    });
  }

  #count(result: RegisterResult | { readonly type: 'replaced' }): void {
    this.#countAs(answerOf(result));
  }

  #countAs(answer: Answer): void {
    this.answers[answer] = (this.answers[answer] ?? 0) + 1;
  }

  /** Runs an operation on a node, and advances the simulation until it is answered. */
  ask(node: NodeId, key: string, kind: Call['type'], within = 3000): RegisterResult {
    let answer: RegisterResult | undefined;
    const exchanges = this.#disks.exchanges.get(node);
    this[kind](node, key, (result) => (answer = result));
    this.simulation.runUntil(() => answer !== undefined || this.#disks.exchanges.get(node) !== exchanges, {
      within: within + this.slownessMs,
      goal: `the answer of ${node} to a ${kind} of ${key}`,
    });
    if (answer) return answer;
    // A late message has superseded the node's disk, and the operator has given it another.
    this.#healing.heal();
    return this.ask(node, key, kind, within);
  }

  /**
   * Ends the run: repairs the cluster (`Healing.settle`), and checks that the calls were answered and the history is
   * linearizable.
   */
  settle(abandoned?: NodeId): void {
    this.#healing.settle(abandoned);
    this.simulation.run({ for: defaultTiming.noQuorumMs + 500 });
    this.#causes.checkAnswered();
    this.history.check();
  }
}
