// The program of a disk thread, and the messages that it exchanges with the event loop.
import { CURRENT_TEXT } from '../files/store-files.js';
import type { OwnManifest } from '../other-owner.js';
import type { FileIdentity } from '../portable-files.js';

/** A file that the event loop has opened for writing. */
export interface OpenedFile extends FileIdentity {
  readonly path: string;
  readonly descriptor: number;
  /** If set, each write checks that `CURRENT` names no other manifest: after its sync, and after a pause also first. */
  readonly manifest?: OwnManifest | undefined;
}

/** The result of a write that has found another manifest. The bytes may be in the file. */
export type WriteResult = 'otherManifest' | undefined;

/** The least interval between two checks before a write that its file is still the store's, in milliseconds. */
export const lookMs = 100;

/** The size of the buffer that each thread shares with the event loop. Only its used pages take memory. */
export const mostWriteBytes = 4 << 20;

/** The thread's `workerData`. */
export interface SharedMemory {
  /** The bytes of the current write. Transferring a buffer for each write would cost more than copying them here. */
  readonly bytes: Uint8Array;
  /** The duration of the last request in whole milliseconds, which a busy event loop can read before the reply. */
  readonly lastTookMs: Int32Array;
}

/** Writes `bytes`, at most `mostWriteBytes` of them, at the offset `at`, and syncs them. */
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

/** Names the file of a descriptor, before the thread's first write to it. It gets no reply. */
export interface OpenNotice {
  readonly kind: 'open';
  readonly file: OpenedFile;
}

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

/**
 * A write is posted as three numbers, and its success as its duration alone. Every sync of a slow disk takes these two
 * messages, and objects cost more to post.
 */
export type PostedWrite = readonly [descriptor: number, length: number, at: number];
export type PostedReply = Reply | number;

/**
 * The thread posts `ready` once, and then one `PostedReply` for each `PostedWrite` or `FindRequest`.
 *
 * The program is a string, so that it needs no file that a bundler could miss or a deploy could remove. It is not the
 * text of a function, because compilers insert calls of their own helpers into functions.
 *
 * The threads of Node share their descriptors, so a write needs no new one, and works at the limit of open files. Where
 * they do not, as in Deno, the thread opens the file itself. It finds that out at a file's first write, and keeps the
 * result until the file's `CloseNotice`. It compares only results of `fstat`, so it needs no `isSameFile`.
 */
export const threadSource: string = `
const fs = require('node:fs');
const { performance } = require('node:perf_hooks');
const { parentPort, workerData: shared } = require('node:worker_threads');

const files = new Map();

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

const currentBytes = Buffer.alloc(64);

function readCurrent(path) {
  const descriptor = fs.openSync(path, 'r');
  try {
    const length = fs.readSync(descriptor, currentBytes);
    return currentBytes.toString('latin1', 0, length);
  } finally {
    fs.closeSync(descriptor);
  }
}

function namesAnother(manifest) {
  if (manifest === undefined) return false;
  try {
    const name = ${CURRENT_TEXT}.exec(readCurrent(manifest.path))?.[1];
    return name !== undefined && name !== manifest.name;
  } catch {
    return false;
  }
}

function write([loopDescriptor, length, at]) {
  const known = files.get(loopDescriptor);
  known.reached ??= reach(known.file);
  if (known.reached === undefined) return { kind: 'declined' };
  const { descriptor } = known.reached;
  const followsPause = performance.now() - known.wroteAt >= ${lookMs};
  if (followsPause && namesAnother(known.file.manifest)) return { kind: 'done', value: 'otherManifest' };
  for (let done = 0; done < length; ) {
    done += fs.writeSync(descriptor, shared.bytes, done, length - done, at + done);
  }
  fs.fdatasyncSync(descriptor);
  known.wroteAt = performance.now();
  return { kind: 'done', value: namesAnother(known.file.manifest) ? 'otherManifest' : undefined };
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

function open({ file }) {
  files.set(file.descriptor, { file, reached: undefined, wroteAt: -Infinity });
}

function close({ descriptor }) {
  const reached = files.get(descriptor)?.reached;
  files.delete(descriptor);
  if (reached?.isOwn) fs.closeSync(reached.descriptor);
}

function replyTo(request) {
  try {
    return request.kind === 'find' ? { kind: 'done', value: request.paths.map(find) } : write(request);
  } catch (error) {
    return { kind: 'failed', message: error.message, code: error.code };
  }
}

parentPort.on('message', (message) => {
  if (message.kind === 'open') return open(message);
  if (message.kind === 'close') return close(message);
  const start = performance.now();
  const reply = replyTo(message);
  const tookMs = performance.now() - start;
  Atomics.store(shared.lastTookMs, 0, Math.round(tookMs));
  const isWritten = message.kind !== 'find' && reply.kind === 'done' && reply.value === undefined;
  parentPort.postMessage(isWritten ? tookMs : { ...reply, tookMs });
});
parentPort.postMessage('ready');
`;
