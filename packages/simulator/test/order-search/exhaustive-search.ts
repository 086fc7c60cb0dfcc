// Visits every state of the cluster that the model can reach within its bounds, breadth first. Both reductions rest on one fact:
// a message in the network need never arrive, so a larger network allows all that a smaller one does.
//
// - A delivery that changes nothing but the network, such as a replica's answer to a read, is taken at once.
// - A state is dropped if a known one has the same servers and history, and all its messages.
import type { Protocol } from '@synod/kernel';
import { counterexample } from './counterexample.js';
import type { Model, Step } from './model.js';
import type { HistoryState, Message, ServerState, StateGraph, Transition } from './state-graph.js';

/** How often each kind of step may be taken on one path. A kind that is left out is not limited. */
export type Budget = { readonly [Kind in Step<Protocol>['kind']]?: number };

/** The budget of a search in which no link changes. */
export const fixedLinks: Budget = { 'link up': 0, 'link down': 0 };

interface Reductions {
  readonly sendsAtOnce: boolean;
  readonly dropsSubsets: boolean;
}

export interface SearchOptions<P extends Protocol, History, Event> {
  /** The model of the graph on the ordinary machines, which confirm a counterexample. */
  readonly original: Model<P, History, Event>;
  readonly budget: Budget;
  /** The search does not go on from such a history. */
  readonly isBeyondBounds?: (history: History) => boolean;
  /** The search fails if it finds more states. */
  readonly mostStates: number;
  /** Default: both. */
  readonly reductions?: Reductions;
}

export interface SearchReport<History> {
  readonly states: number;
  /** The most steps after the opening that lead to a state. Deliveries that are taken at once do not count. */
  readonly depth: number;
  /** Names each combination of the servers' states, history and budget that was reached. Comparable within one graph. */
  readonly situations: ReadonlySet<string>;
  readonly histories: ReadonlySet<History>;
}

/** A path, from its last step backwards. */
interface Trail<P extends Protocol> {
  readonly step: Step<P>;
  readonly before: Trail<P> | undefined;
}

/** A state of the cluster without its network. */
interface Situation<P extends Protocol, History, Event> {
  readonly servers: readonly ServerState<P, Event>[];
  readonly history: HistoryState<History>;
  readonly budget: Budget;
}

/** A network with which a situation was reached. */
interface Visit {
  bits: bigint;
  /** Whether the situation has since been reached with a larger network. */
  isDropped: boolean;
}

interface State<P extends Protocol, History, Event> {
  readonly situation: Situation<P, History, Event>;
  readonly network: Message<P>[];
  readonly visit: Visit;
  trail: Trail<P> | undefined;
}

export class ExhaustiveSearch<P extends Protocol, History, Event> {
  readonly #graph: StateGraph<P, History, Event>;
  readonly #options: SearchOptions<P, History, Event>;
  readonly #reductions: Reductions;
  /** By the name of the situation. */
  readonly #visits = new Map<string, Visit[]>();
  readonly #histories = new Set<History>();
  #nextLevel: State<P, History, Event>[] = [];
  #states = 0;

  constructor(graph: StateGraph<P, History, Event>, options: SearchOptions<P, History, Event>) {
    this.#graph = graph;
    this.#options = options;
    this.#reductions = options.reductions ?? { sendsAtOnce: true, dropsSubsets: true };
  }

