// The quick build, on which starting, testing, packing and each package's `build` target rest. It checks no types.
// Nx caches the generated code as tasks of its own, and so passes `--after-codegen`.
import { spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { writeEntryFiles } from './entry-files.mjs';
import { repository } from './shipped.mjs';

if (!process.argv.includes('--after-codegen')) runNode('tools/build/codegen.mjs');
runNode('node_modules/@typescript/native/bin/tsc', '-b', 'tsconfig.build.json', '--noCheck');
runNode('tools/build/join-modules.mjs');
runNode('tools/build/playground.mjs');
linkWorkspaces();

/** Lets the programs in a clone import `synod/<name>`, as those of a project that installed it do. */
function linkWorkspaces() {
  const dist = join(repository, 'dist');
  // The copies that `npm pack` has left would hide the new build.
  rmSync(join(dist, 'node_modules'), { recursive: true, force: true });
  writeEntryFiles(dist);
}

/**
 * Ends the build if the script fails.
 *
 * @param {string[]} args
 */
function runNode(...args) {
  const { status, error } = spawnSync(process.execPath, args, { cwd: repository, stdio: 'inherit' });
  if (error) throw error;
  if (status !== 0) process.exit(status ?? 1);
}
