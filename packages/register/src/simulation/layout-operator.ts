import { invariant, type NodeId, type Random } from '@synod/kernel';
import type { Simulation } from '@synod/simulator';
import { layoutErrors } from '../internal/error-fields.js';
import { changeLayout, latestLayout, type Target } from '../layout/change-layout.js';
import { stepAfterSeal } from '../layout/finish-layout.js';
import { holdsKeys, nodesIn, numberOf, patternsIn, stageOf, type Layout, type Placement } from '../layout/layout.js';
import type { Polls } from '../layout/polls.js';
import type { RegisterOptions, Replication } from '../options.js';
import type { LayoutReport, RegisterProtocol } from '../protocol.js';
import type { Place } from './place.js';
import { drawSets, membersAround, type Sets, type Shape } from './shapes.js';

/** How long a poll waits for answers, and the longest pause after a failed attempt, in virtual ms. */
const [pollMs, pauseMs] = [400, 200];
/** The average interval at which a server checks whether it can open its sealed layout, in virtual ms. */
const finishMs = 1_000;
/** The chance that `apply`, if it is called without `done`, sets `Target.allowsMissing`. */
const impatientShare = 0.5;

export interface LayoutSurroundings {
  readonly simulation: () => Simulation<RegisterProtocol>;
  /**
   * `placeFor` is where a request to the node goes, which may be a replaced disk. `placeOf` is where its current disk
   * runs.
   */
  readonly placeFor: (node: NodeId) => Place;
  readonly placeOf: (node: NodeId) => Place;
  readonly count: (answer: 'applied' | 'outvoted' | 'finished' | 'readded') => void;
}

/** Simulates operators who change the layout. Their commands may run concurrently, and may be killed at any step. */
export class LayoutOperator {
  readonly #nodes: readonly NodeId[];
  readonly #shape: Shape;
  readonly #around: LayoutSurroundings;
  /** The chosen layouts, indexed by their numbers. */
  readonly #chosen: Layout[];
  /**
   * The latest layout with which a command has reached its last step, `awaitNewRoles`, or layout 0 until then. This
   * layout is open (see `Layout.previous`), but the nodes may have opened a later one since.
   */
  #open: Layout;
  /**
   * The targets that are chosen, or may still be chosen, for a layout later than `#open`. `after` is the number of the
   * layout that a target was proposed to follow, or infinity until it is proposed. A target that has lost its vote
   * stays here until `#open` has passed `after`.
   */
  #proposed: { readonly target: Target; after: number }[] = [];
  readonly #stages = new Map<Place, number>();
  /** The nodes that have neither fetched a later layout at their start, nor learned one since. */
  readonly #outdated = new Set<NodeId>();
  /** The nodes whose next start has the new cluster file, so that they fetch the layout from their new peers. */
  readonly #withNewFile = new Set<NodeId>();
  #commands = 0;
  #running = 0;

  constructor(nodes: readonly NodeId[], shape: Shape, founders: Sets, around: LayoutSurroundings) {
    this.#shape = shape;
    this.#nodes = nodes;
    this.#around = around;
    this.#open = { ...this.#placementOf(founders), fingerprints: ['first'] };
    this.#chosen = [this.#open];
  }

  get isIdle(): boolean {
    return this.#running === 0;
  }

