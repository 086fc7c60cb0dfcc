// Follows the references of an installed package to its documents.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/**
 * The links of its pages, and the pages that its other files cite, which lead to no file of the package.
 *
 * @param {string} installed the package's folder
 * @returns {string[]}
 */
export function danglingReferences(installed) {
  const isShipped = (/** @type {string} */ path) => !path.startsWith('..') && existsSync(join(installed, path));
  const dangling = [];
  for (const [page, text] of textsIn(installed, /\.md$/)) {
    const prose = text.replaceAll(/```.*?```|`[^`\n]*`/gs, '');
    for (const link of prose.match(/(?<=\]\()(?![a-z]+:)[^#)]+/g) ?? []) {
      if (!isShipped(join(dirname(page), link))) dangling.push(`${page}: ${link}`);
    }
  }
  for (const [file, text] of textsIn(installed, /\.([cm]?js|tsx?|json|yaml|proto|sh|service|html)$/)) {
    for (const page of text.match(/\bdocs\/[\w/-]+\.md/g) ?? []) {
      if (!isShipped(page)) dangling.push(`${file}: ${page}`);
    }
  }
  return dangling;
}

/**
 * The package's own files whose paths match, without those of its dependencies.
 *
 * @param {string} installed
 * @param {RegExp} pattern
 * @returns {Map<string, string>} texts by path
 */
export function textsIn(installed, pattern) {
  const all = readdirSync(installed, { recursive: true, encoding: 'utf8' });
  const paths = all.filter((path) => pattern.test(path) && !path.startsWith('node_modules'));
  if (paths.length === 0) throw new Error(`no file in ${installed} matches ${pattern}`);
  return new Map(paths.map((path) => [path, readFileSync(join(installed, path), 'utf8')]));
}
