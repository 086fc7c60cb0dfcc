// The program of a disk thread, and the messages that it exchanges with the event loop.

/** What distinguishes a file from another one at the same path. */
export interface FileIdentity {
  readonly dev: bigint;
  readonly ino: bigint;
}

/** A file that the event loop has opened for writing. */
export interface OpenedFile extends FileIdentity {
  readonly path: string;
  readonly descriptor: number;
}

/** Writes `bytes` at the offset `at`, and syncs them. */
export interface WriteRequest {
  readonly kind: 'write';
  readonly file: OpenedFile;
  readonly bytes: Uint8Array;
  readonly at: number;
}

/** Finds the identity of the file at each path, or undefined where there is none. */
export interface FindRequest {
  readonly kind: 'find';
  readonly paths: readonly string[];
}

export type Request = WriteRequest | FindRequest;

/** Says that the event loop is closing a descriptor. It gets no reply. */
export interface CloseNotice {
  readonly kind: 'close';
  readonly descriptor: number;
}

/** `declined` means that the thread cannot open the file, and has written nothing. */
export type Reply =
  | { readonly kind: 'done'; readonly value: unknown; readonly tookMs: number }
  | { readonly kind: 'failed'; readonly message: string; readonly code: string | undefined; readonly tookMs: number }
  | { readonly kind: 'declined' };

/** The reply to a write also gives the buffer of its bytes back. */
export type PostedReply = Reply & { readonly memory?: ArrayBuffer };

/**
 * The thread posts `ready` once, and then one `Reply` for each `Request`. Before each reply it stores the request's
 * duration, in whole milliseconds, in the shared array `workerData`, which a busy event loop can read before it gets to
 * the reply.
 *
 * The program is a string, so that it needs no file that a bundler could miss or a deploy could remove. It is not the
 * text of a function, because compilers insert calls of their own helpers into functions.
 *
 * The threads of Node share their descriptors, so a write needs no new one, and works at the limit of open files. Where
 * they do not, as in Deno, the thread opens the file itself. It finds that out at a file's first write, and keeps the
 * result until the file's `CloseNotice`.
 */
export const threadSource = `
const fs = require('node:fs');
const { performance } = require('node:perf_hooks');
const { parentPort, workerData: lastTookMs } = require('node:worker_threads');

const usable = new Map();

function leadsTo(descriptor, file) {
  try {
    const { dev, ino } = fs.fstatSync(descriptor, { bigint: true });
    return dev === file.dev && ino === file.ino;
  } catch {
    return false;
  }
}

function reach(file) {
  if (leadsTo(file.descriptor, file)) return { descriptor: file.descriptor, isOwn: false };
  let own;
  try {
    own = fs.openSync(file.path, 'r+');
  } catch {
    return undefined;
  }
  if (leadsTo(own, file)) return { descriptor: own, isOwn: true };
  fs.closeSync(own);
  return undefined;
}

function write({ file, bytes, at }) {
  const reached = usable.get(file.descriptor) ?? reach(file);
  if (reached === undefined) return { kind: 'declined' };
  usable.set(file.descriptor, reached);
  const { descriptor } = reached;
  for (let done = 0; done < bytes.length; ) {
    done += fs.writeSync(descriptor, bytes, done, bytes.length - done, at + done);
  }
  fs.fdatasyncSync(descriptor);
  return { kind: 'done' };
}

function find(path) {
  try {
    const { dev, ino } = fs.statSync(path, { bigint: true });
    return { dev, ino };
  } catch (error) {
    if (error.code !== 'ENOENT' && error.code !== 'ENOTDIR') throw error;
    return undefined;
  }
}

function close({ descriptor }) {
  const reached = usable.get(descriptor);
  usable.delete(descriptor);
  if (reached?.isOwn) fs.closeSync(reached.descriptor);
}

function replyTo(request) {
  try {
    return request.kind === 'write' ? write(request) : { kind: 'done', value: request.paths.map(find) };
  } catch (error) {
    return { kind: 'failed', message: error.message, code: error.code };
  }
}

parentPort.on('message', (message) => {
  if (message.kind === 'close') return close(message);
  const start = performance.now();
  const reply = replyTo(message);
  const tookMs = performance.now() - start;
  Atomics.store(lastTookMs, 0, Math.round(tookMs));
  const memory = message.bytes?.buffer;
  parentPort.postMessage({ ...reply, tookMs, memory }, memory ? [memory] : []);
});
parentPort.postMessage('ready');
`;
