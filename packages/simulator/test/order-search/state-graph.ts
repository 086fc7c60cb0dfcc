// The states of single servers and the steps between them, as far as the exhaustive search has asked for them. A machine cannot
// be copied, so a state is rebuilt by replaying the steps that first led to it. That is slow, but each step from each state runs
// only once, and a million states of the cluster consist of a few thousand states of its servers.
import { hash } from 'node:crypto';
import type { NodeId, Protocol } from '@synod/kernel';
import { fingerprint } from './fingerprint.js';
import type { Delivery, LocalStep, Model, Step } from './model.js';
import { playOpening } from './opening.js';
import { bootstrap, Run, type Disks } from './run.js';
import { Server } from './server.js';

export interface ServerState<P extends Protocol, Event> {
  readonly id: number;
  /** The server's own steps that first led here. */
  readonly path: readonly Step<P>[];
  readonly localSteps: readonly LocalStep[];
  readonly transitions: Map<Step<P>, Transition<P, Event>>;
}

/** A distinct message. A set of messages is the sum of their bits. */
export interface Message<P extends Protocol> extends Delivery<P> {
  readonly bit: bigint;
}

export interface Transition<P extends Protocol, Event> {
  readonly next: ServerState<P, Event>;
  readonly sent: readonly Message<P>[];
  readonly sentBits: bigint;
  readonly events: readonly Event[];
}

/** A distinct history, with those that have followed from it. */
export interface HistoryState<History> {
  readonly id: number;
  readonly history: History;
  readonly successors: Map<object, HistoryState<History>>;
}

export class StateGraph<P extends Protocol, History, Event> {
  readonly model: Model<P, History, Event>;
  readonly #ignoredClasses: readonly string[];
  readonly #disks: Disks;
  readonly #states = new Map<string, ServerState<P, Event>>();
  readonly #messages = new Map<string, Message<P>>();
  readonly #histories = new Map<string, HistoryState<History>>();
  /** The servers as the latest steps have left them. Most steps change nothing, so the next often begins in the same state. */
  readonly #latest = new Map<NodeId, { readonly state: ServerState<P, Event>; readonly server: Server<P, Event> }>();

  /**
   * @param model - Its machines must have open fields.
   * @param ignoredClasses - States that differ only in objects of these classes count as one.
   */
  constructor(model: Model<P, History, Event>, ignoredClasses: readonly string[] = []) {
    this.model = model;
    this.#ignoredClasses = ignoredClasses;
    this.#disks = bootstrap(model);
  }

  get emptyHistory(): HistoryState<History> {
    return this.#historyState(this.model.emptyHistory);
  }

  /** The steps that follow the first starts, and the messages that they leave in flight. */
  get opening(): { readonly steps: Step<P>[]; readonly inFlight: Message<P>[] } {
    const { steps, inFlight } = playOpening(this.model, new Run(this.model, this.#disks));
    return { steps, inFlight: inFlight.map((delivery) => this.#message(delivery)) };
  }

  /** The first start of a server. */
  start(server: NodeId): Transition<P, Event> {
    return this.#run(undefined, { kind: 'crash', server });
  }

  /** Throws if the machine does. */
  transition(state: ServerState<P, Event>, step: Step<P>): Transition<P, Event> {
    let transition = state.transitions.get(step);
    if (!transition) {
      transition = this.#run(state, step);
      state.transitions.set(step, transition);
    }
    return transition;
  }

  /** Throws if the events of the transition break a guarantee. */
  historyAfter(before: HistoryState<History>, transition: Transition<P, Event>): HistoryState<History> {
    if (transition.events.length === 0) return before;
    let after = before.successors.get(transition);
    if (!after) {
      let { history } = before;
      for (const event of transition.events) history = this.model.judge(history, event);
      after = this.#historyState(history);
      before.successors.set(transition, after);
    }
    return after;
  }

  /** `state` is undefined before the first start. */
  #run(state: ServerState<P, Event> | undefined, step: Step<P>): Transition<P, Event> {
    const server = this.#serverIn(state, step.server);
    const outcome = server.take(step);
    const sent = outcome.sent.map((delivery) => this.#message(delivery));
    const sentBits = sent.reduce((bits, { bit }) => bits | bit, 0n);
    const next = this.#serverState(server, [...(state?.path ?? []), step]);
    this.#latest.set(step.server, { state: next, server });
    return { next, sent, sentBits, events: outcome.events };
  }

  /** Returns a server in this state, which the caller may change. */
  #serverIn(state: ServerState<P, Event> | undefined, id: NodeId): Server<P, Event> {
    const latest = this.#latest.get(id);
    this.#latest.delete(id);
    if (latest && latest.state === state) return latest.server;
    const server = new Server(this.model, id, this.#disks.get(id)!);
    for (const step of state?.path ?? []) server.take(step);
    return server;
  }

  #serverState(server: Server<P, Event>, path: readonly Step<P>[]): ServerState<P, Event> {
    const key = hash('sha1', fingerprint(server.state, this.#ignoredClasses));
    return intern(this.#states, key, (id) => ({ id, path, localSteps: server.localSteps, transitions: new Map() }));
  }

  #message(delivery: Delivery<P>): Message<P> {
    return intern(this.#messages, fingerprint(delivery), (id) => ({ ...delivery, bit: 1n << BigInt(id) }));
  }

  #historyState(history: History): HistoryState<History> {
    return intern(this.#histories, JSON.stringify(history), (id) => ({ id, history, successors: new Map() }));
  }
}

/** Returns the one object for a key, and creates it with the next id if the key is new. */
function intern<T>(known: Map<string, T>, key: string, create: (id: number) => T): T {
  if (!known.has(key)) known.set(key, create(known.size));
  return known.get(key)!;
}
