import { ChurnSet } from '../common/churn-set.js';
import type { Key } from '../protocol/api.js';
import { after, type KvClock } from '../common/clock.js';
import { isTransient } from '../protocol/errors.js';
import type { Backend } from '../protocol/protocol.js';
import { WarningThrottle } from '../common/warning-throttle.js';
import type { Reporter } from '../protocol/reporter.js';
import { keysOf, rangeOf } from '../protocol/requests.js';

const timing = {
  probeEveryMs: 5_000,
  probeMs: 2_500,
  warnEveryMs: 60_000,
};

/**
 * How many probes in a row must fail before a warning. One is too few, because a stall of this process can fail it.
 * After a successful check, four must fail, which takes ten seconds. A short outage then gives no warning, as when
 * the process that serves a store with `shared: true` exits, and another one takes over.
 */
const probesToFail = { usually: 2, afterAnswer: 4 };

interface Wait {
  /** Describes the wait in a warning, in front of its key, for example `the watch of`. */
  readonly kind: string;
  readonly key: Key;
}

/**
 * Warns when a client's waits, such as watches, registrations and waits for locks, cannot reach a working store. A wait
 * cannot tell an outage from a busy lock or a quiet key, so while one is open, this class probes the store with a
 * periodic linearizable read.
 */
export class OutageWarner {
  readonly #backend: Backend;
  readonly #clock: KvClock;
  readonly #reporter: Reporter | undefined;
  readonly #throttle: WarningThrottle<'outage'>;
  readonly #open = new ChurnSet<Wait>();
  #stopProbes = (): void => {};

  /** Without a reporter, no probe is sent and no warning is given. */
  constructor(backend: Backend, clock: KvClock, reporter: Reporter | undefined) {
    this.#backend = backend;
    this.#clock = clock;
    this.#reporter = reporter;
    this.#throttle = new WarningThrottle(clock, timing.warnEveryMs);
  }

  /**
   * Registers a wait, and returns the function that ends it. A probe reads `key`, so that it needs no further access
   * right.
   */
  begin(kind: string, key: Key): () => void {
    const wait = { kind, key };
    if (this.#open.size === 0 && this.#reporter) this.#probeLater(this.#reporter, probesToFail.usually);
    this.#open.add(wait);
    return () => {
      this.#open.delete(wait);
      if (this.#open.size === 0) this.#stopProbes();
    };
  }

  /** Gives a warning, unless there has been one within the last minute. */
  warn(message: string): void {
    if (this.#throttle.tryPass('outage')) this.#reporter?.warn(message);
  }

  #probeLater(reporter: Reporter, probes: number): void {
    const check = (): void => void this.#check(reporter, probes);
    this.#stopProbes = after(this.#clock, timing.probeEveryMs, check, { background: true });
  }

  async #check(reporter: Reporter, probes: number): Promise<void> {
    const stopped = new AbortController();
    this.#stopProbes = () => stopped.abort();
    const [oldest] = this.#open;
    const { kind, key } = oldest!;
    let failure = await this.#probe(key, stopped.signal);
    for (let failed = 1; failure && failed < probes; failed++) failure = await this.#probe(key, stopped.signal);
    if (stopped.signal.aborted) return;
    this.#probeLater(reporter, failure ? probesToFail.usually : probesToFail.afterAnswer);
    if (!failure) return;
    const others = this.#open.size > 1 ? ` (one of ${this.#open.size} waits)` : '';
    const subject = `${kind} ${JSON.stringify(Buffer.from(key).toString())}${others}`;
    this.warn(`${subject} cannot reach a working store, and keeps trying: ${reporter.explain(failure)}`);
  }

  /**
   * Reads the key once, and resolves to the error if that shows an outage. Other errors are ignored, because the
   * waiting call gets them itself.
   */
  async #probe(key: Key, signal: AbortSignal): Promise<Error | undefined> {
    try {
      await this.#backend.call('range', rangeOf(keysOf(key), { countOnly: true }), {
        signal,
        timeoutMs: timing.probeMs,
      });
      return undefined;
    } catch (error) {
      return isTransient(error) ? error : undefined;
    }
  }
}
