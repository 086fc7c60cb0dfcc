import { SynodError, type ErrorCode, type NodeId } from '@synod/kernel';
import { checkString } from '@synod/kernel/internal/arguments';
import { isLaterTag } from '@synod/register/vocabulary';
import type { RegisterValue } from '@synod/transport/client';
import { Backoff } from '../calls/backoff.js';
import { choose, type Chooser } from '../routing/choose.js';
import type { ClientCore } from '../client-core.js';
import { WatchWatchdog } from './watch-watchdog.js';
import type { WatchObserver } from './watch-warner.js';
import { registerTraffic } from './register-traffic.js';
import { pause } from '../calls/pause.js';
import { isMisdirected } from '../calls/retry.js';
import type { ServerLink } from '../routing/server-link.js';

/** Limits the consecutive redirects of a watch by servers that disagree on the layout. */
const maxRedirects = 3;
/** How long one server may take to return the layout. */
const waitLimitMs = 2_000;

/** After these errors the watch continues, at another replica or later at the same one. */
const passing: ReadonlySet<ErrorCode> = new Set([
  'unavailable',
  'not_ready',
  'no_quorum',
  'deadline',
  'resource_exhausted',
  'internal',
]);

export interface WatchOptions {
  readonly signal?: AbortSignal;
  /** How often the watchdog checks that the replica sends all updates, in milliseconds. Default 3,000. */
  readonly watchdogMs?: number;
}

/** Streams the values of one register, and moves on to the next replica when one fails. Ends when the signal fires. */
export async function* watchRegister(
  core: ClientCore,
  key: string,
  { signal, watchdogMs = 3_000 }: WatchOptions,
): AsyncGenerator<RegisterValue> {
  checkString('key', key);
  const backoff = new Backoff();
  const replicas = new Replicas(core, key);
  const observer = core.watchWarner.observerOf(key);
  let last: RegisterValue | undefined;
  while (!signal?.aborted) {
    try {
      await pause(backoff.next(), signal, core.closed);
      const link = await replicas.next(signal);
      for await (const value of watchAt(link, core, key, observer, { signal, watchdogMs })) {
        observer.reached();
        backoff.reset();
        replicas.agreed();
        if (last && !isLaterTag(value.tag, last.tag)) continue;
        last = value;
        yield value;
      }
    } catch (error) {
      if (signal?.aborted) return;
      if (!(error instanceof SynodError) || !replicas.mayGoOn(error)) throw error;
      observer.failed(error);
    }
  }
}

/**
 * Streams the values from one replica. Ends when the replica goes away or is found silent, or when the signal fires.
 */
async function* watchAt(
  link: ServerLink,
  core: ClientCore,
  key: string,
  observer: WatchObserver,
  { signal, watchdogMs }: WatchOptions & { readonly watchdogMs: number },
): AsyncGenerator<RegisterValue> {
  const watchdog = new WatchWatchdog(core, key, watchdogMs, signal, observer);
  try {
    for await (const value of link.calls.registers.watch(key, { signal: watchdog.signal })) {
      watchdog.received(value);
      yield value;
    }
    if (signal?.aborted) return;
    link.health.failed(performance.now());
    observer.failed();
  } finally {
    watchdog.giveUp();
  }
}

/** Chooses the replica that a watch uses next. */
class Replicas implements Chooser {
  readonly busy = [];
  replicas: readonly NodeId[] = [];
  #link: ServerLink | undefined;
  readonly #core: ClientCore;
  readonly #key: string;
  #place: number;
  #redirects = 0;
  #outdated = false;

  constructor(core: ClientCore, key: string) {
    this.#core = core;
    this.#key = key;
    this.#place = core.nextWatch();
  }

  async next(signal: AbortSignal | undefined): Promise<ServerLink> {
    const { layout, servers } = this.#core;
    this.#link = undefined;
    const known = this.#outdated ? undefined : layout.routes;
    const routes = known ?? (await layout.learn({ timeoutMs: waitLimitMs, signal }));
    this.#outdated = false;
    const access = routes.ofKey(this.#key);
    if (!access) throw registerTraffic.unknown({ type: 'read', key: this.#key });
    this.replicas = access.readers;
    const place = choose(access.readers, this.#place, servers, this, performance.now());
    const link = servers.at(access.readers[place] ?? '');
    if (!link) throw new SynodError('unknown_server', `no address is known for ${access.readers.join(' or ')}`);
    this.#place = place + 1;
    this.#link = link;
    return link;
  }

  passOver(link: ServerLink, now: number): void {
    registerTraffic.session(link).probe({ type: 'read', key: this.#key }, now, this.replicas);
  }

  /** Called when the chosen server has sent a value, which shows that it was the right one to ask. */
  agreed(): void {
    this.#redirects = 0;
  }

  /** Whether the watch goes on after this error. */
  mayGoOn(error: SynodError): boolean {
    this.#link?.health.served(this.replicas, error, performance.now());
    if (passing.has(error.code)) {
      this.#core.layout.refresh(performance.now());
      return true;
    }
    this.#outdated = true;
    return isMisdirected(error) && this.#redirects++ < maxRedirects;
  }
}
