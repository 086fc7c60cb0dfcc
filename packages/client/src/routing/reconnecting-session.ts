import { SynodError, type NodeId } from '@synod/kernel';
import type { Session, SessionOptions, Submission } from '@synod/transport/client';
import { Backoff } from '../calls/backoff.js';
import type { ServerHealth } from './server-health.js';

/** A session to one server that opens on first use, and reopens with backoff after it has ended. */
export class ReconnectingSession<Command, Result> {
  readonly #open: (options: SessionOptions) => Session<Command, Result>;
  readonly #health: ServerHealth;
  readonly #backoff = new Backoff();
  #session: Session<Command, Result> | undefined;
  #isOpen = false;
  #notBefore = 0;
  #probe: Submission | undefined;

  constructor(open: (options: SessionOptions) => Session<Command, Result>, health: ServerHealth) {
    this.#open = open;
    this.#health = health;
  }

  /** Whether the server has accepted the session. Until then, submitted commands are not sent. */
  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** As `Session.submit`. */
  submit(command: Command, done: (result: Result | SynodError) => void): Submission {
    this.#session ??= this.#open({
      delayMs: Math.max(0, this.#notBefore - performance.now()),
      onOpen: () => this.#opened(),
      onEnd: () => this.#ended(),
    });
    return this.#session.submit(command, done);
  }

  /**
   * Occasionally sends a background command to a server that has failed, to notice its recovery without delaying a
   * caller. `replicas` lists the servers of which the command needs a majority.
   */
  probe(command: Command, now: number, replicas?: readonly NodeId[]): void {
    if (!this.#health.takeProbe(now, replicas)) return;
    this.#probe?.withdraw();
    this.#probe = this.submit(command, (result) => {
      if (isOfServer(result)) this.#health.answered(performance.now());
      if (replicas) this.#health.served(replicas, result, performance.now());
    });
  }

  #opened(): void {
    this.#isOpen = true;
    this.#backoff.reset();
    this.#health.answered(performance.now());
  }

  #ended(): void {
    const now = performance.now();
    this.#session = undefined;
    this.#isOpen = false;
    this.#notBefore = now + this.#backoff.next();
    this.#health.failed(now);
  }
}

/** Whether the result came from the server itself, and not from a failure of the session. */
export function isOfServer(result: unknown): boolean {
  return !(result instanceof SynodError) || (result.definite && result.code !== 'unavailable');
}
