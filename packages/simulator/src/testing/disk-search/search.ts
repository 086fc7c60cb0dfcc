import { Fifo, historyRecord, invariant, type Protocol } from '@synod/kernel';
import type { DiskImage } from '../../disk-image.js';
import type { Records } from '../../lifecycle/subject.js';
import { Violation } from '../../violation.js';
import { Outliner } from './outliner.js';
import { disksOf, keyOf, outlineAfter, type DiskOutline, type Effect, type Outline, type State } from './state.js';
import { StepRun, type Outcome, type StepContext } from './step-run.js';
import { keyOfStep, labelOf, stepsFrom, type Step } from './steps.js';
import type { Bound, SearchDisk, SearchSubject } from './subject.js';

/** What a search has covered. */
export interface SearchReport {
  states: number;
  /** The steps from all states, and those of them that had to be run because their effect was not known. */
  steps: number;
  runs: number;
  /** How many runs have ended with a write, a refused disk, a disk in place of another, and a change. */
  written: number;
  refused: number;
  admitted: number;
  changed: number;
  /** How many runs have left out a check, by the reason. */
  readonly excused: Record<string, number>;
}

/** A state, and how its last step has changed the one before. */
interface Successor {
  readonly state: State;
  readonly effect: Effect;
}

/**
 * A breadth-first search over the disks of a small cluster of real machines. It is exhaustive in which servers run on
 * which disks, and not in the order of messages, which random seeds cover. It checks that a read gives the last
 * acknowledged write, that a write works where a read does, that the latest disk of a node is never refused, and that all
 * members serve on their latest disks. If the system recovers lost disks, they must also serve with one of them on an empty disk.
 */
