import { checkSignal } from '@synod/kernel/internal/arguments';
import { lateImport } from '@synod/kernel/internal/late-import';
import type { CallOptions } from '@synod/replica';
import type { DownloadOptions } from './download.js';
import type { KvClock } from '../../common/clock.js';
import type { RemoteOptions } from '../../protocol/options.js';
import type { Backend, BackendOptions, Event, Method, pb, Request, Response } from '../../protocol/protocol.js';
import type { Channel } from './channel.js';
import { Endpoints } from './endpoints.js';
import { RemoteCall } from './remote-call.js';
import { RemoteWatch, type WatchContext } from './remote-watch.js';
import { invalid, optionCheck, rangeOf, type Keys } from '../../protocol/requests.js';
import { WatchReader } from './watch-reader.js';

const defaultTimeoutMs = 10_000;
/** The least time between the reads by which a client with silent watches checks whether its server hangs. */
const probeEveryMs = 4_000;
const importDownload = lateImport('the code for backups', () => import('./download.js'), { neededFiles: 16 });
const checkOptions = optionCheck(
  'openKv',
  'endpoints',
  'tls',
  'timeoutMs',
  'learnEndpoints',
  'user',
  'password',
  'logger',
);

/** Speaks etcd's protocol to one server at a time, and moves on to the next one when that fails or falls silent. */
export class RemoteBackend implements Backend {
  readonly defaultTimeoutMs: number = defaultTimeoutMs;
  readonly #clock: KvClock;
  readonly #endpoints: Endpoints;
  readonly #watchContext: WatchContext;
  #probedAt = -Infinity;

  /** Throws `SynodError` `config` if the endpoints are invalid. Errors of `dial` pass through. */
  constructor(options: RemoteOptions, clock: KvClock, dial: (address: string) => Channel) {
    checkOptions(options);
    this.#clock = clock;
    this.#endpoints = new Endpoints(options, clock, dial);
    this.#watchContext = {
      endpoints: this.#endpoints,
      clock,
      latest: new Map(),
      call: (...given) => this.call(...given),
      probe: (keys) => this.#probe(keys),
    };
  }

  call<M extends Method>(method: M, request: Request<M>, options: BackendOptions<M>): Promise<Response<M>> {
    return new Promise((resolve, reject) => {
      const { signal, timeoutMs = defaultTimeoutMs } = options;
      if (!(typeof timeoutMs === 'number' && timeoutMs > 0))
        throw invalid('timeoutMs', 'be a positive number', timeoutMs);
      checkSignal(signal);
      const call = { method, request, options, timeoutMs, resolve, reject };
      new RemoteCall(this.#endpoints, this.#clock, call).start();
    });
  }

  watch(request: pb.WatchCreateRequest, signal: AbortSignal, seen = 0): AsyncIterable<Event[]> {
    return new WatchReader(new RemoteWatch(this.#watchContext, request, seen), signal);
  }

  /**
   * Whether the server revokes the lease behind a write's `ttl` by itself, once that lease has no keys. A server that
   * supports batches does so, unless its cluster still has a member of release 0.2.0.
   */
  endsTtlLeases(): boolean {
    return this.#endpoints.hasBatches;
  }

  hasLockCalls(): boolean {
    return this.#endpoints.offeredCalls.lockCalls === true;
  }

  hasIncrement(): boolean {
    return this.#endpoints.offeredCalls.increment === true;
  }

  mayOmitLeases(): boolean {
    return !this.#endpoints.hasBatches;
  }

  /** The server is back, so the calls and watches that wait for another attempt make it at once. */
  retryNow(): void {
    this.#endpoints.retryNow();
  }

  async close(): Promise<void> {
    this.#endpoints.close();
  }

  protected get addresses(): string[] {
    return this.#endpoints.addresses;
  }

  /** Fills a file with a backup from one of these servers. */
  protected async download(
    file: string,
    servers: Omit<DownloadOptions, keyof CallOptions>,
    { signal, timeoutMs = defaultTimeoutMs }: CallOptions,
  ): Promise<void> {
    const { downloadBackup } = await importDownload();
    await downloadBackup(file, { ...servers, signal, timeoutMs });
  }

  #probe(keys: Keys): void {
    if (this.#clock.now() < this.#probedAt + probeEveryMs) return;
    this.#probedAt = this.#clock.now();
    this.call('range', rangeOf(keys, { countOnly: true }), { timeoutMs: probeEveryMs }).catch(() => {});
  }
}
