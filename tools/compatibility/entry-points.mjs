// The packages of a built checkout, and what programs can import from them.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * @param {string} checkout
 * @returns {{ folder: string, name: string, bin?: Record<string, string>,
 *   exports?: Record<string, string | { types: string, default: string }> }[]}
 */
export function packagesOf(checkout) {
  const parents = ['packages', 'apps'].map((name) => join(checkout, name)).filter(existsSync);
  return parents
    .flatMap((parent) => readdirSync(parent).map((name) => join(parent, name)))
    .filter((folder) => existsSync(join(folder, 'package.json')))
    .map((folder) => ({ ...JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')), folder }));
}

/**
 * The public entry points. One without conditions is a worker or a data file. A worker has exports like any other
 * module, because TypeScript finds the declarations beside its code, but importing it may start its work.
 *
 * @param {string} checkout
 * @returns {{ entry: string, file: string, declarations: string | undefined, isWorker: boolean }[]}
 */
export function entryPointsOf(checkout) {
  return packagesOf(checkout).flatMap(({ folder, name, exports = {} }) =>
    Object.entries(exports).flatMap(([subpath, target]) => {
      const hasConditions = typeof target !== 'string';
      const file = join(folder, hasConditions ? target.default : target);
      if (subpath.startsWith('./internal/') || !existsSync(file)) return [];
      const isWorker = !hasConditions && file.endsWith('.js');
      let declarations;
      if (hasConditions) declarations = join(folder, target.types);
      if (isWorker) declarations = file.replace(/\.js$/, '.d.ts');
      return { entry: name + subpath.slice(1), file, declarations, isWorker };
    }),
  );
}