export class DiskSearch<P extends Protocol> {
  readonly #context: StepContext<P>;
  readonly #outliner: Outliner<P>;
  readonly #snapshot: SearchDisk | undefined;
  readonly #seen = new Set<string>();
  /** By the key of the step. Most steps leave some disks out, and so recur in many states. */
  readonly #effects = new Map<string, readonly Effect[]>();
  readonly #report: SearchReport = {
    states: 0,
    steps: 0,
    runs: 0,
    written: 0,
    refused: 0,
    admitted: 0,
    changed: 0,
    excused: {},
  };

  constructor(subject: SearchSubject<P>, bound: Bound) {
    const disks = disksOf(bound);
    this.#context = { subject, bound, disks };
    this.#outliner = new Outliner(subject);
    this.#snapshot = disks.find(({ kind }) => kind === 'snapshot');
  }

  /** Visits every state within the bound. Throws at the first fault, with a shortest path to it. */
  exhaust(): SearchReport {
    const queue = new Fifo<State>();
    const visit = (state: State): void => {
      if (this.#hasSeen(state.outline)) return;
      this.#seen.add(keyOf(state.outline));
      queue.push(state);
    };
    const { bound, subject } = this.#context;
    const { after = [], retired = [] } = bound;
    const disks = this.#context.disks.filter(({ node }) => !retired.includes(node));
    visit(this.#follow(after));
    for (let state = queue.shift(); state; state = queue.shift()) {
      for (const step of stepsFrom(state.outline, disks, bound, subject.recovers)) {
        this.#report.steps++;
        if (this.#leadsNowhereNew(state.outline, step)) continue;
        for (const successor of this.#take(state, step)) visit(successor);
      }
      const withSnapshot = this.#withSnapshot(state);
      if (withSnapshot) visit(withSnapshot);
    }
    this.#checkCoverage();
    return { ...this.#report, states: this.#seen.size };
  }

  /** Takes the steps of one path, as an error of `exhaust` lists them, with the same checks. */
  follow(path: readonly string[]): SearchReport {
    this.#follow(path);
    return { ...this.#report, states: path.length + 1, steps: path.length };
  }

  /** Throws if the search has been excused too often, or if one of the operator's commands has never had an effect. */
  #checkCoverage(): void {
    const { bound, disks } = this.#context;
    const { runs, admitted, changed, excused } = this.#report;
    for (const [reason, count] of Object.entries(excused)) {
      const allowed = Math.floor(bound.ceilings![reason]! * runs);
      if (count > allowed) throw new Error(`"${reason}" excuses ${count} runs, of at most ${allowed}`);
    }
    const hasReplacement = disks.some(({ kind }) => kind === 'replacement' || kind === 'reused');
    if (hasReplacement && admitted === 0) throw new Error('no replacement is ever admitted');
    if (bound.changes?.length && changed === 0) throw new Error('no change is ever applied');
  }

  #follow(path: readonly string[]): State {
    const { disks, bound, subject } = this.#context;
    let state = bound.beginsBlank ? this.#blank() : this.#founded();
    for (const label of path) {
      const step = [...stepsFrom(state.outline, disks, bound, subject.recovers)].find(
        (each) => labelOf(each) === label.replace(/ cut \d+$/, ''),
      );
      const successors = step ? this.#take(state, step) : [this.#withSnapshot(state)];
      const next = successors.find((successor) => successor?.path.at(-1) === label);
      invariant(next, `the bound allows the step "${label}" after ${state.path.join(' ; ')}`);
      state = next;
    }
    return state;
  }

  /** All that can follow a state can also follow the same one with a broken link to spare. */
  #hasSeen(outline: Outline): boolean {
    if (this.#seen.has(keyOf(outline))) return true;
    return outline.brokenLinks > 0 && this.#hasSeen({ ...outline, brokenLinks: outline.brokenLinks - 1 });
  }

  /** Whether the step is known to be harmless, and to lead only to states that have been seen. */
  #leadsNowhereNew(outline: Outline, step: Step): boolean {
    const effects = this.#effects.get(keyOfStep(step, outline));
    if (!effects) return false;
    return effects.every((effect) => {
      const after = outlineAfter(outline, effect);
      return this.#hasSeen(after) && !refusedLatest(after, effect);
    });
  }

  /** Runs a step, and returns the states in which it can end. */
  #take(state: State, step: Step): State[] {
    const label = labelOf(step);
    const successors = new Map<string, Successor>();
    for (const [number, outcome] of this.#run(state, step).entries()) {
      const successor = this.#successor(state, step, outcome, outcome.isCut ? `${label} cut ${number}` : label);
      const { outline } = successor.state;
      const refused = refusedLatest(outline, successor.effect);
      if (refused) throw this.#fault(`${refused.name} is refused, although it is the latest disk`, state, label);
      const fault = this.#context.subject.faultIn?.([...successor.state.images.values()].map(({ records }) => records));
      if (fault !== undefined) throw this.#fault(fault, state, successor.state.path.at(-1)!);
      successors.set(keyOf(outline), successor);
    }
    const effects = [...successors.values()].map(({ effect }) => effect);
    this.#effects.set(keyOfStep(step, state.outline), effects);
    return [...successors.values()].map((successor) => successor.state);
  }

  #run(state: State, step: Step): Outcome[] {
    const run = new StepRun(this.#context, state, step);
    try {
      const outcomes = run.run();
      const isUnexpected = run.excuse !== undefined && this.#context.bound.ceilings?.[run.excuse] === undefined;
      if (isUnexpected) throw this.#fault(`${run.excuse}, which the bound does not allow`, state, labelOf(step));
      this.#count(state, outcomes.at(-1), run.excuse);
      return outcomes;
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      throw this.#fault(error.what, state, labelOf(step));
    }
  }

  #count(before: State, end: Outcome | undefined, excuse: string | undefined): void {
    const report = this.#report;
    report.runs++;
    if (excuse !== undefined) report.excused[excuse] = (report.excused[excuse] ?? 0) + 1;
    if (!end) return;
    if (end.value > before.value) report.written++;
    if (end.refused.length > 0) report.refused++;
    if (end.admitted.some(({ isFirst }) => !isFirst)) report.admitted++;
    if (end.hasChanged) report.changed++;
  }

  #successor(before: State, step: Step, outcome: Outcome, label: string): Successor {
    const { value, admitted, refused, stalled, hasChanged, isCut } = outcome;
    const hasSnapshot = before.outline.snapshotOf !== undefined;
    const snapshot = hasSnapshot ? before.images.get(this.#snapshot!.name) : undefined;
    const disks = this.#outlinesOf(outcome.images, value, snapshot);
    const hasBrokenLink = step.brokenLink !== undefined;
    const hasWritten = value > before.value;
    const effect = { disks, admitted, refused, stalled, hasWritten, hasChanged, isCut, hasBrokenLink };
    const outline = outlineAfter(before.outline, effect);
    const images = new Map([...before.images, ...outcome.images]);
    return { state: { outline, images, value, path: [...before.path, label] }, effect };
  }

  #outlinesOf(images: State['images'], value: number, snapshot?: DiskImage): Map<string, DiskOutline> {
    return new Map([...images].map(([name, image]) => [name, this.#outliner.outline(image, value, snapshot)]));
  }

  /** The state after the snapshot is taken of its node's latest disk. Undefined if there is none to take. */
  #withSnapshot({ outline, images: before, value, path }: State): State | undefined {
    if (!this.#snapshot || outline.snapshotOf !== undefined) return undefined;
    const { name, node } = this.#snapshot;
    const snapshotOf = outline.latest.get(node)!.name;
    const snapshot = before.get(snapshotOf)!;
    const images = new Map(before).set(name, snapshot);
    const disks = this.#outlinesOf(images, value, snapshot);
    return { outline: { ...outline, disks, snapshotOf }, images, value, path: [...path, `snapshot ${snapshotOf}`] };
  }

  /** The founders have started together, and have acknowledged a write. */
  #founded(): State {
    const { subject, bound, disks } = this.#context;
    const blank = this.#blank();
    const mounted = bound.founders.map((node) => blank.outline.latest.get(node)!);
    const founded = this.#take(blank, { mounted, mustServe: true, mayBeCut: false })[0]!;
    // No excuse holds here, or a cluster that does nothing would pass.
    if (founded.value === 0) throw new Error('the founders never serve');
    const images = new Map(founded.images);
    for (const { name } of disks.filter(({ kind }) => kind === 'restored')) {
      const records = new Map(subject.restore(images.get(mounted[0]!.name)!.records, bound.founders));
      records.set(historyRecord.generationKey, new TextEncoder().encode('1'.padStart(16, '0')));
      images.set(name, newImage(name, records));
    }
    const outline = { ...founded.outline, disks: this.#outlinesOf(images, founded.value) };
    return { ...founded, outline, images };
  }

  #blank(): State {
    const { disks, bound } = this.#context;
    const images = new Map(disks.map(({ name }) => [name, newImage(name, new Map())]));
    const latest = new Map(bound.founders.map((node) => [node, disks.find((disk) => disk.node === node)!]));
    const outlines = this.#outlinesOf(images, 0);
    const used = { changes: 0, cuts: 0, brokenLinks: 0 };
    const outline = { disks: outlines, latest, ranks: new Map(), snapshotOf: undefined, stalled: undefined, ...used };
    return { outline, images, value: 0, path: [] };
  }

  /** Describes a fault in the step with this label, and the disks before that step. */
  #fault(what: string, { images, path }: State, label: string): Error {
    const used = [...images].filter(([, { records }]) => records.size > 0);
    let disks = used.map(([name, image]) => `  ${name}: ${this.#outliner.describe(image)}`).join('\n');
    for (const [name, { records }] of used) {
      const identity = this.#context.subject.identityIn(records);
      if (identity !== undefined) disks = disks.replaceAll(identity, name);
    }
    // Unless the search begins blank, the first step is the founding, with which every path begins.
    const steps = [...path.slice(this.#context.bound.beginsBlank ? 0 : 1), label].join(' ; ');
    return new Error(`${what}\nafter ${this.#seen.size} states, on the path ${steps}\nfrom these disks:\n${disks}`);
  }
}

function refusedLatest({ latest }: Outline, { refused }: Effect): SearchDisk | undefined {
  return refused.find((disk) => latest.get(disk.node) === disk);
}

function newImage(name: string, records: Records): DiskImage {
  return { name, records, number: Math.min(records.size, 1), heard: new Map(), cut: false };
}
