import { execFile, execFileSync, spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from '@jest/globals';
import { temporaryDirectory } from '../../kernel/test/temporary-directory.js';

const program = fileURLToPath(new URL('./late-requests-program.mjs', import.meta.url));
const timeoutMs = 60_000;
const hasGlibc = process.platform === 'linux' && spawnSync('getconf', ['GNU_LIBC_VERSION']).status === 0;
// Skipped without glibc or a C compiler, because `noisyFree` is compiled here and wraps the `free` of glibc.
const withCompiler = hasGlibc && spawnSync('cc', ['--version']).status === 0 ? test : test.skip;

/** A `free` that fills small blocks with noise, as another thread does that is given the same memory. */
const noisyFree = `
  #include <malloc.h>
  void __libc_free(void *block);
  static unsigned noise = 1;
  void free(void *block) {
    size_t size = malloc_usable_size(block);
    for (size_t i = 0; size <= 512 && i < size; i++) {
      noise = noise * 1103515245 + 12345;
      ((unsigned char *)block)[i] = noise >> 24;
    }
    __libc_free(block);
  }`;

withCompiler.each(['server', 'client'])(
  'a request that arrives as the %s closes its connection does not crash the process',
  async (closer) => {
    const directory = temporaryDirectory();
    writeFileSync(join(directory, 'free.c'), noisyFree);
    execFileSync('cc', ['-O2', '-shared', '-fPIC', '-o', 'free.so', 'free.c'], { cwd: directory });
    const { stdout } = await promisify(execFile)(process.execPath, [program, closer], {
      cwd: directory,
      env: { ...process.env, LD_PRELOAD: join(directory, 'free.so') },
      timeout: timeoutMs - 5_000,
      killSignal: 'SIGKILL',
    });
    expect(stdout).toBe('done\n');
  },
  timeoutMs,
);
