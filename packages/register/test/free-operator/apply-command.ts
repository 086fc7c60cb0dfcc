// One run of `synod cluster apply`, with the production steps of a change. It runs beside the simulation, so that the operator
// can act between any two of its requests and their answers.
import { SynodError, type NodeId } from '@synod/kernel';
import { numberOf, type Layout } from '../../src/layout/layout.js';
import type { Poll, Polls } from '../../src/layout/polls.js';
import type { LayoutReport } from '../../src/protocol.js';
import { foundingIn, membersOf } from '../disk-search/stored-disk.js';
import type { Cluster } from './cluster.js';
import type { Action, Phase } from './plan.js';

/** How long a poll waits for its answers, and the pause after a failed attempt, in virtual ms. */
const pollMs = 200;
const pauseMs = 150;
/** The operator interrupts the command after this many failed attempts. */
const attempts = 5;

export class ApplyCommand {
  readonly #cluster: Cluster;
  readonly #polls: Polls<Layout>;
  readonly #unreached: NodeId | undefined;
  #stallsBefore: Phase | undefined;
  /** The poll that the command has stalled before. */
  #stalled: Poll | undefined;
  #hasSealed = false;
  #failures = 0;

  /** Starts the command. */
  constructor(cluster: Cluster, polls: Polls<Layout>, { unreached, stallsBefore }: Action & { kind: 'apply' }) {
    this.#cluster = cluster;
    this.#polls = polls;
    this.#unreached = unreached;
    this.#stallsBefore = stallsBefore;
    this.#continueWith([]);
  }

  /** From now on the command does not stall. */
  resume(): void {
    const poll = this.#stalled;
    this.#stallsBefore = undefined;
    this.#stalled = undefined;
    if (poll) this.#send(poll);
  }

  #continueWith(reports: readonly LayoutReport[]): void {
    const poll = this.#nextPoll(reports);
    if (!poll) return;
    // A command takes a layout for chosen before any node has learned it.
    if (poll.request.learn && numberOf(poll.request.learn) > 0) this.#cluster.noteLayout(poll.request.learn);
    if (this.#stallsBefore !== undefined && this.#stallsBefore === this.#phaseOf(poll)) {
      this.#stalled = poll;
    } else if (poll.problem === undefined) {
      this.#send(poll);
    } else if (this.#failures < attempts) {
      this.#failures++;
      this.#cluster.simulation.after(pauseMs, () => this.#send(poll));
    }
  }

  /** Undefined if the command has ended, or has refused the change. */
  #nextPoll(reports: readonly LayoutReport[]): Poll | undefined {
    try {
      const next = this.#polls.next(reports);
      if (!next.done) return next.value;
      this.#cluster.count('changes of layout');
    } catch (error) {
      if (!(error instanceof SynodError && error.code === 'refused')) throw error;
    }
    return undefined;
  }

  #phaseOf({ request }: Poll): Phase | undefined {
    if (request.proposal) return 'accept';
    if (request.ballot !== undefined) return 'prepare';
    if (request.learn?.previous) return 'seal';
    return this.#hasSealed ? 'open' : undefined;
  }

  #send(poll: Poll): void {
    const { simulation } = this.#cluster;
    const asked = membersOf(poll).filter((node) => node !== this.#unreached && simulation.isUp(node));
    const reports: LayoutReport[] = [];
    let isOver = false;
    const end = (): void => {
      if (isOver) return;
      isOver = true;
      this.#continueWith([...reports]);
    };
    if (this.#phaseOf(poll) === 'seal') this.#hasSealed = true;
    simulation.after(pollMs, end);
    for (const node of asked) {
      simulation.invoke(node, { type: 'layout', ...poll.request }, (result) => {
        if (result.type !== 'layout') return;
        reports.push({ ...result.report, founding: foundingIn(simulation.durable(node)) });
        if (reports.length === asked.length) simulation.after(0, end);
      });
    }
  }
}
