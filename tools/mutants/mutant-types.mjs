// A mutant that does not type-check usually dies of a TypeError, which says nothing about the test that "killed" it.
// Reads `{ folder, mutants }` as JSON from standard input, and prints one line for each type error.
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { replaceOnce } from './mutation.mjs';

const base = fileURLToPath(new URL('../../tsconfig.base.json', import.meta.url));

const { folder, mutants } = JSON.parse(readFileSync(0, 'utf8'));
for (const line of mutantTypeErrors(folder, mutants)) console.log(line);

/**
 * The type errors in the mutated files of the package in `folder`, one line each.
 *
 * All mutants are checked in one program, each as a copy beside its original. A copy of a class with private members is
 * a different type than the original, so a copy with errors is checked again in the place of its original.
 *
 * @param {string} folder
 * @param {{ name: string, file: string, find: string, replace: string }[]} mutants
 * @returns {string[]}
 */
function mutantTypeErrors(folder, mutants) {
  const { options } = ts.parseJsonConfigFileContent(ts.readConfigFile(base, ts.sys.readFile).config, ts.sys, folder, {
    composite: false,
    declaration: false,
    declarationMap: false,
    noEmit: true,
    allowUnreachableCode: true,
    typeRoots: [resolve(base, '../node_modules/@types')],
  });
  const host = ts.createCompilerHost(options);
  const parsed = new Map();

  /** @param {Map<string, string>} sources */
  function errorsIn(sources) {
    /** @type {ts.CompilerHost['getSourceFile']} */
    const getSourceFile = (path, version) => {
      const source = sources.get(path);
      if (source !== undefined) return ts.createSourceFile(path, source, version);
      if (!parsed.has(path)) parsed.set(path, host.getSourceFile(path, version));
      return parsed.get(path);
    };
    const program = ts.createProgram([...sources.keys()], options, { ...host, getSourceFile });
    return [...sources.keys()].map((path) => {
      const file = program.getSourceFile(path);
      return [...program.getSyntacticDiagnostics(file), ...program.getSemanticDiagnostics(file)];
    });
  }

  const mutated = mutants.map(({ name, file, find, replace }) => {
    const path = resolve(folder, file);
    return { name, path, source: replaceOnce(readFileSync(path, 'utf8'), { find, replace }) };
  });
  const inCopies = errorsIn(new Map(mutated.map(({ path, source }, i) => [`${path}.mutant-${i}.ts`, source])));
  return mutated
    .filter((_, i) => inCopies[i]?.length)
    .flatMap(({ name, path, source }) =>
      errorsIn(new Map([[path, source]]))
        .flat()
        .map(({ messageText }) => `${name}: ${ts.flattenDiagnosticMessageText(messageText, ' ')}`),
    );
}
