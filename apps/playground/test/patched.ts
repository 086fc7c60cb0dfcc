// The playground as the page's build bundles it. In the plain sources, no rule can be switched off.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type * as Exports from './patched-exports.js';

interface Bundler {
  readonly bundleScript: (entry: string) => Promise<{ outputFiles: [{ text: string }] }>;
}

async function load(): Promise<typeof Exports> {
  const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));
  const { bundleScript } = (await import(pathOf('../../../tools/build/playground-script.mjs'))) as Bundler;
  const { outputFiles } = await bundleScript(pathOf('patched-exports.ts'));
  const folder = await mkdtemp(join(tmpdir(), 'synod-playground-'));
  try {
    const file = join(folder, 'bundle.mjs');
    await writeFile(file, outputFiles[0].text);
    return (await import(file)) as typeof Exports;
  } finally {
    await rm(folder, { recursive: true });
  }
}

export const patched = await load();

/** Plays the lesson with this number in addresses. */
export function playLesson(number: number): ReturnType<typeof patched.recordLesson> {
  return patched.recordLesson(patched.lessons[number - 1]!);
}