  /**
   * The options with which a node starts. A node that layout 0 lists gets that layout, and a new node a cluster file
   * that lists all nodes. Like a real server, the node has sometimes fetched the current layout before its start.
   */
  optionsOf(
    self: NodeId,
    random: Random,
    onLayout: () => void,
  ): Pick<RegisterOptions, 'members' | 'replicaSetOf' | 'replicaSets' | 'layouts'> {
    const isNewNode = !lists(this.#chosen[0]!, self);
    const everywhere = new Map([['any', { writer: 'any', replicas: this.#nodes }]]);
    const first = isNewNode ? { ...this.#placementOf(everywhere), fingerprints: ['new'] } : this.#chosen[0]!;
    const fetched = this.#fetch(self, random);
    if (fetched) this.#outdated.delete(self);
    else this.#outdated.add(self);
    const onLearned = (layout: Layout): void => {
      if (numberOf(layout) > 0) this.#outdated.delete(self);
      onLayout();
    };
    return {
      members: membersAround(self, first.registers),
      replicaSetOf: patternsIn(first),
      replicaSets: first.registers,
      layouts: { first, fetched, isNewNode, onLayout: onLearned },
    };
  }

  #fetch(self: NodeId, random: Random): Layout | undefined {
    const hasNewFile = this.#withNewFile.delete(self);
    if (hasNewFile) return this.latest;
    return numberOf(this.#open) > 0 && lists(this.#open, self) && random() < 0.5 ? this.#open : undefined;
  }

  /** Whether the node knows only layout 0, although a later one lists it. */
  isOutdated(node: NodeId): boolean {
    return this.#outdated.has(node) && numberOf(this.latest) > 0 && lists(this.latest, node);
  }

  /** Follows the advice that a server gives if it waits on an empty disk, because its file names none of its peers. */
  restartWithNewFile(node: NodeId): void {
    const simulation = this.#around.simulation();
    const place = this.#around.placeOf(node);
    if (simulation.isUp(place)) simulation.crash(place);
    this.#withNewFile.add(node);
    simulation.restart(place);
  }

  /**
   * Makes the server at `place` try regularly to finish a pending change of layout. Like a real server, it does so even
   * while an operator's command is still running.
   */
  finishAt(place: Place, random: Random): void {
    const simulation = this.#around.simulation();
    const open = ({ layout }: LayoutReport): void =>
      this.#poll(nodesIn(layout, layout.previous), { type: 'layout', learn: layout }, random, (reports) => {
        const { next } = stepAfterSeal(layout, reports);
        if (!next || !simulation.isUp(place)) return;
        simulation.invoke(place, { type: 'layout', learn: next });
        this.#around.count('finished');
      });
    simulation.after(finishMs * (0.5 + random()), () => {
      this.finishAt(place, random);
      if (!simulation.isUp(place)) return;
      simulation.invoke(place, { type: 'layout' }, (result) => {
        if (result.type === 'layout' && result.report.layout.previous) open(result.report);
      });
    });
  }

  /**
   * Checks that a layout which a node stores was proposed, and is the only one with its number. Returns whether its
   * stage (see `stageOf`) differs from that of the last layout stored at this place.
   */
  stored(place: Place, layout: Layout): boolean {
    const isReadding = layout.nodes.some(({ version, gainsRole }) => version !== undefined && gainsRole);
    if (isReadding && !this.#chosen[numberOf(layout)]) this.#around.count('readded');
    const isProposed = this.#proposed.some(({ target }) => target.fingerprint === layout.fingerprints.at(-1));
    invariant(isProposed || this.#chosen[numberOf(layout)], `layout ${numberOf(layout)} is one that was expected`);
    const first = (this.#chosen[numberOf(layout)] ??= layout);
    const [a, b] = [first, layout].map((one) => JSON.stringify({ ...one, previous: undefined }));
    invariant(a === b, `only one layout ${numberOf(layout)} is chosen`);
    const isOther = this.#stages.get(place) !== stageOf(layout);
    this.#stages.set(place, stageOf(layout));
    return isOther;
  }

  /** The replicas and the writer that a client believes in. Some clients are one layout behind. */
  believed(key: string, random: Random): Replication {
    return patternsIn(this.#chosen.at(random() < 0.25 ? -2 : -1) ?? this.#open)(key)!;
  }

  /** The latest layout that any node has stored. */
  get latest(): Layout {
    return this.#chosen.at(-1)!;
  }

  /** The placements that may be in use now or later: `#open`, the layouts chosen since, and the pending targets. */
  get possible(): Placement[] {
    return [...this.#chosen.slice(numberOf(this.#open)), ...this.#proposed.map(({ target }) => target)];
  }

  /** Whether some layout so far has left the node out of the key's replicas, so that it has to copy the key. */
  wasLeftOut(node: NodeId, key: string): boolean {
    return this.#chosen.some((layout) => !patternsIn(layout)(key)!.replicas.includes(node));
  }

  /** Whether the node has keys in all, some or none of these layouts: `#open`, and those that may follow it. */
  belongs(node: NodeId): 'all' | 'some' | 'none' {
    const layouts = [this.#open, ...this.#proposed.map(({ target }) => target)];
    const count = layouts.filter((layout) => holdsKeys(layout, node)).length;
    return count === layouts.length ? 'all' : count > 0 ? 'some' : 'none';
  }

  /** Draws a layout in which the nodes in `kept` have keys. */
  draw(random: Random, kept: readonly NodeId[]): Sets {
    return drawSets(this.#shape, this.#nodes, kept, random);
  }

  /**
   * Starts a command that changes the layout to `sets`, and is killed if it still runs after `forMs`. `done` is called
   * if the command succeeds. A command without `done` may, at random, run with `Target.allowsMissing`.
   */
  apply(sets: Sets, forMs: number, random: Random, done?: (layout: Layout) => void): void {
    const [simulation, name] = [this.#around.simulation(), `file ${++this.#commands}`];
    const allowsMissing = !done && random() < impatientShare;
    const target: Target = { ...this.#placementOf(sets, this.#around.placeOf), fingerprint: name, allowsMissing };
    const proposed = { target, after: Infinity };
    const polls = (function* (known): Polls<Layout> {
      const latest = yield* latestLayout(known, target);
      return yield* changeLayout(latest, target, name);
    })(this.#chosen[0]!);
    const killAt = simulation.now + forMs;
    const step = (reports: readonly LayoutReport[]): void => {
      const next = simulation.now < killAt ? this.#next(polls, reports) : undefined;
      if (next && !next.done) {
        const { nodes, request, problem, isInForce } = next.value;
        // The predecessor is taken from the request that carries the proposal, because the command may have learned of
        // later layouts since it began.
        if (request.proposal?.fingerprints.at(-1) === name) proposed.after = numberOf(request.learn!);
        if (isInForce) this.#seenOpen(request.learn!);
        const ask = (): void => this.#poll(nodes, { type: 'layout', ...request }, random, step);
        return void simulation.after(problem ? random() * pauseMs : 0, ask);
      }
      this.#running--;
      const wasProposed = proposed.after !== Infinity;
      if (!wasProposed) this.#proposed = this.#proposed.filter((other) => other !== proposed);
      if (!next) return;
      this.#around.count('applied');
      done?.(next.value);
    };
    this.#proposed.push(proposed);
    this.#running++;
    step([]);
  }

  #seenOpen(layout: Layout): void {
    if (stageOf(layout) > stageOf(this.#open)) this.#open = layout;
    this.#proposed = this.#proposed.filter(({ after }) => after >= numberOf(this.#open));
  }

  #next(polls: Polls<Layout>, reports: readonly LayoutReport[]): ReturnType<Polls<Layout>['next']> | undefined {
    try {
      return polls.next(reports);
    } catch (error) {
      if (layoutErrors.of(error).lostLayout === undefined) throw error;
      this.#around.count('outvoted');
      return undefined;
    }
  }

  /**
   * Sends a command to the nodes with random delays, and passes on the reports that arrive within `pollMs`. A request
   * may reach its node even later.
   */
  #poll(
    nodes: Placement['nodes'],
    command: RegisterProtocol['command'],
    random: Random,
    done: (reports: readonly LayoutReport[]) => void,
  ): void {
    const simulation = this.#around.simulation();
    const reports: LayoutReport[] = [];
    let isOver = false;
    const end = (): void => {
      if (!isOver) done([...reports]);
      isOver = true;
    };
    for (const { id } of nodes) {
      simulation.after(random() < 0.15 ? random() * 2 * pollMs : random() * 20, () => {
        const place = this.#around.placeFor(id);
        if (!simulation.isUp(place)) return;
        simulation.invoke(place, command, (result) => {
          invariant(result.type === 'layout', 'a node answers a step of a change of layout');
          if (reports.push(result.report) === nodes.length) end();
        });
      });
    }
    simulation.after(pollMs, end);
  }

  #placementOf(sets: Sets, addressOf = (node: NodeId): Place => node): Placement {
    const ids = this.#shape === 'whole' ? sets.get('any')!.replicas : this.#nodes;
    const registers = [...sets].map(([key, set]) => ({ key: `${key}*`, ...set }));
    return { nodes: ids.map((id) => ({ id, address: addressOf(id) })), registers, tokens: [] };
  }
}

function lists(placement: Placement, node: NodeId): boolean {
  return nodesIn(placement).some(({ id }) => id === node);
}
