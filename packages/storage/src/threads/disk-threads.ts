// The threads on which the stores of one event loop do the disk IO that must not block it.
//
// Node's thread pool does not suit that IO, because it is shared with the program. Four password hashes fill it, and a
// lock's renewal would wait for all that are queued. So the pool is only the fallback, where no thread can do the work.
import { invariant } from '@synod/kernel';
import { realTime } from '@synod/kernel/internal/real-time';
import { Stopwatch, waitForPool, type Wait } from '../disk-time.js';
import { DiskThread } from './disk-thread.js';
import { findInPool, writeInPool, type Found } from './file-calls.js';
import { mostWriteBytes, type OpenedFile, type Reply, type Request, type WriteResult } from './thread-source.js';

/** A thread takes about 9 MiB, so further requests wait for one of these. Node's pool has as many by default. */
const mostThreads = 4;
/** The pause after a thread has failed to start, in milliseconds. The cause may pass, as a lack of descriptors does. */
const restartMs = 5_000;

/** One request, from its wait for a thread to its result. */
class Job<T> implements Wait<T> {
  readonly result: Promise<T>;
  needsPool = false;
  /** Each stage of the job replaces this function, so that the result's time is that of the IO alone. */
  elapsedMs = (): number => 0;
  readonly #request: Request;
  readonly #inPool: () => Promise<T>;
  #queued: Stopwatch | undefined;
  #resolve!: (value: T | Promise<T>) => void;
  #reject!: (error: Error) => void;

  constructor(request: Request, inPool: () => Promise<T>) {
    this.#request = request;
    this.#inPool = inPool;
    this.result = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
  }

  /** Times the job's wait for a thread, which lasts if other disks hang. */
  timeQueue(): void {
    const stopwatch = (this.#queued ??= new Stopwatch());
    this.elapsedMs = () => stopwatch.elapsedMs;
  }

  runOn(thread: DiskThread): void {
    this.#queued?.stop();
    this.elapsedMs = () => thread.elapsedMs;
    thread.send(this.#request, (reply) => this.#settle(reply));
  }

  runInPool(): void {
    this.#queued?.stop();
    const wait = waitForPool(this.#inPool());
    this.needsPool = true;
    this.elapsedMs = () => wait.elapsedMs();
    this.#resolve(wait.result);
  }

  #settle(reply: Reply): void {
    if (reply.kind === 'declined') return this.runInPool();
    this.elapsedMs = () => reply.tookMs;
    if (reply.kind === 'done') this.#resolve(reply.value as T);
    else this.#reject(Object.assign(new Error(reply.message), { code: reply.code }));
  }
}

type QueuedJob = Pick<Job<unknown>, 'timeQueue' | 'runOn' | 'runInPool'>;

const threads = new Set<DiskThread>();
const queue: QueuedJob[] = [];
const users = new Set<object>();
let mayStartAt = -Infinity;

/** A thread starts when a request finds none idle. All threads end when their last user has left. */
export const diskThreads = {
  /** Keeps the threads until `user` leaves. It starts none. */
  join(user: object): void {
    users.add(user);
  },

  leave(user: object): void {
    users.delete(user);
    dispatch();
  },

  /**
   * Writes and syncs at most `mostWriteBytes`. `bytes` must stay unchanged, and the file open, until the result has
   * settled.
   */
  write(file: OpenedFile, bytes: Uint8Array, at: number): Wait<WriteResult> {
    invariant(bytes.length <= mostWriteBytes, "a write fits into a thread's buffer");
    return submit({ kind: 'write', file, bytes, at }, () => writeInPool(file, bytes, at));
  },

  /** Finds the file at each path. */
  find(paths: readonly string[]): Wait<Found[]> {
    return submit({ kind: 'find', paths }, () => findInPool(paths));
  },

  /** Must be called before a file that was given to `write` is closed. */
  forget(file: OpenedFile): void {
    for (const thread of threads) thread.forget(file);
  },
};

function submit<T>(request: Request, inPool: () => Promise<T>): Wait<T> {
  const job = new Job(request, inPool);
  queue.push(job);
  dispatch();
  return job;
}

/** Gives the queued jobs to idle threads, and starts or ends threads as needed. It runs after every change. */
function dispatch(): void {
  for (const thread of threadsThatAre('idle')) {
    const job = queue.shift();
    if (job) {
      job.runOn(thread);
    } else if (users.size === 0) {
      threads.delete(thread);
      thread.end();
    }
  }
  if (queue.length === 0) return;
  while (queue.length > threadsThatAre('starting').length && mayStartThread()) startThread();
  if (threads.size === 0) for (const job of queue.splice(0)) job.runInPool();
  for (const job of queue) job.timeQueue();
}

function threadsThatAre(state: DiskThread['state']): DiskThread[] {
  return [...threads].filter((thread) => thread.state === state);
}

function mayStartThread(): boolean {
  return threads.size < mostThreads && realTime.now() >= mayStartAt;
}

function startThread(): void {
  try {
    const thread: DiskThread = new DiskThread({ onIdle: dispatch, onExit: () => removeThread(thread) });
    threads.add(thread);
  } catch {
    // The runtime refuses threads, as Node's permission model does without `--allow-worker`.
    mayStartAt = realTime.now() + restartMs;
  }
}

function removeThread(thread: DiskThread): void {
  threads.delete(thread);
  if (thread.state === 'starting') mayStartAt = realTime.now() + restartMs;
  dispatch();
}
