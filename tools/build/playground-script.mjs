// Bundles the playground's code for a browser. Only in this bundle can a rule of a protocol be switched off.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { replaceOnce } from '../mutants/mutation.mjs';
import { repository } from './shipped.mjs';

export const sources = join(repository, 'apps', 'playground', 'src');
const standIns = ['buffer', 'crypto', 'util'];

/**
 * One line for each rule of `apps/playground/src/run/rules.ts`. While the rule is on, the line does what it did before.
 * No assertion is removed.
 */
const patches = [
  {
    file: 'packages/register/src/coordinator/reader.ts',
    find: 'if (highest && !round.isUnanimous) this.impose(round, highest, effects, now);',
    replace: "if (highest && !round.isUnanimous && !isOff('write-back')) this.impose(round, highest, effects, now);",
  },
  {
    file: 'packages/paxos/src/acceptor/acceptor.ts',
    find: 'if (compareBallots(ballot, this.#promised) < 0) return false;',
    replace: `if (compareBallots(ballot, this.#promised) < 0) {
      if (!isOff('keep-promise')) return false;
      this.#promised = noBallot;
    }`,
  },
  {
    file: 'packages/paxos/src/proposer/attempt.ts',
    find: "if (highest) return { kind: 'accepted', block: highest.block };",
    replace: "if (highest && !isOff('adopt-block')) return { kind: 'accepted', block: highest.block };",
  },
  {
    file: 'packages/paxos/src/acceptor/acceptor.ts',
    find: "effects.put(paxosKeys.promised, { kind: 'promised', ballot, height });",
    replace: `if (isOff('store-promise')) unwrittenPromises.set(effects, ballot);
    else effects.put(paxosKeys.promised, { kind: 'promised', ballot, height });`,
  },
];

/**
 * Fails the build if one of the lines has changed, or if its file is no longer in the bundle.
 *
 * @type {import('esbuild').Plugin}
 */
const ruleSwitches = {
  name: 'rule-switches',
  setup(bundler) {
    const unapplied = new Set(patches);
    const importOfSwitch = `import { isOff, unwrittenPromises } from ${JSON.stringify(join(sources, 'run', 'rules.ts'))};`;
    bundler.onLoad({ filter: /\.ts$/ }, ({ path }) => {
      const own = patches.filter(({ file }) => join(repository, file) === path);
      if (own.length === 0) return undefined;
      let source = readFileSync(path, 'utf8');
      for (const patch of own) {
        source = replaceOnce(source, patch);
        unapplied.delete(patch);
      }
      return { contents: importOfSwitch + source, loader: 'ts' };
    });
    bundler.onEnd(() => ({
      errors: [...unapplied].map(({ file }) => ({ text: `the playground cannot patch ${file}` })),
    }));
  },
};

/**
 * Other modules of Node, and the libraries that need them, are imported only by code that the page does not use.
 *
 * @type {import('esbuild').Plugin}
 */
const withoutNode = {
  name: 'without-node',
  setup(bundler) {
    bundler.onResolve({ filter: /^(node:|tinypool$|@synod\/cluster)/ }, ({ path }) => {
      const name = path.replace('node:', '');
      if (standIns.includes(name)) return { path: join(sources, 'stand-ins', `${name}.ts`) };
      return { path, external: true, sideEffects: false };
    });
  },
};

/** @param {string} entry the absolute path of a module of the playground */
export function bundleScript(entry) {
  return build({
    entryPoints: [entry],
    absWorkingDir: repository,
    bundle: true,
    minify: true,
    format: 'esm',
    target: 'es2023',
    conditions: ['@synod/source'],
    define: { 'process.env.NODE_ENV': '"production"' },
    inject: [join(sources, 'stand-ins', 'buffer.ts')],
    plugins: [withoutNode, ruleSwitches],
    legalComments: 'none',
    metafile: true,
    write: false,
  });
}
