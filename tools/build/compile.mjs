// The target `build` of the package in the current folder. It checks no types: that is the job of `typecheck`.
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { removeSync } from './remove-sync.mjs';

const tsc = fileURLToPath(new URL('../../node_modules/@typescript/native/bin/tsc', import.meta.url));

// `tsc` would leave the module of a deleted source behind, and it would be cached and packed.
removeSync('dist');

const { status, error } = spawnSync(process.execPath, [tsc, '-p', 'tsconfig.build.json'], { stdio: 'inherit' });
if (error) throw error;
if (status !== 0) process.exit(status ?? 1);

// A package asks for this step by making dist/modules its `outDir`. The others need not load Rollup.
if (existsSync('dist/modules')) {
  const { joinModules } = await import('./join-modules.mjs');
  await joinModules(process.cwd());
}
