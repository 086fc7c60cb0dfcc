import { SynodError } from '@synod/kernel';
import { isLaterTag } from '@synod/register/vocabulary';
import type { Tag } from '@synod/register';
import type { OperationOutcome } from '@synod/transport/client';
import { ask, strange } from '../calls/ask.js';
import { wasBusySince } from '../calls/lookup-timeout.js';
import type { ClientCore } from '../client-core.js';
import { registerTraffic } from './register-traffic.js';
import type { WatchObserver } from './watch-warner.js';
import type { Timed } from '../calls/timer-wheel.js';

/**
 * Detects a watched replica that has gone silent, which looks the same as one that has nothing new. The watchdog reads
 * the register periodically. Before the next read is due, the replica must have sent the value that the last read
 * found, or a newer one.
 */
export class WatchWatchdog implements Timed {
  due = 0;
  before: Timed | undefined;
  after: Timed | undefined;
  readonly #core: ClientCore;
  readonly #key: string;
  readonly #everyMs: number;
  readonly #given: AbortSignal | undefined;
  readonly #observer: WatchObserver;
  readonly #over = new AbortController();
  readonly #abort = (): void => this.giveUp();
  #received: { readonly tag: Tag | undefined } | undefined;
  #found: Tag | undefined;

  /** Aborting `given` stops the watchdog. */
  constructor(core: ClientCore, key: string, everyMs: number, given: AbortSignal | undefined, observer: WatchObserver) {
    this.#core = core;
    this.#key = key;
    this.#everyMs = everyMs;
    this.#given = given;
    this.#observer = observer;
    given?.addEventListener('abort', this.#abort);
    core.wheel.set(this, performance.now() + everyMs);
    if (given?.aborted || core.closed.aborted) this.giveUp();
  }

  /** Aborted when the replica is found silent, and when nobody watches any more. */
  get signal(): AbortSignal {
    return this.#over.signal;
  }

  /** Records a value that the replica has sent. */
  received(value: { readonly tag: Tag | undefined }): void {
    this.#received = value;
  }

  onDue(): void {
    if (!this.#received || isLaterTag(this.#found, this.#received.tag)) return this.giveUp();
    const command = { type: 'read', key: this.#key } as const;
    const before = performance.eventLoopUtilization();
    ask(this.#core, registerTraffic, command, { signal: this.signal }, tagOf).then(
      (tag) => {
        this.#found = tag;
        this.#observer.reached();
      },
      (error: unknown) => {
        // A failed read is no evidence that the replica withholds anything, so the watch stays there.
        if (!(error instanceof SynodError) || error.code === 'cancelled') return;
        // A busy program's reads time out although its cluster is healthy, which must give no warning.
        if (!wasBusySince(before)) this.#observer.failed(error);
      },
    );
    this.#core.wheel.set(this, performance.now() + this.#everyMs);
  }

  /** Stops the watchdog, and aborts `signal`. */
  giveUp(): void {
    this.#core.wheel.clear(this);
    this.#given?.removeEventListener('abort', this.#abort);
    this.#over.abort();
  }
}

function tagOf(outcome: OperationOutcome): Tag | undefined | SynodError {
  return outcome.type === 'value' ? outcome.tag : strange(outcome);
}
