// Bun and Deno, as their makers publish them on npm.
import { join } from 'node:path';

export const otherRuntimes = {
  /** The fields of a package.json that installs them. */
  manifest: { dependencies: { bun: '1.5.0', deno: '2.9.6' }, allowScripts: { bun: true, deno: true } },

  /**
   * No flag of this test run reaches them, and they neither call their makers nor keep a cache elsewhere.
   *
   * @param {string} scratch
   */
  env: (scratch) => ({
    NODE_OPTIONS: '',
    DO_NOT_TRACK: '1',
    BUN_RUNTIME_TRANSPILER_CACHE_PATH: '0',
    DENO_NO_UPDATE_CHECK: '1',
    DENO_DIR: join(scratch, 'deno'),
  }),
};
