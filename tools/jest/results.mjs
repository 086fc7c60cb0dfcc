// The results that a run of Jest leaves. They are outputs of its Nx task, so a task from the cache has them too.
import { existsSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { repository } from '../build/shipped.mjs';
import { namesOf } from './suites.mjs';

/** @typedef {{ passed: number, skipped: string[], failures: string[] }} Outcome */
/** @typedef {{ name: string, status: string, assertionResults: { fullName: string, status: string }[] }} TestFile */

export const resultsFolder = join(repository, '.nx', 'results');

/**
 * The quick tests run project by project, and every other suite runs as a whole.
 *
 * @param {string} suite
 * @param {string} [project]
 */
export function resultsFile(suite, project) {
  return join(resultsFolder, project === undefined ? `suites/${suite}.json` : `${project}.json`);
}

/**
 * Counts the passed tests, and names each one that failed or was skipped, and each file that failed as a whole.
 *
 * @param {string} suite
 * @param {string} file
 * @returns {Outcome}
 */
export function readOutcome(suite, file) {
  /** @type {Outcome} */
  const outcome = { passed: 0, skipped: [], failures: [] };
  const name = relative(resultsFolder, file).replace(/\.json$/, '');
  if (!existsSync(file)) return { ...outcome, failures: [`${name} left no results`] };

  /** @type {{ success: boolean, testResults: TestFile[] }} */
  const results = JSON.parse(readFileSync(file, 'utf8'));
  for (const testFile of results.testResults) {
    const path = relative(repository, testFile.name);
    // Jest reports the tests of other suites in the same file as skipped.
    const tests = testFile.assertionResults.filter(({ fullName }) => namesOf(suite).test(fullName));
    const those = (/** @type {string} */ wanted) =>
      tests.filter(({ status }) => status === wanted).map(({ fullName }) => `${path} › ${fullName}`);
    outcome.passed += those('passed').length;
    outcome.skipped.push(...those('pending'));
    outcome.failures.push(...those('failed'));
    if (testFile.status === 'failed' && those('failed').length === 0) outcome.failures.push(`${path} did not run`);
  }
  if (!results.success && outcome.failures.length === 0) outcome.failures.push(`${name} failed`);
  return outcome;
}
