// What each suite gave when `npm run test:long` last ran it, so that an interrupted run can resume.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';

/**
 * @typedef {object} Conditions
 * @property {string} commit
 * @property {boolean} hasChanges whether the files differed from that commit
 * @property {boolean} isBeforeRelease
 *
 * @typedef {Conditions & { seconds: number, passed: number, skipped: string[], failures: string[] }} Result
 * @typedef {Record<string, Result>} Results by suite
 */

/**
 * @param {string} repository
 * @returns {{ commit: string, hasChanges: boolean }}
 */
export function checkoutOf(repository) {
  const git = (/** @type {string[]} */ ...args) => spawnSync('git', args, { cwd: repository, encoding: 'utf8' });
  const head = git('rev-parse', '--short=8', 'HEAD');
  if (head.status !== 0) return { commit: 'unknown', hasChanges: true };
  return { commit: head.stdout.trim(), hasChanges: git('status', '--porcelain').stdout !== '' };
}

/**
 * @param {string} file
 * @returns {Results} nothing if the file is missing or damaged, so that all suites run
 */
export function readResults(file) {
  if (!existsSync(file)) return {};
  try {
    return { ...JSON.parse(readFileSync(file, 'utf8')) };
  } catch {
    console.error(`${file} is damaged, so no suite counts as passed`);
    return {};
  }
}

/**
 * @param {string} file
 * @param {string} suite
 * @param {Result} result
 */
export function recordResult(file, suite, result) {
  const draft = `${file}.${process.pid}`;
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(draft, JSON.stringify({ ...readResults(file), [suite]: result }, undefined, 2));
  renameSync(draft, file);
}

/**
 * Whether a suite has passed on exactly these files, with at least the checks that are wanted now.
 *
 * @param {Result | undefined} result
 * @param {Conditions} now
 * @returns {boolean}
 */
export function stillHolds(result, now) {
  if (result?.failures?.length !== 0) return false;
  // The program that a skipped test lacked may have been installed since.
  if (result.skipped.length > 0) return false;
  if (result.hasChanges || now.hasChanges) return false;
  if (now.isBeforeRelease && !result.isBeforeRelease) return false;
  return result.commit === now.commit;
}

/**
 * One line for each suite.
 *
 * @param {string[]} suites
 * @param {Results} results
 * @returns {string}
 */
export function describeResults(suites, results) {
  const lines = suites.map((suite) => {
    const result = results[suite];
    if (!result) return `${suite.padEnd(14)}never run`;
    const commit = result.commit + (result.hasChanges ? ' with changes' : '');
    const time = `${Math.round(result.seconds)} s`.padStart(7);
    return `${suite.padEnd(14)}${outcomeOf(result).padEnd(12)}${time}  ${commit}`;
  });
  return lines.join('\n');
}

/**
 * @param {Result} result
 * @returns {string}
 */
function outcomeOf({ failures, skipped }) {
  if (failures.length > 0) return 'FAILED';
  if (skipped.length > 0) return `${skipped.length} skipped`;
  return 'ok';
}
