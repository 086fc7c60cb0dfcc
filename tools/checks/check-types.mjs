// `node tools/checks/check-types.mjs [folder]`: type-checks the JavaScript in tools/, except tests, the users' projects in toolchains/ and the files in untyped.txt.
// A tsconfig cannot do this, because `checkJs` also reports errors in every file that a checked file imports.
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';

const root = fileURLToPath(new URL('../..', import.meta.url));
const folder = resolve(process.argv[2] ?? join(root, 'tools'));
const untyped = readFileSync(join(folder, 'untyped.txt'), 'utf8').match(/^[^#\s]+/gm) ?? [];

const config = {
  extends: join(root, 'tsconfig.base.json'),
  compilerOptions: {
    allowJs: true,
    checkJs: true,
    noEmit: true,
    composite: false,
    typeRoots: [join(root, 'node_modules/@types')],
  },
  include: ['**/*.mjs', '**/*.cjs', '**/*.js'],
  exclude: ['**/*.test.*', 'toolchains', ...untyped],
};
const { fileNames, options, errors } = ts.parseJsonConfigFileContent(config, ts.sys, folder);
const host = ts.createCompilerHost(options);
const program = ts.createProgram(fileNames, options, host);
const diagnostics = fileNames.flatMap((name) => {
  const file = program.getSourceFile(name);
  return [...program.getSyntacticDiagnostics(file), ...program.getSemanticDiagnostics(file)];
});
diagnostics.push(...errors, ...program.getOptionsDiagnostics());

process.stdout.write(ts.formatDiagnostics(diagnostics, host));
process.exitCode = diagnostics.length === 0 ? 0 : 1;
