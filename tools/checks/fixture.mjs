import { mkdirSync, mkdtempSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { removeSync } from '../build/remove-sync.mjs';

/**
 * A workspace in a temporary folder, for checks that must be seen to fail. `files` maps paths to contents; every
 * `packages/*` and `apps/*` in it is linked under `node_modules/@synod`, as npm would. The caller disposes of it.
 */
export function makeWorkspace(files) {
  const root = mkdtempSync(join(tmpdir(), 'synod-fixture-'));
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), typeof content === 'string' ? content : JSON.stringify(content));
  }
  mkdirSync(join(root, 'node_modules', '@synod'), { recursive: true });
  const folders = Object.keys(files).flatMap((path) => path.match(/^(?:packages|apps)\/[^/]+(?=\/)/)?.[0] ?? []);
  for (const folder of new Set(folders)) {
    symlinkSync(join(root, folder), join(root, 'node_modules', '@synod', basename(folder)));
  }
  return { root, dispose: () => removeSync(root) };
}
