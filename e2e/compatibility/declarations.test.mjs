// A program without `skipLibCheck` checks our declarations too. This test needs no tarball, so it runs for every change.
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { withoutInternalMembers } from '../../tools/build/packed-declarations.mjs';
import { repository } from '../../tools/build/shipped.mjs';
import { entryPointsOf } from '../../tools/compatibility/entry-points.mjs';

const ts = createRequire(import.meta.url)('typescript');

const isOurs = (file) => file.endsWith('.d.ts') && !file.includes('/node_modules/');

test('the declarations of the entry points compile without their internal members', () => {
  const options = {
    strict: true,
    module: ts.ModuleKind.NodeNext,
    target: ts.ScriptTarget.ES2023,
    types: ['node'],
    typeRoots: [join(repository, 'node_modules/@types')],
  };
  const host = ts.createCompilerHost(options);
  host.readFile = (file) => {
    const text = ts.sys.readFile(file);
    return isOurs(file) ? withoutInternalMembers(text) : text;
  };
  const entries = entryPointsOf(repository).flatMap(({ declarations }) => declarations ?? []);
  const program = ts.createProgram(entries, options, host);
  const files = program.getSourceFiles().filter(({ fileName }) => isOurs(fileName));
  const errors = files.flatMap((file) => program.getSemanticDiagnostics(file));
  expect(files.length).toBeGreaterThan(entries.length);
  expect(ts.formatDiagnostics(errors, host)).toBe('');
});
