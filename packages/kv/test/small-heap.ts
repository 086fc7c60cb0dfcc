import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { afterEach } from '@jest/globals';
import { cleanup } from '@synod/rpc/testing';

const programs = fileURLToPath(new URL('small-heap-programs.mjs', import.meta.url));
/** The heap of the programs. `SMALL_HEAP_MIB` tries another size. */
export const heapMiB = Number(process.env['SMALL_HEAP_MIB'] ?? 128);

/** Closes in reverse order after each test, so that a server has stopped before its directory is deleted. */
export const opened = cleanup(afterEach);

export async function newDirectory(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'synod-kv-'));
  opened({ close: () => rm(directory, { recursive: true }) });
  return directory;
}

/** Starts one of the programs in a small heap, with these options of `openKv`. */
function start(program: string, options: object) {
  const node = [process.execPath, `--max-old-space-size=${heapMiB}`, programs, program, JSON.stringify(options)];
  // The shell keeps an abort from writing a core file.
  const child = spawn('sh', ['-c', 'ulimit -c 0; exec "$@"', 'sh', ...node]);
  const closed = once(child, 'close');
  const kill = async (): Promise<void> => {
    child.kill('SIGKILL');
    await closed;
  };
  opened({ close: kill });
  let errors = '';
  child.stderr.on('data', (text) => (errors += text));
  const ended = closed.then(([code]) => {
    if (code !== 0) throw new Error(`the program has failed: ${errors}`);
    return errors;
  });
  ended.catch(() => {});
  const printed = once(createInterface(child.stdout), 'line').then(
    ([line]) => JSON.parse(line as string) as Record<string, unknown>,
  );
  return { child, ended, printed: Promise.race([printed, ended.then(() => printed)]) };
}

/** Resolves to what the program has printed, and its standard error. Rejects if it fails. */
export async function run(program: string, options: object): Promise<Record<string, unknown>> {
  const { ended, printed } = start(program, options);
  return { ...(await printed), stderr: await ended };
}

/** A server with a client port in a small heap. `stop` rejects if it has failed. */
export async function serve(options: object): Promise<{ endpoint: string; stop(): Promise<unknown> }> {
  const { child, ended, printed } = start('serve', { client: '127.0.0.1:0', ...options });
  child.stdin.on('error', () => {});
  // A test whose server has died fails before `stop`, with an error of its client that does not name the cause.
  ended.catch((error: Error) => {
    if (!child.killed) process.stderr.write(`${error.message}\n`);
  });
  const { endpoint } = await printed;
  const stop = (): Promise<unknown> => {
    child.stdin.end();
    return ended;
  };
  return { endpoint: endpoint as string, stop };
}
