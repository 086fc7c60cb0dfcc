import type { CallOptions, RegisterLayout } from '@synod/transport/client';
import { firstAnswer } from './first-answer.js';
import { Routes } from './routes.js';
import type { ServerLink } from './server-link.js';
import type { Servers } from './servers.js';
import { LookupTimeout } from '../calls/lookup-timeout.js';

/** The least time between two calls of `refresh` that ask a server. */
const refreshMs = 1_000;

/** The layout of registers and tokens. It is fetched when first needed, and again when it may be out of date. */
export class Layout {
  readonly #servers: Servers;
  readonly #lookupTimeout = new LookupTimeout();
  #routes: Routes | undefined;
  #refreshAt = 0;
  #waiting: ((problem: Error | undefined) => void)[] = [];

  constructor(servers: Servers) {
    this.#servers = servers;
  }

  /** The routes of the layout that was fetched last; undefined before the first. */
  get routes(): Routes | undefined {
    return this.#routes;
  }

  /**
   * Fetches new `routes`, unless they already differ from `outdated`. Concurrent callers share one request. `done` gets
   * the error if no server answers. The server that refused the operation is asked first, because it knows best.
   */
  renew(outdated: Routes | undefined, done: (problem?: Error) => void, refusedBy?: ServerLink): void {
    if (this.#routes !== outdated) return done();
    this.#waiting.push(done);
    if (this.#waiting.length > 1) return;
    const learning = this.#lookupTimeout.within((options) => this.learn(options, refusedBy));
    learning.then(
      () => this.#notify(undefined),
      (problem: Error) => this.#notify(problem),
    );
  }

  /** Renews known routes in the background, because a server that is gone cannot say that it is the wrong one. */
  refresh(now: number): void {
    if (!this.#routes || now < this.#refreshAt) return;
    this.#refreshAt = now + refreshMs;
    this.renew(this.#routes, () => {});
  }

  /** Fetches the current layout, and records its addresses and routes. */
  async learn(options: CallOptions, first?: ServerLink): Promise<Routes> {
    const layout = await this.ask(options, first);
    await this.#servers.areAt(layout.nodes);
    this.#routes = new Routes(layout);
    return this.#routes;
  }

  /** Returns the layout from the first server that answers. */
  ask(options: CallOptions, first?: ServerLink): Promise<RegisterLayout> {
    const { all } = this.#servers;
    const order = first ? [first, ...all.filter((link) => link !== first)] : all;
    return firstAnswer(order, options, (link, rest) => link.calls.registers.layout(rest));
  }

  #notify(problem: Error | undefined): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const done of waiting) done(problem);
  }
}
