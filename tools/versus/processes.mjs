// Helpers for the processes of a comparison.
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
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
 * @param {NodeJS.ProcessEnv} [env]
 */
export async function run(command, args, env) {
  const { stdout } = await promisify(execFile)(command, args, { env }).catch((error) => {
    throw new Error(`exit code ${error.code}: ${error.message}${error.stdout.slice(-2000)}`);
  });
  return stdout;
}

/** @param {{ pid: number | undefined }[]} processes Linux counts their user and system time in hundredths of a second. */
export function cpuMs(processes) {
  // The last two fields are those of children that have ended.
  const ticks = processes.flatMap(({ pid }) => factsOf(pid, 'stat').replace(/.*\) /, '').split(' ').slice(11, 15));
  return ticks.reduce((sum, tick) => sum + 10 * Number(tick), 0);
}

/** @param {{ pid: number | undefined }[]} processes A page that several of them share counts once. */
export function memoryBytes(processes) {
  const kiB = processes.map(({ pid }) => Number(/^Pss:\s*(\d+)/m.exec(factsOf(pid, 'smaps_rollup'))?.[1] ?? 0));
  return 1024 * kiB.reduce((sum, each) => sum + each, 0);
}

/** @type {(processes: { pid: number | undefined }[]) => { pid: number | undefined }[]} */
export function withChildren(processes) {
  const children = processes.flatMap(({ pid }) => factsOf(pid, `task/${pid}/children`).match(/\d+/g) ?? []);
  return [...processes, ...children.map((pid) => ({ pid: Number(pid) }))];
}

/** @type {(pid: number | undefined, file: string) => string} Empty if the process has ended. */
function factsOf(pid, file) {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'utf8');
  } catch {
    return '';
  }
}
