// Tells whether `.ci/run` runs a test that a guarantee or a mutant names.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { repository } from '../build/shipped.mjs';
import { largeTag, suiteOf, timed } from './suites.mjs';
import { testNamesIn } from './test-names.mjs';

/** @type {Map<string, import('./test-names.mjs').TestName[]>} */
const namesBySource = new Map();

/**
 * Whether `.ci/run` runs every test of a file that has `part` in its full name. If the file has large tests, and its
 * source does not show which tests are meant, the answer is no.
 *
 * @param {string} file relative to the repository
 * @param {string} part
 * @param {string} source
 * @returns {boolean}
 */
export function isRunByCi(file, part, source = readFileSync(join(repository, file), 'utf8')) {
  if (!timed.includes(suiteOf(file))) return false;
  if (!source.includes(largeTag)) return true;
  const names = namesBySource.get(source) ?? testNamesIn(source, file);
  namesBySource.set(source, names);
  const meant = names.filter(({ written, filled }) => written.includes(part) || filled.includes(part));
  return meant.length > 0 && meant.every(({ filled }) => !filled.includes(largeTag));
}
