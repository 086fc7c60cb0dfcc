import { historyRecord, SynodError, type NodeId, type Observer, type Protocol, type Random } from '@synod/kernel';
import type { DiskImage } from '../../disk-image.js';
import type { Records } from '../../lifecycle/subject.js';
import { refusals } from '../../lifecycle/lifecycle-system.js';
import type { Topology } from '../../network.js';
import { drawIndex, seededRandom } from '../../random.js';
import { Simulation } from '../../simulation.js';
import { latestAfter, type Admission, type State } from './state.js';
import { labelOf, type Step } from './steps.js';
import type { Bound, SearchDisk, SearchSubject, Servers } from './subject.js';

// All times are in virtual ms.
/** How long a read may take at a server that serves. */
const readMs = 150;
const writeMs = 3_000;
/** How long the other replicas get to store an acknowledged write. */
const spreadMs = 30;
/** How often the servers do their background work. */
const tendMs = 100;
/** After this time the disks count as they are, although they still change. */
const longestSettlingMs = 20_000;
/** How long the members get to serve on their latest disks. It exceeds the longest pause between two retries. */
const healingMs = 15_000;

/** The disks of a step at one moment, and what has happened until then. */
export interface Outcome {
  /** By the name of the disk. */
  readonly images: ReadonlyMap<string, DiskImage>;
  readonly admitted: readonly Admission[];
  readonly refused: readonly SearchDisk[];
  /** The last acknowledged write. */
  readonly value: number;
  /** The memory of a command that has stalled. */
  readonly stalled: string | undefined;
  readonly hasChanged: boolean;
  readonly isCut: boolean;
}

export interface StepContext<P extends Protocol> {
  readonly subject: SearchSubject<P>;
  readonly bound: Bound;
  readonly disks: readonly SearchDisk[];
}

/** Carries out one step on the real machines. It throws a `Violation` if a check fails. */
export class StepRun<P extends Protocol> {
  /** Why a check was left out, if one was. */
  excuse: string | undefined;
  readonly #context: StepContext<P>;
  readonly #state: State;
  readonly #step: Step;
  readonly #mounted: ReadonlyMap<NodeId, SearchDisk>;
  readonly #simulation: Simulation<P>;
  readonly #servers: Servers<P>;
  readonly #outcomes: Outcome[] = [];
  readonly #admitted: Admission[] = [];
  readonly #refused: SearchDisk[] = [];
  #network: Parameters<Topology['start']>[0] | undefined;
  #phase: 'starting' | 'changing' | 'in use' = 'starting';
  #hasChanged = false;
  #stalled: string | undefined;
  #value: number;
  #writtenAt = 0;

