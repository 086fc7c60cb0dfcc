import { constants, type Http2Session, type ServerHttp2Stream } from 'node:http2';
import type { Readable } from 'node:stream';
import type { ServerInterceptingCallInterface } from '@grpc/grpc-js';
import { ChurnMap, SynodError } from '@synod/kernel';
import { realTime } from '@synod/kernel/internal/real-time';
import type { Backlog } from '../session/backlog.js';
import { http2StreamOf } from '../stream/layers.js';
import { dropFurtherData } from '../stream/receive-buffer.js';
import type { CallWatcher } from './call-watch.js';
import { GuardedCall } from './guarded-call.js';
import type { GrpcService } from './grpc-service.js';
import type { GrpcLimits } from './limits.js';

/** The interval between checks for calls that have stopped reading or sending. */
const lookMs = 1_000;
/**
 * While the memory for responses is full, each 8 MiB of unread responses gives a call one more `lookMs`. A large
 * response needs the extra time, because the server cannot see how much of it has been read.
 */
const pressedBytesPerLook = 8 << 20;
/**
 * A chunk of data is a burst if its decoded messages take more memory than this, which means a few hundred messages.
 */
const burstBytes = 128 << 10;
/**
 * The streams that etcd's clients resume after `UNAVAILABLE`. They give up a watch after `RESOURCE_EXHAUSTED` or
 * `CANCELLED`. The only reset that they read as `UNAVAILABLE` is `REFUSED_STREAM`, which also claims that nothing was
 * done. Only these streams may therefore be reset with it.
 */
const resumable: ReadonlySet<string> = new Set([
  '/etcdserverpb.Watch/Watch',
  '/etcdserverpb.Lease/LeaseKeepAlive',
  '/v3electionpb.Election/Observe',
]);

const unfinishedFill = 'messages that are still arriving fill the memory for them, so calls are reset';
const standingStill = 'clients do not finish their messages or read their responses, so their calls are reset';

type GuardLimits = Pick<GrpcLimits, 'maxCalls' | 'maxUnfinishedBytes' | 'messageMs' | 'pressedMessageMs'>;

interface GuardOptions {
  readonly backlog: Backlog | undefined;
  /** The services whose calls are not counted. */
  readonly essential: readonly GrpcService[];
  /** Receives the reason whenever a call is refused or reset. */
  readonly onOverload?: (reason: string) => void;
}

/**
 * Bounds the memory that a server's calls use in the gRPC and HTTP/2 layers: incomplete messages and unread responses.
 * grpc-js limits only the size of a single message.
 */
export class CallGuard {
  readonly #limits: GuardLimits;
  readonly #backlog: Backlog | undefined;
  readonly #essential: readonly string[];
  readonly #onOverload: (reason: string) => void;
  readonly #calls = new ChurnMap<ServerHttp2Stream, GuardedCall>();
  /** The calls with an incomplete message, oldest message first. */
  readonly #unfinished = new Set<GuardedCall>();
  /**
   * The calls that fill a large receive window. They are reset first, because each uses as much memory as many slow
   * calls.
   */
  readonly #largeBuffers = new Set<GuardedCall>();
  #unfinishedBytes = 0;
  /** The number of open client calls. Those of peers and operators do not count. */
  #counted = 0;
  readonly #look: NodeJS.Timeout;

  constructor(limits: GuardLimits, { backlog, essential, onOverload = () => {} }: GuardOptions) {
    this.#onOverload = onOverload;
    this.#limits = limits;
    this.#backlog = backlog;
    this.#essential = essential.map(({ name }) => `/${name}/`);
    this.#look = realTime.setInterval(() => this.#cutIdle(), lookMs).unref();
  }

