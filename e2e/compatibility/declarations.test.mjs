// A program without `skipLibCheck` checks our declarations too. This test needs no tarball, so it runs for every change.
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { withoutInternalMembers } from '../../tools/build/packed-declarations.mjs';
import { repository, shippedWorkspaces } from '../../tools/build/shipped.mjs';
import { entryPointsOf } from '../../tools/compatibility/entry-points.mjs';
import { npmIn } from '../support/checkouts.mjs';

const ts = createRequire(import.meta.url)('typescript');

const isOurs = (file) => file.endsWith('.d.ts') && !file.includes('/node_modules/');

/** npm only lists the files here, and changes none. */
function shippedDeclarations() {
  const args = ['pack', '--workspaces', '--dry-run', '--json', '--ignore-scripts'];
  const reports = Object.values(JSON.parse(npmIn(repository, ...args)));
  return shippedWorkspaces().flatMap(({ folder, manifest }) => {
    const { files } = reports.find(({ name }) => name === manifest.name);
    return files.filter(({ path }) => /^dist\/.*\.d\.ts$/.test(path)).map(({ path }) => join(folder, path));
  });
}

test('all shipped declarations compile without their internal members', () => {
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
  const program = ts.createProgram(shippedDeclarations(), options, host);
  const files = program.getSourceFiles().filter(({ fileName }) => isOurs(fileName));
  const errors = files.flatMap((file) => program.getSemanticDiagnostics(file));
  expect(files.length).toBeGreaterThan(entryPointsOf(repository).length);
  expect(ts.formatDiagnostics(errors, host)).toBe('');
});
