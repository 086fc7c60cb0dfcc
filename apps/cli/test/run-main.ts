import type { EventEmitter } from 'node:events';
import { jest } from '@jest/globals';
import type { ExitCode } from '../src/exit-codes.js';
import { main } from '../src/main.js';
import { captureOutput, type CapturedOutput } from './captured-output.js';

/** A `synod` that has run in this process. */
export interface Ran extends CapturedOutput {
  readonly code: ExitCode;
}

/** Runs `synod` in this process, one at a time. */
export async function runMain(...args: readonly string[]): Promise<Ran> {
  const output = captureOutput();
  // Some commands listen until their process ends. From the eleventh listener on, Node would warn in the captured output.
  const restorers = [
    ...['SIGINT', 'SIGTERM', 'SIGHUP'].map((signal) => listenerRestorer(process, signal)),
    ...[process.stdout, process.stderr].map((stream) => listenerRestorer(stream, 'error')),
  ];
  try {
    const code = await main(args);
    return { code, ...output };
  } finally {
    jest.restoreAllMocks();
    for (const restore of restorers) restore();
  }
}

/** Returns a function that removes the listeners that have been added since. */
function listenerRestorer(emitter: EventEmitter, event: string): () => void {
  const before = new Set(emitter.listeners(event));
  return () => {
    const added = emitter.listeners(event).filter((listener) => !before.has(listener));
    for (const listener of added) emitter.off(event, listener as () => void);
  };
}