  readonly watcher: CallWatcher = ({ path, requestStream }, call) => {
    const isCounted = !this.#essential.some((name) => path.startsWith(name));
    if (isCounted && this.#counted >= this.#limits.maxCalls) {
      this.#onOverload(`${this.#limits.maxCalls} calls are open, so further ones are refused`);
      dropFurtherData(streamOf(call));
      return { arrived: () => tooMany(this.#limits.maxCalls, path) };
    }
    const guarded = new GuardedCall(streamOf(call), (of, before) => this.#arrived(of, before), !requestStream);
    // A peer's link that waits for the disk must not be reset.
    const isLink = !isCounted && requestStream;
    if (!isLink) guarded.countReceiveBuffer();
    guarded.isResumable = resumable.has(path);
    this.#calls.set(guarded.stream, guarded);
    if (isCounted) this.#counted++;
    guarded.stream.once('close', () => {
      this.#calls.delete(guarded.stream);
      if (isCounted) this.#counted--;
      this.#forget(guarded);
      guarded.release();
    });
    return guarded;
  };

  /** Counts what arrives for a call while its service does not read it. */
  countWhilePaused(call: Readable): void {
    const guarded = this.#calls.get(http2StreamOf(call) as ServerHttp2Stream);
    if (!guarded) return;
    call.on('pause', () => guarded.setPaused(true));
    // The call's queued messages are delivered after this event and may pause it again, so its state is read later.
    call.on('resume', () => realTime.nextTick(() => guarded.setPaused(call.isPaused())));
    // grpc-js decodes all messages in a chunk at once. If there is no room for such a burst, this call is reset,
    // because resetting older calls would not save the work of decoding.
    guarded.stream.on('data', () => {
      const { decodedBytes } = guarded;
      const hasRoom = this.#unfinishedBytes + 2 * decodedBytes <= this.#limits.maxUnfinishedBytes;
      if (decodedBytes > burstBytes && !hasRoom) this.#shed(guarded, unfinishedFill);
    });
  }

  /** The connections of all open calls. */
  get connections(): ReadonlySet<Http2Session | undefined> {
    return new Set([...this.#calls.keys()].map((stream) => stream.session));
  }

  /**
   * Ends the connections of all open calls, and notifies their clients. The forced shutdown of grpc-js does so only if
   * Channelz is enabled.
   */
  disconnect(): void {
    for (const call of this.#calls.values()) if (call.isResumable) this.#cut(call);
    for (const stream of this.#calls.keys())
      stream.session?.destroy(new Error('the server is stopping'), constants.NGHTTP2_CANCEL);
  }

  close(): void {
    realTime.clearInterval(this.#look);
  }

  #arrived(call: GuardedCall, before: number): void {
    this.#unfinishedBytes += call.unfinished - before;
    if (call.hasLargeBuffer) this.#largeBuffers.add(call);
    else this.#largeBuffers.delete(call);
    if (call.unfinished === 0) return void this.#unfinished.delete(call);
    this.#unfinished.add(call);
    this.#makeRoom(this.#largeBuffers);
    this.#makeRoom(this.#unfinished);
  }

  /** Resets these calls, oldest first, until the unfinished messages are within their bound. */
  #makeRoom(calls: ReadonlySet<GuardedCall>): void {
    for (const oldest of calls) {
      if (this.#unfinishedBytes <= this.#limits.maxUnfinishedBytes) return;
      this.#shed(oldest, unfinishedFill);
    }
  }

  #forget(call: GuardedCall): void {
    this.#largeBuffers.delete(call);
    if (this.#unfinished.delete(call)) this.#unfinishedBytes -= call.unfinished;
  }

  #shed(call: GuardedCall, reason: string): void {
    this.#onOverload(reason);
    this.#cut(call);
  }

  #cut(call: GuardedCall): void {
    this.#forget(call);
    call.cut();
  }

  #cutIdle(): void {
    let unread = 0;
    for (const call of this.#calls.values()) unread += call.unread;
    const isPressed =
      this.#backlog !== undefined && (this.#backlog.isUnread || unread >= this.#backlog.limits.unreadBytes);
    const { messageMs, pressedMessageMs } = this.#limits;
    const now = realTime.now();
    for (const call of this.#calls.values()) {
      const pressedMs = pressedMessageMs + Math.floor(call.unread / pressedBytesPerLook) * lookMs;
      const patience = isPressed ? Math.min(pressedMs, Math.max(messageMs, pressedMessageMs)) : messageMs;
      if (call.standsStillMs(now) >= patience) this.#shed(call, standingStill);
    }
  }
}

function tooMany(calls: number, path: string): SynodError {
  const code = resumable.has(path) ? 'unavailable' : 'resource_exhausted';
  return new SynodError(code, `too many open calls (limit ${calls}); nothing was done`);
}

/**
 * The HTTP/2 stream of a call. grpc-js has no API to see a partial message, or to end a call that is not being read.
 */
export function streamOf(call: ServerInterceptingCallInterface): ServerHttp2Stream {
  return http2StreamOf(call) as ServerHttp2Stream;
}
