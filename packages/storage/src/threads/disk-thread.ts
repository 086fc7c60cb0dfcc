// One worker thread that does blocking disk IO, as the event loop sees it.
import { Worker, type WorkerOptions } from 'node:worker_threads';
import { realTime } from '@synod/kernel/internal/real-time';
import { threadSource, type CloseNotice, type PostedReply, type Reply, type Request } from './thread-source.js';

/** The value of the shared duration while the thread works on a request. */
const unfinished = -1;
/** The largest buffer that a thread keeps for its next write, in bytes. */
const mostKeptBytes = 4 << 20;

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
  readonly #lastTookMs = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  #state: State = { kind: 'starting' };
  #error: Error | undefined;
  /** The buffer that the last write has brought back. A new one for each write would cost a page fault for every 4 kB. */
  #memory: ArrayBuffer | undefined;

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
      workerData: this.#lastTookMs,
    };
    // Bundlers look for `new Worker(...)`, and would take its first argument for a file to bundle.
    this.#worker = Reflect.construct(Worker, [threadSource, options]);
    this.#worker.on('message', (message: PostedReply | 'ready') => {
      const before = this.#state;
      this.#state = { kind: 'idle' };
      this.#worker.unref();
      if (before.kind === 'busy' && message !== 'ready') {
        if (message.memory && message.memory.byteLength <= mostKeptBytes) this.#memory = message.memory;
        before.onReply(message);
      }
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
    const tookMs = Atomics.load(this.#lastTookMs, 0);
    return tookMs === unfinished ? realTime.now() - this.#state.sentAt : tookMs;
  }

  /** Gives a request to the thread, which must be idle. */
  send(request: Request, onReply: (reply: Reply) => void): void {
    this.#state = { kind: 'busy', sentAt: realTime.now(), onReply };
    Atomics.store(this.#lastTookMs, 0, unfinished);
    this.#worker.ref();
    if (request.kind !== 'write') return this.#worker.postMessage(request, []);
    // The bytes may be a view of a much larger buffer, all of which `postMessage` would copy.
    const { length } = request.bytes;
    const memory = this.#takeMemory(length);
    const bytes = new Uint8Array(memory, 0, length);
    bytes.set(request.bytes);
    this.#worker.postMessage({ ...request, bytes }, [memory]);
  }

  #takeMemory(length: number): ArrayBuffer {
    const kept = this.#memory;
    this.#memory = undefined;
    return kept && kept.byteLength >= length ? kept : new ArrayBuffer(length);
  }

  notify(notice: CloseNotice): void {
    this.#worker.postMessage(notice, []);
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
