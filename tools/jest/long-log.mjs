// The record of `npm run test:long`: one line for each suite that has ended, so that a later run can skip what has passed.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { appendFileSync, existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { repository } from '../build/shipped.mjs';

/** @typedef {{ suite: string, verdict: string, minutes: string, node: string, tree: string }} Result */

const logFile = join(repository, '.nx', 'long.log');

/** These variables change what a suite runs, so a result with one of them says nothing of a run without it. */
const choiceOfTests = /^(SEEDS?|FROM|SYSTEM|STEPS|SECONDS|FLIPS|SMALL_HEAP_MIB|COMPARED_ETCD)$/;

/** Stands for files that git cannot list, or that have changed during a run. No result on them counts. */
export const unknownTree = 'unknown';

/** A hash of all files that git does not ignore, committed or not, and of the variables that choose tests. */
export function currentTree() {
  const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
  const { status, stdout } = spawnSync('git', args, { cwd: repository, encoding: 'utf8' });
  if (status !== 0) return unknownTree;
  const choices = Object.entries(process.env).filter(([name]) => choiceOfTests.test(name));
  const hash = createHash('sha256').update(choices.sort().join());
  for (const file of stdout.split('\0').sort()) {
    const stats = statSync(join(repository, file), { throwIfNoEntry: false });
    if (stats?.isFile()) hash.update(`${file} ${stats.size}\n`).update(readFileSync(join(repository, file)));
  }
  return hash.digest('hex').slice(0, 12);
}

/** @param {Result} result */
export function record(result) {
  appendFileSync(logFile, `${lineOf(result)}\n`);
}

/** @param {Result} result */
export function lineOf({ suite, verdict, minutes, node, tree }) {
  return `${suite.padEnd(14)}${verdict.padEnd(8)}${minutes.padStart(6)} min  Node ${node}  tree ${tree}`;
}

/** @returns {Result[]} oldest first */
export function readResults() {
  const text = existsSync(logFile) ? readFileSync(logFile, 'utf8') : '';
  const lines = [
    ...text.matchAll(/^(?<suite>\S+) +(?<verdict>\S+) +(?<minutes>\S+) min +Node (?<node>\S+) +tree (?<tree>\S+)$/gm),
  ];
  return lines.map(({ groups }) => /** @type {Result} */ (groups));
}

/**
 * Whether the last run of a suite on this tree and this Node has passed.
 *
 * @param {string} suite
 * @param {string} tree
 */
export function hasPassed(suite, tree) {
  const comparable = readResults().filter((result) => result.tree === tree && result.node === process.versions.node);
  return tree !== unknownTree && comparable.findLast((result) => result.suite === suite)?.verdict === 'ok';
}
