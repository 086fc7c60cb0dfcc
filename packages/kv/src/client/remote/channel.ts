import type { KvClock } from '../../common/clock.js';
import { EtcdError } from '../../protocol/errors.js';
import type { Method, pb, Request, Response } from '../../protocol/protocol.js';
import { BatchOffer, type OfferedCalls } from './batch-stream.js';
import { CallQueue, type CallKind } from './call-queue.js';
import type { StreamContext } from './client-stream.js';
import { PendingCall, type Attempt } from './pending-call.js';
import type { Transport } from './transport.js';
import { Watcher, type WatchCall } from './watcher.js';
import { WatcherStream } from './watcher-stream.js';

/**
 * Carries the calls and watchers at one endpoint. Apart from reads and lease renewals, it repeats no request that may
 * have run. A call rejects with `SynodError`, or with `notOffered` if the caller must use etcd's methods instead.
 */
export class Channel {
  readonly #transport: Transport;
  readonly #context: StreamContext;
  readonly #offer: BatchOffer;
  readonly #queues: Record<CallKind, CallQueue>;
  /** The stream to which the latest watcher was added. New watchers share it while it has room. */
  #watchers: WatcherStream | undefined;
  #users = 0;

  constructor(transport: Transport, clock: KvClock) {
    this.#transport = transport;
    this.#context = { transport, clock };
    this.#offer = new BatchOffer(clock);
    const queue = (kind: CallKind): CallQueue => new CallQueue(kind, this.#context, this.#offer);
    this.#queues = { reads: queue('reads'), writes: queue('writes'), renewals: queue('renewals') };
  }

  /** Whether the server is currently known to take batches, as Synod does from 0.3.0 on. */
  get hasBatches(): boolean {
    return this.#offer.isConfirmed;
  }

  get offeredCalls(): OfferedCalls {
    return this.#offer.calls;
  }

  call<M extends Method>(method: M, request: Request<M>, attempt: Attempt): Promise<Response<M>> {
    this.#use();
    const response = new Promise<Response<M>>((resolve, reject) => {
      const fail = (error: Error): void => reject(this.#attributed(error));
      const call = new PendingCall(method, request, attempt, { resolve, reject: fail });
      this.#queueFor(call).add(call);
    });
    response.then(this.#release, this.#release);
    return response;
  }

  /** Opens a watcher. The caller must iterate over its responses, because only the end of that loop releases it. */
  watch(request: pb.WatchCreateRequest, signal: AbortSignal): WatchCall {
    this.#use();
    const watcher = new Watcher(request, signal, this.#release);
    if (!this.#watchers?.takesMore) this.#watchers = new WatcherStream(this.#context);
    this.#watchers.add(watcher);
    return watcher;
  }

  /** The URLs at which the voting members serve clients. */
  clientUrls(): Promise<string[]> {
    return this.#transport.clientUrls();
  }

  /** Ends all calls with `cancelled`. */
  close(): void {
    this.#transport.close();
  }

  /** Gives an error of etcd's protocol Synod's more precise meaning and advice, if the server is known to be Synod. */
  #attributed(error: Error): Error {
    if (!(error instanceof EtcdError) || !this.hasBatches) return error;
    const ofSynod = new EtcdError(error.refusal, 'synod');
    // A call that was never sent has had no effect, whatever has ended its stream.
    return error.definite ? ofSynod.withOutcome(true) : ofSynod;
  }

  #queueFor(call: PendingCall): CallQueue {
    const { reads, writes, renewals } = this.#queues;
    if (call.method === 'leaseKeepAlive') return renewals;
    if (!call.readOnly) return writes;
    // A small read joins a short queue of unsent writes, so that it does not arrive ahead of them.
    return writes.isGathering && this.#offer.covers(call) ? writes : reads;
  }

  #use(): void {
    if (this.#users++ === 0) this.#transport.setIdle?.(false);
  }

  readonly #release = (): void => {
    if (--this.#users === 0) this.#transport.setIdle?.(true);
  };
}