  /** Throws a counterexample, or an error if the search does not finish. */
  run(): SearchReport<History> {
    this.#addFirstState();
    let depth = -1;
    while (this.#nextLevel.length > 0) {
      depth++;
      const level = this.#nextLevel;
      this.#nextLevel = [];
      for (const state of level) {
        if (!state.visit.isDropped) this.#expand(state);
      }
    }
    return { states: this.#states, depth, situations: new Set(this.#visits.keys()), histories: this.#histories };
  }

  /** Like `run`, and prints one line on what was searched. */
  runAndPrint(protocol: string, workload: string): SearchReport<History> {
    const report = this.run();
    const size = `${report.states.toLocaleString('en')} states, depth ${report.depth}`;
    process.stdout.write(`${protocol} on ${this.#graph.model.servers.length} servers, ${workload}: ${size}\n`);
    return report;
  }

  #addFirstState(): void {
    const graph = this.#graph;
    const starts = graph.model.servers.map((server) => graph.start(server));
    let history = starts.reduce((before, start) => graph.historyAfter(before, start), graph.emptyHistory);
    const servers = starts.map(({ next }) => next);
    const { steps, inFlight } = graph.opening;
    let trail: Trail<P> | undefined;
    for (const step of steps) {
      const transition = graph.transition(servers[this.#placeOf(step)]!, step);
      history = graph.historyAfter(history, transition);
      servers[this.#placeOf(step)] = transition.next;
      trail = { step, before: trail };
    }
    const situation = { servers, history, budget: this.#options.budget };
    const state = { situation, network: [], visit: { bits: 0n, isDropped: false }, trail };
    addMessages(state, { sent: inFlight });
    this.#add(state, nameOf(situation));
  }

  #expand(state: State<P, History, Event>): void {
    const { servers, budget } = state.situation;
    for (const message of state.network) this.#follow(state, message);
    for (const { localSteps } of servers) {
      for (const step of localSteps) {
        if (budget[step.kind] !== 0) this.#follow(state, step);
      }
    }
  }

  /** Takes one step from a state, and adds the state that it leads to if that is new. */
  #follow(state: State<P, History, Event>, step: Step<P>): void {
    const before = state.situation;
    const transition = this.#transition(state, step);
    if (this.#reductions.sendsAtOnce && this.#onlySends(before, step, transition)) return;
    const history = this.#historyAfter(state, step, transition);
    if (this.#options.isBeyondBounds?.(history.history)) return;
    const servers = before.servers.with(this.#placeOf(step), transition.next);
    const situation = { servers, history, budget: spend(before.budget, step) };
    const name = nameOf(situation);
    if (this.#isKnown(name, state.visit.bits | transition.sentBits)) return;
    const visit = { bits: state.visit.bits, isDropped: false };
    const next = { situation, network: [...state.network], visit, trail: { step, before: state.trail } };
    addMessages(next, transition);
    this.#add(next, name);
  }

  #add(state: State<P, History, Event>, name: string): void {
    const { mostStates } = this.#options;
    if (this.#reductions.sendsAtOnce) this.#sendAtOnce(state);
    if (this.#isKnown(name, state.visit.bits)) return;
    this.#states++;
    if (this.#states > mostStates) throw new Error(`the search does not finish within ${mostStates} states`);
    const earlier = this.#visits.get(name) ?? [];
    for (const visit of earlier) visit.isDropped = this.#covers(state.visit.bits, visit.bits);
    this.#visits.set(name, [...earlier.filter(({ isDropped }) => !isDropped), state.visit]);
    this.#histories.add(state.situation.history.history);
    this.#nextLevel.push(state);
  }

  /** One pass is enough, because the servers stay as they are, and the loop also meets the messages that it adds. */
  #sendAtOnce(state: State<P, History, Event>): void {
    for (const message of state.network) {
      const transition = this.#transition(state, message);
      if (transition.sent.length === 0 || !this.#onlySends(state.situation, message, transition)) continue;
      const messages = state.network.length;
      addMessages(state, transition);
      if (state.network.length > messages) state.trail = { step: message, before: state.trail };
    }
  }

  #onlySends(situation: Situation<P, History, Event>, step: Step<P>, { next, events }: Transition<P, Event>): boolean {
    return step.kind === 'delivery' && next === situation.servers[this.#placeOf(step)] && events.length === 0;
  }

  #isKnown(name: string, bits: bigint): boolean {
    const visits = this.#visits.get(name) ?? [];
    return visits.some((visit) => this.#covers(visit.bits, bits));
  }

  /** Whether a search from the first network makes one from the second needless. */
  #covers(first: bigint, second: bigint): boolean {
    return this.#reductions.dropsSubsets ? (first & second) === second : first === second;
  }

  #placeOf({ server }: Step<P>): number {
    return this.#graph.model.servers.indexOf(server);
  }

  #transition(state: State<P, History, Event>, step: Step<P>): Transition<P, Event> {
    try {
      return this.#graph.transition(state.situation.servers[this.#placeOf(step)]!, step);
    } catch (error) {
      throw this.#counterexample(state, step, error);
    }
  }

  #historyAfter(state: State<P, History, Event>, step: Step<P>, taken: Transition<P, Event>): HistoryState<History> {
    try {
      return this.#graph.historyAfter(state.situation.history, taken);
    } catch (error) {
      throw this.#counterexample(state, step, error);
    }
  }

  #counterexample(state: State<P, History, Event>, last: Step<P>, error: unknown): Error {
    const steps = [last];
    for (let { trail } = state; trail; trail = trail.before) steps.unshift(trail.step);
    return counterexample(this.#options.original, steps, error);
  }
}

function addMessages<P extends Protocol>(
  { network, visit }: { readonly network: Message<P>[]; readonly visit: Visit },
  { sent }: Pick<Transition<P, unknown>, 'sent'>,
): void {
  for (const message of sent) {
    if ((visit.bits & message.bit) === 0n) network.push(message);
    visit.bits |= message.bit;
  }
}

function spend(budget: Budget, { kind }: Step<Protocol>): Budget {
  const left = budget[kind];
  return left === undefined ? budget : { ...budget, [kind]: left - 1 };
}

function nameOf<P extends Protocol>({ servers, history, budget }: Situation<P, unknown, unknown>): string {
  const ids = servers.map(({ id }) => id);
  return [...ids, history.id, ...Object.values(budget)].join();
}
