// Narrows a suite to the files that the command line names. Jest cannot do so, because it gets the suite as a list of paths.
import { isAbsolute, relative, sep } from 'node:path';

/**
 * The paths and patterns among Jest's arguments. Only Jest's own parser can tell them from the values of options.
 *
 * @param {string[]} args
 * @returns {Promise<{ positionals: string[], patterns: string[] }>}
 */
export async function filtersIn(args) {
  const mayHaveFilter = args.some((arg) => !arg.startsWith('-') || arg.startsWith('--testPathPatterns'));
  if (!mayHaveFilter) return { positionals: [], patterns: [] };
  const { buildArgv } = await import('jest');
  const { _: positionals, testPathPatterns = [] } = await buildArgv(args);
  return { positionals: positionals.map(String), patterns: testPathPatterns.map(String) };
}

/**
 * The files that a filter selects. As in Jest, it is a path, a part of one, or a regular expression that ignores case.
 *
 * @param {string} filter
 * @param {string[]} files relative to the current folder
 * @returns {string[]}
 */
export function selectedBy(filter, files) {
  const pattern = isAbsolute(filter) ? relative(process.cwd(), filter) : filter.replace(/^\.[\\/]/, '');
  const expression = new RegExp(pattern.replaceAll(sep, '/'), 'i');
  return files.filter((file) => expression.test(file.replaceAll(sep, '/')));
}
