import { setTimeout as sleep } from 'node:timers/promises';
import { SynodError } from '@synod/kernel';
import { groupsOf, nodesIn, numberOf, stageOf, stepAfterSeal } from '@synod/register/internal/layouts';
import type { Layout, LayoutNode } from '@synod/register/internal/layouts';
import type { Instruments } from '@synod/server';
import type { LayoutFollower, LayoutState } from './layout-follower.js';
import type { RegisterHandler } from './register-handler.js';

/** The pause before each attempt. A command that drives the change is usually faster. */
const pauseMs = 1_000;
/** A peer that does not answer in this time counts as down for one attempt. */
const answerMs = 2_000;
/** After this many attempts without progress, the log gets the reason. */
const attemptsBeforeWarning = 10;

/** Opens a sealed layout by the same step as `synod cluster apply`, so that a change ends although its command has died. */
export class LayoutFinisher {
  /** Why the sealed layout could not be opened at the last attempt. */
  obstacle = '';
  readonly #instruments: Instruments;
  readonly #follower: LayoutFollower;
  readonly #gate: RegisterHandler;
  #stage: number | undefined;
  #attempts = new AbortController();
  #isClosed = false;

  constructor(instruments: Instruments, follower: LayoutFollower, gate: RegisterHandler) {
    this.#instruments = instruments;
    this.#follower = follower;
    this.#gate = gate;
  }

  /** Takes this node's latest layout, and works on it for as long as it is sealed. */
  follow(layout: Layout): void {
    if (this.#isClosed || stageOf(layout) === this.#stage) return;
    this.#stage = stageOf(layout);
    this.#attempts.abort();
    if (!layout.previous) return;
    this.#attempts = new AbortController();
    this.obstacle = 'the new replicas are copying them';
    const { signal } = this.#attempts;
    this.#finish(layout, signal).catch((error: unknown) => {
      if (!signal.aborted) throw error;
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#attempts.abort();
  }

  async #finish(sealed: Layout, signal: AbortSignal): Promise<void> {
    let lastProgress = '';
    let idleAttempts = 0;
    for (;;) {
      await sleep(pauseMs * (0.5 + Math.random()), undefined, { signal });
      const { next, problem, copies } = stepAfterSeal(sealed, await this.#poll(sealed, signal));
      signal.throwIfAborted();
      // Learning the next layout ends these attempts, through `follow`.
      if (next) await this.#gate.changeLayout({ learn: next }).catch(ignoreFailure);
      this.obstacle = problem ?? this.obstacle;
      const progress = JSON.stringify([problem, copies]);
      idleAttempts = progress === lastProgress ? idleAttempts + 1 : 0;
      lastProgress = progress;
      if (idleAttempts === attemptsBeforeWarning) this.#warn(sealed);
    }
  }

  /** The states of those nodes that answer, this one included. */
  async #poll(sealed: Layout, signal: AbortSignal): Promise<LayoutState[]> {
    const own = await this.#gate.changeLayout({}).catch(ignoreFailure);
    if (!own) return [];
    // Its own report has the addresses at which this node reaches the others.
    const peers = nodesIn(own.layout, own.layout.previous).filter(({ id }) => id !== own.node);
    const learn = { ...sealed, replaced: own.replaced };
    const states = await Promise.all(peers.map((peer) => this.#ask(peer, learn, signal).catch(ignoreFailure)));
    return [own, ...states.filter((state) => state !== undefined)];
  }

  async #ask({ id, address }: LayoutNode, sealed: Layout, signal: AbortSignal): Promise<LayoutState | undefined> {
    const connection = this.#follower.connect(address);
    const options = { timeoutMs: answerMs, signal };
    try {
      const state = await connection.registers.fetchLayout(options);
      if (state.node !== id) return undefined;
      // No link reaches a new node, or another group, and the command may have died before it told them.
      const isOfGroup = groupsOf(sealed).get(this.#instruments.server)?.has(id) === true;
      const isOfOtherGroup = !isOfGroup && state.generation === this.#follower.history.generation;
      if (state.isEmpty || isOfOtherGroup) return await connection.registers.fetchLayout(options, sealed);
      return this.#follower.sharesHistory(state) ? state : undefined;
    } finally {
      connection.close();
    }
  }

  #warn(sealed: Layout): void {
    const layout = String(numberOf(sealed));
    const message = `layout ${layout} cannot open, so the keys that move stay paused: ${this.obstacle}`;
    this.#instruments.events.add('warn', 'layout-stalled', message, { layout });
  }
}

/** A node that is down, refuses or stops is asked again at the next attempt. */
function ignoreFailure(error: unknown): undefined {
  if (error instanceof SynodError) return undefined;
  throw error;
}
