import { mkdirSync, rmdirSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { removeSync } from '@synod/storage/internal/portable-files';
import { makeTemporaryDirectory } from '@synod/storage/internal/temporary-directory';
import { raiseSignal } from '../own-signal.js';

/**
 * Registers a synchronous step that takes back a change to the disk. Make the change synchronously too, so that no signal is
 * handled between the two.
 */
export type Undo = (step: () => void) => void;

const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
/** The steps of each piece of work that is running. */
const running = new Set<(() => void)[]>();

/** Runs `work`. If it rejects, or a signal ends the process meanwhile, the steps that it registered run, the last one first. */
export async function undoOnFailure<T>(work: (undo: Undo) => Promise<T>): Promise<T> {
  const steps: (() => void)[] = [];
  if (running.size === 0) for (const signal of signals) process.on(signal, onSignal);
  running.add(steps);
  try {
    return await work((step) => steps.push(step));
  } catch (error) {
    runBackwards(steps);
    throw error;
  } finally {
    running.delete(steps);
    if (running.size === 0) for (const signal of signals) process.off(signal, onSignal);
  }
}

/** Undoes all unfinished work, and lets the signal end the process. */
export function endAtOnce(signal: NodeJS.Signals): void {
  runBackwards([...running].flat());
  process.removeAllListeners(signal);
  raiseSignal(signal);
}

/** Makes a directory and its missing parents. Undoing removes only empty ones, because another command may share a parent. */
export function makeDirectory(path: string, undo: Undo): void {
  if (isDirectory(path)) return;
  if (dirname(path) !== path) makeDirectory(dirname(path), undo);
  try {
    mkdirSync(path);
    undo(() => rmdirSync(path));
  } catch (error) {
    if (!isDirectory(path)) throw error;
  }
}

/** Passes `use` a new directory that only its owner can read, and removes it afterwards, also at a signal. */
export function withTemporaryDirectory<T>(use: (directory: string) => Promise<T>): Promise<T> {
  return undoOnFailure(async (undo) => {
    const directory = makeTemporaryDirectory('synod-');
    undo(() => remove(directory));
    const result = await use(directory);
    remove(directory);
    return result;
  });
}

/** Removes a file or a directory with its contents. */
export function remove(path: string): void {
  // At a signal, other threads may still add files to a directory that has been listed.
  for (let attempt = 1; ; attempt++) {
    try {
      removeSync(path);
      return;
    } catch (error) {
      if (attempt === 5) throw error;
    }
  }
}

/** A command that listens to the signal itself stops in an orderly way, and its work then rejects. */
function onSignal(signal: NodeJS.Signals): void {
  if (process.listenerCount(signal) === 1) endAtOnce(signal);
}

function runBackwards(steps: readonly (() => void)[]): void {
  for (const step of steps.toReversed()) {
    try {
      step();
    } catch {
      // The other steps must run, and the failure to report is the first one.
    }
  }
}

function isDirectory(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() ?? false;
}
