// One worker thread that does blocking disk IO, as the event loop sees it.
import { Worker, type WorkerOptions } from 'node:worker_threads';
import { realTime } from '@synod/kernel/internal/real-time';
import {
  mostWriteBytes,
  threadSource,
  type CloseNotice,
  type FindRequest,
  type OpenedFile,
  type OpenNotice,
  type PostedReply,
  type PostedWrite,
  type Reply,
  type Request,
  type SharedMemory,
  type WriteRequest,
} from './thread-source.js';

/** The value of the shared duration while the thread works on a request. */
const unfinished = -1;

type State =
  /** The thread has not posted `ready` yet. */
  | { readonly kind: 'starting' }
  /** The thread waits for a request. Only in this state does it let the process exit. */
  | { readonly kind: 'idle' }
  /** The thread has a request, whose reply goes to `onReply`. */
  | { readonly kind: 'busy'; readonly sentAt: number; readonly onReply: (reply: Reply) => void };

export interface DiskThreadListeners {
  readonly onIdle: () => void;
  readonly onExit: () => void;
}

/** A thread that takes one request at a time. */
export class DiskThread {
  readonly #worker: Worker;
  readonly #shared: SharedMemory = {
    bytes: new Uint8Array(new SharedArrayBuffer(mostWriteBytes)),
    lastTookMs: new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT)),
  };
  /** The files for which the thread has had an `OpenNotice`. */
  readonly #knownFiles = new WeakSet<OpenedFile>();
  #state: State = { kind: 'starting' };
  #error: Error | undefined;

  /** Throws if the runtime refuses a thread. A start that fails later calls `onExit` in the state `starting`. */
  constructor({ onIdle, onExit }: DiskThreadListeners) {
    // The program's flags and NODE_OPTIONS are left out, because they may preload files that a deploy has removed. The
    // thread prints nothing, so its output is not piped to the program's.
    const options: WorkerOptions = {
      eval: true,
      execArgv: [],
      env: {},
      stdout: true,
      stderr: true,
      // V8 would reserve 512 MiB of address space for the thread's code, and abort the program if `ulimit -v` forbids that.
      resourceLimits: { codeRangeSizeMb: 16 },
      workerData: this.#shared,
    };
    // Bundlers look for `new Worker(...)`, and would take its first argument for a file to bundle.
    this.#worker = Reflect.construct(Worker, [threadSource, options]);
    this.#worker.on('message', (message: PostedReply | 'ready') => {
      const before = this.#state;
      this.#state = { kind: 'idle' };
      this.#worker.unref();
      if (before.kind === 'busy' && message !== 'ready') before.onReply(replyOf(message));
      onIdle();
    });
    this.#worker.on('error', (error: Error) => (this.#error = error));
    this.#worker.on('exit', () => {
      this.#failRequest();
      onExit();
    });
  }

  get state(): State['kind'] {
    return this.#state.kind;
  }

  /** How long the current request has taken. The time that its reply waits for the event loop does not count. */
  get elapsedMs(): number {
    if (this.#state.kind !== 'busy') return 0;
    const tookMs = Atomics.load(this.#shared.lastTookMs, 0);
    return tookMs === unfinished ? realTime.now() - this.#state.sentAt : tookMs;
  }

  /** Gives a request to the thread, which must be idle. */
  send(request: Request, onReply: (reply: Reply) => void): void {
    this.#state = { kind: 'busy', sentAt: realTime.now(), onReply };
    Atomics.store(this.#shared.lastTookMs, 0, unfinished);
    this.#worker.ref();
    if (request.kind === 'write') this.#postWrite(request);
    else this.#post(request);
  }

  #postWrite({ file, bytes, at }: WriteRequest): void {
    if (!this.#knownFiles.has(file)) {
      this.#knownFiles.add(file);
      this.#post({ kind: 'open', file });
    }
    this.#shared.bytes.set(bytes);
    this.#post([file.descriptor, bytes.length, at]);
  }

  #post(message: PostedWrite | FindRequest | OpenNotice | CloseNotice): void {
    this.#worker.postMessage(message, []);
  }

  /** Tells the thread that the event loop is closing the file. */
  forget(file: OpenedFile): void {
    if (this.#knownFiles.delete(file)) this.#post({ kind: 'close', descriptor: file.descriptor });
  }

  end(): void {
    void this.#worker.terminate();
  }

  /**
   * Fails the request of a thread that has died. A write must not be repeated elsewhere: its sync may have failed, and
   * the system reports such a failure only once.
   */
  #failRequest(): void {
    if (this.#state.kind !== 'busy') return;
    const message = `its disk thread has died${this.#error ? `: ${this.#error.message}` : ''}`;
    this.#state.onReply({ kind: 'failed', message, code: undefined, tookMs: this.elapsedMs });
  }
}

function replyOf(posted: PostedReply): Reply {
  return typeof posted === 'number' ? { kind: 'done', value: undefined, tookMs: posted } : posted;
}
