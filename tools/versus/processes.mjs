// Helpers for the processes of a comparison.
import { execFile } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { promisify } from 'node:util';

/**
 * Pins the processes to the cores in turn, as `synod bench --pin` does. Otherwise Linux wakes a process on the core of the
 * one that wrote to it, while another core idles. Processes that do not fill a whole round of the cores are not pinned.
 *
 * @param {{ pid: number | undefined }[]} processes
 */
export async function keepToCores(processes) {
  const cores = availableParallelism();
  const kept = processes.slice(0, processes.length - (processes.length % cores));
  for (const [i, { pid }] of kept.entries()) {
    await run('taskset', ['--all-tasks', '--cpu-list', '--pid', String(i % cores), String(pid)]);
  }
}

/**
 * Runs a command to its end, and resolves with what it printed. Rejects with its output if it fails.
 *
 * @param {string} command
 * @param {string[]} args
 */
export async function run(command, args) {
  const { stdout } = await promisify(execFile)(command, args).catch((error) => {
    throw new Error(`exit code ${error.code}: ${error.message}${error.stdout.slice(-2000)}`);
  });
  return stdout;
}