  constructor(context: StepContext<P>, state: State, step: Step) {
    const { subject, bound, disks } = context;
    this.#context = context;
    this.#state = state;
    this.#step = step;
    this.#value = state.value;
    this.#mounted = new Map(step.mounted.map((disk) => [disk.node, disk]));
    this.#simulation = new Simulation<P>({
      seed: drawIndex(seededRandom(bound.seed ?? 0, `${state.path.length} ${labelOf(step)}`), 2 ** 30),
      nodes: [...new Set(disks.map(({ node }) => node))],
      earlierStarts: state.path.length,
      // Cuts are the only source of lost writes, so that a step has the same effect each time.
      disk: { survival: 1 },
      probe: { traceLimit: 1 },
      topology: {
        start: (network) => (this.#network = network),
        accepts: (node, peer) => this.#servers.mayLink?.(node, peer) ?? true,
        distanceMs: () => 0,
      },
      definition: (node, random, clock) => this.#servers.define(node, this.#randomOf(node, random), clock),
      observer: (node) => this.#observer(node),
      expected: (error, node) => this.#isRefusal(error, node),
    });
    this.#servers = subject.create({
      bound,
      simulation: this.#simulation,
      mounted: this.#mounted,
      replacing: step.replacement?.node,
      stalled: state.outline.stalled,
      admit: (identity, rank) => this.#admitted.push({ disk: this.#diskWith(identity), isFirst: false, rank }),
      admitFirst: (identity) => this.#admitted.push({ disk: this.#diskWith(identity), isFirst: true }),
      reviewLinks: (node) => this.#network!.reviewLinks(node),
    });
  }

  /** Returns the disks after each write, if the step may be cut, and then those at its end. */
  run(): Outcome[] {
    const { replacement, change, brokenLink, mustServe } = this.#step;
    const simulation = this.#simulation;
    for (const [node, { name }] of this.#mounted) simulation.loseDisk(node, this.#state.images.get(name));
    if (brokenLink) simulation.cut(brokenLink.from, brokenLink.to);
    if (brokenLink?.isOneWay === false) simulation.cut(brokenLink.to, brokenLink.from);
    simulation.start([...this.#mounted.keys()]);
    this.#settle();
    if (replacement) this.#replace(replacement);
    if (change !== undefined) this.#change(change);
    this.#phase = 'in use';
    if (this.#hasSecondHistory) {
      this.excuse = 'empty disks found a second history';
      return [];
    }
    const serving = this.#use();
    if (mustServe) this.#demandService(serving);
    return [...this.#outcomes, this.#outcome(false)];
  }

  /** A disk draws its identity at its first start, and must get the same one on every path. */
  #randomOf(node: NodeId, random: Random): Random {
    const isFirstStart = this.#context.subject.identityIn(this.#simulation.durable(node)) === undefined;
    return isFirstStart ? seededRandom(0, this.#mounted.get(node)!.name) : random;
  }

  #observer(node: NodeId): Observer<P> {
    return {
      stepped: (input, output, now) => this.#servers.observer(node).stepped?.(input, output, now),
      written: () => this.#written(),
      released: (output, input) => this.#servers.observer(node).released?.(output, input),
    };
  }

  #written(): void {
    this.#writtenAt = this.#simulation.now;
    if (this.#phase === 'changing') this.#hasChanged = true;
    if (!this.#step.mayBeCut) return;
    // The admissions of this write are reported when it is released, later in the same event.
    this.#simulation.after(0, () => {
      if (this.#phase !== 'in use') this.#outcomes.push(this.#outcome(true));
    });
  }

  #isRefusal(error: Error, node: NodeId): boolean {
    if (!(error instanceof SynodError) || !refusals.includes(error.code)) return false;
    // A server that was removed stops although its disk is the latest. If it is still a member, healing misses it.
    if (error.code !== 'removed') this.#refused.push(this.#mounted.get(node)!);
    return true;
  }

  #diskWith(identity: string): SearchDisk {
    const { subject, disks } = this.#context;
    const disk = disks.find((each) => subject.identityIn(this.#recordsOf(each)) === identity);
    if (!disk) throw this.#simulation.violation(`a disk is admitted that no node has: ${identity}`);
    return disk;
  }

  #recordsOf(disk: SearchDisk): Records {
    if (this.#mounted.get(disk.node) === disk) return this.#simulation.durable(disk.node);
    return this.#state.images.get(disk.name)!.records;
  }

  get #running(): NodeId[] {
    return [...this.#mounted.keys()].filter((node) => this.#simulation.isUp(node));
  }

  /** Empty disks that suffice to found a cluster cannot know of the first one (docs/internals/disks.md). */
  get #hasSecondHistory(): boolean {
    const { founders, mayFoundAgain = [] } = this.#context.bound;
    const firstDisks = founders.map((node) => `${node}0`);
    return this.#step.mounted.some((disk) => {
      if (mayFoundAgain.includes(disk.node)) return false;
      const { founding } = historyRecord.decode(this.#recordsOf(disk).get(historyRecord.key));
      return historyRecord.differ(founding, firstDisks);
    });
  }

  /** Runs until no disk has changed for `quietMs`. */
  #settle(quietMs = this.#context.subject.quietMs): void {
    const simulation = this.#simulation;
    const end = simulation.now + longestSettlingMs;
    this.#writtenAt = simulation.now;
    while (simulation.now - this.#writtenAt < quietMs && simulation.now < end) {
      simulation.run({ for: tendMs });
      this.#servers.tend?.();
    }
  }

  #replace(disk: SearchDisk): void {
    const identity = this.#context.subject.identityIn(this.#recordsOf(disk));
    const by = this.#running.find((node) => node !== disk.node);
    if (identity === undefined || by === undefined) return;
    this.#servers.replace(by, disk.node, identity);
    this.#settle();
  }

  /** A change counts as used as soon as any disk has been written during it. */
  #change(change: string): void {
    this.#phase = 'changing';
    this.#stalled = this.#servers.change!(change) ?? undefined;
    this.#settle();
  }

  /** Reads at every server, and then writes if any serves. Returns those that serve. */
  #use(): NodeId[] {
    const serving = this.#read();
    const [writer] = serving;
    if (writer === undefined) return serving;
    let isWritten = false;
    this.#servers.write(writer, this.#value + 1, () => (isWritten = true));
    this.#simulation.runUntil(() => isWritten, { within: writeMs, goal: `a write at ${writer}, where a read works,` });
    this.#value++;
    this.#simulation.run({ for: spreadMs });
    return serving;
  }

  #read(): NodeId[] {
    const simulation = this.#simulation;
    const running = this.#running;
    const answers = new Map<NodeId, number>();
    for (const node of running) this.#servers.read(node, (value) => answers.set(node, value));
    const end = simulation.now + readMs;
    while (answers.size < running.length && simulation.now < end) simulation.run({ for: 10 });
    for (const [node, value] of answers) {
      if (value !== this.#value) throw simulation.violation(`${node} reads ${value} after the write of ${this.#value}`);
    }
    return running.filter((node) => answers.has(node));
  }

  #demandService(serving: readonly NodeId[]): void {
    if (this.#membersWithout(serving).length === 0) return;
    this.#settle(healingMs);
    const idle = this.#membersWithout(this.#use());
    if (idle.length === 0) return;
    const disks = new Map(this.#step.mounted.map(({ node, name }) => [node, this.#state.images.get(name)!.records]));
    this.excuse = this.#context.subject.excuseFor?.(disks);
    if (this.excuse !== undefined) return;
    throw this.#simulation.violation(`${idle.join(', ')} never serves, although all nodes run`);
  }

  #membersWithout(serving: readonly NodeId[]): NodeId[] {
    const { subject, bound } = this.#context;
    const disks = this.#step.mounted.map((disk) => this.#recordsOf(disk));
    // A replacement that was half chosen may have taken effect in this step. The next state heals on that disk.
    const { latest } = latestAfter(this.#state.outline, this.#admitted);
    const isReplaced = (node: NodeId): boolean => {
      const disk = latest.get(node);
      return disk !== this.#state.outline.latest.get(node) && disk !== this.#mounted.get(node);
    };
    const members = subject.membersIn(disks, bound).filter((node) => !isReplaced(node));
    return members.filter((node) => !serving.includes(node));
  }

  #outcome(isCut: boolean): Outcome {
    const images = new Map(this.#step.mounted.map(({ name, node }) => [name, this.#simulation.disk(node).image()]));
    const admitted = [...this.#admitted];
    const refused = [...this.#refused];
    return {
      images,
      admitted,
      refused,
      value: this.#value,
      stalled: this.#stalled,
      hasChanged: this.#hasChanged,
      isCut,
    };
  }
}
