import { toJson } from '@synod/client/internal/to-json';
import { escapeControls } from '@synod/kernel';

/**
 * Writes to stdout, and resolves when the write has completed. Rejects with the system's error if the reader is gone,
 * as in `synod check … | head -1`. Control characters in text are escaped; bytes are written as they are.
 */
export function writeOut(text: string | Uint8Array): Promise<void> {
  const { stdout } = process;
  return new Promise((resolve, reject) => {
    stdout.once('error', reject);
    stdout.write(typeof text === 'string' ? escapeControls(text) : text, (error) => {
      if (error) return; // the 'error' event will reject
      stdout.off('error', reject);
      resolve();
    });
  });
}

/** Writes to stderr, with control characters escaped. */
export function writeErr(text: string): void {
  process.stderr.write(escapeControls(text));
}

/** Prints a result: as one line of JSON with `json`, otherwise as text. */
export async function writeFound<T>(found: T, { json, render, toStderr }: FoundOptions<T>): Promise<void> {
  const text = (json ? [toJson(found)] : render(found)).map((line) => `${line}\n`).join('');
  if (toStderr) writeErr(text);
  else await writeOut(text);
}

export interface FoundOptions<T> {
  readonly json: boolean;
  readonly render: (found: T) => readonly string[];
  /** For a command whose stdout carries a file. */
  readonly toStderr?: boolean;
}
