import { execFile, execFileSync, spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { beforeEach, expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/server/testing';
import { temporaryDirectory } from '../../kernel/test/temporary-directory.js';

const programs = fileURLToPath(new URL('./full-pool-programs.mjs', import.meta.url));
const timeoutMs = 60_000;
const canPreload = process.platform === 'linux' && spawnSync('cc', ['--version']).status === 0;

let directory: string;
beforeEach(() => {
  directory = temporaryDirectory();
  execFileSync('mkfifo', [join(directory, 'pipe')]);
});

/** Runs a program with at most 256 open files, and returns what it has printed. */
async function run(name: string, options: object, { flags = [] as string[], env = {} } = {}): Promise<string> {
  const command = [process.execPath, ...flags, programs, name, directory, JSON.stringify(options)];
  const { stdout } = await promisify(execFile)('sh', ['-c', 'ulimit -n 256 && exec "$@"', 'sh', ...command], {
    env: { ...process.env, UV_THREADPOOL_SIZE: '4', ...env },
    timeout: timeoutMs - 5_000,
    killSignal: 'SIGKILL',
  });
  return stdout.trim();
}

/** The environment of a process whose syncs take 50 ms on every thread. Without a C compiler, the disk is the real one. */
function slowDisk(): object {
  if (!canPreload) return {};
  writeFileSync(join(directory, 'disk.c'), '#include <unistd.h>\nint fdatasync(int file) { return usleep(50000); }\n');
  execFileSync('cc', ['-shared', '-fPIC', '-o', 'disk.so', 'disk.c'], { cwd: directory });
  return { LD_PRELOAD: join(directory, 'disk.so') };
}

test.each([
  ['single', 'auto', ''],
  ['shared', 'auto', ' (large)'],
  ['shared', 'async-writes', ''],
  ['replicas', 'auto', ' (large)'],
  ['replicas', 'async', ''],
])(
  'while the pool is full, reads, writes and renewals go on: %s, with %s%s',
  async (name, diskIo) => {
    const addresses = await freeAddresses(3);
    expect(await run(name, { diskIo, addresses }, { env: slowDisk() })).toBe('done');
  },
  timeoutMs,
);

test.each(['auto', 'async-writes'])(
  'a program at its limit of open files goes on writing, with %s',
  async (diskIo) => {
    expect(await run('no-descriptors', { diskIo })).toBe('done');
  },
  timeoutMs,
);

test(
  'where threads are refused, writes use the pool, and the probe names it when it is full',
  async () => {
    const refusal = `
      import threads from 'node:worker_threads';
      import { syncBuiltinESMExports } from 'node:module';
      threads.Worker = function () { throw new Error('Access to this API has been restricted'); };
      syncBuiltinESMExports();`;
    const flags = ['--import', `data:text/javascript,${encodeURIComponent(refusal)}`];
    expect(await run('no-threads', { diskIo: 'async-writes' }, { flags })).toBe('done');
  },
  timeoutMs,
);
