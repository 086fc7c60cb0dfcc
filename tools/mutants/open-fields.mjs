// Loads a second copy of a module, in which a test can read the private fields of every class. The search over orders needs
// that to tell whether two machines are in the same state. A mutant quotes the source as it is written, so the mutation is
// applied first, and the fields are renamed afterwards.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import { build, stop } from 'esbuild';
import { mutated } from './mutation.mjs';

/** The `#` of a private name, where it is declared or used. */
const privateMark = /(?<=[.\s])#(?=[a-z])/g;

/**
 * Bundles a TypeScript module with all that it imports, and returns its exports.
 *
 * @param {URL} entry
 * @returns {Promise<unknown>}
 */
export async function loadWithOpenFields(entry) {
  const { outputFiles } = await build({
    entryPoints: [fileURLToPath(entry)],
    bundle: true,
    write: false,
    platform: 'node',
    format: 'cjs',
    conditions: ['@synod/source'],
    logLevel: 'silent',
    plugins: [{ name: 'open-fields', setup: renameFields }],
  });
  await stop();
  const module = { exports: {} };
  const evaluate = new Function('module', 'require', outputFiles[0]?.text ?? '');
  evaluate(module, createRequire(entry));
  return module.exports;
}

/**
 * Gives the fields of each file a prefix of their own, because a class and its subclass may use the same private name.
 *
 * @param {import('esbuild').PluginBuild} bundler
 */
function renameFields(bundler) {
  let files = 0;
  bundler.onLoad({ filter: /\.ts$/ }, ({ path }) => {
    const source = mutated(readFileSync(path, 'utf8'), path, globalThis);
    files++;
    return { contents: source.replaceAll(privateMark, `_${files}_`), loader: 'ts' };
  });
}
