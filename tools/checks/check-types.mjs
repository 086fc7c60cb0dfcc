// `node tools/checks/check-types.mjs FOLDER...`: type-checks the JavaScript in these folders, except tests, the users'
// projects that suites copy, and the files in each folder's untyped.txt.
// A tsconfig cannot do this, because `checkJs` also reports errors in every file that a checked file imports.
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';

const root = fileURLToPath(new URL('../..', import.meta.url));
const folders = process.argv.slice(2).map((folder) => resolve(folder));
const within = (/** @type {string[]} */ ...paths) =>
  folders.flatMap((folder) => paths.map((path) => join(folder, path)));
const untyped = folders.flatMap((folder) => {
  const paths = readFileSync(join(folder, 'untyped.txt'), 'utf8').match(/^[^#\s]+/gm) ?? [];
  return paths.map((path) => join(folder, path));
});

const config = {
  extends: join(root, 'tsconfig.base.json'),
  compilerOptions: {
    allowJs: true,
    checkJs: true,
    typeRoots: [join(root, 'node_modules/@types')],
  },
  include: within('**/*.mjs', '**/*.cjs', '**/*.js'),
  exclude: [...within('**/*.test.*', '*/project'), ...untyped],
};
const { fileNames, options, errors } = ts.parseJsonConfigFileContent(config, ts.sys, root);
const host = ts.createCompilerHost(options);
const program = ts.createProgram(fileNames, options, host);
const diagnostics = fileNames.flatMap((name) => {
  const file = program.getSourceFile(name);
  return [...program.getSyntacticDiagnostics(file), ...program.getSemanticDiagnostics(file)];
});
diagnostics.push(...errors, ...program.getOptionsDiagnostics());

process.stdout.write(ts.formatDiagnostics(diagnostics, host));
process.exitCode = diagnostics.length === 0 ? 0 : 1;
