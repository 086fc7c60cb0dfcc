// The root package, installed from its tarball into an empty project. The suite `install` tries the other ways to install it.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from '@jest/globals';
import {
  binOf,
  commands,
  expectStatedSize,
  installTimeoutMs,
  npmInstall,
  packRoot,
  printed,
  run,
  tryCommands,
  tryLibraries,
  writeProgram,
} from '../support/installed-package.mjs';
import { examplePrograms, tryExample, tryReadmeProgram, tryTokensScript } from './installed-examples.mjs';
import { Editor } from '../support/editor.mjs';
import { danglingReferences, textsIn } from '../support/installed-pages.mjs';
import { repository, shippedWorkspaces } from '../../tools/build/shipped.mjs';

const root = JSON.parse(readFileSync(join(repository, 'package.json'), 'utf8'));

test('the root package has the commands and exactly the third-party dependencies of its workspaces', () => {
  const needed = shippedWorkspaces().flatMap(({ manifest }) => Object.entries(manifest.dependencies ?? {}));
  const list = (entries) => [...new Set(entries.map((entry) => entry.join('@')))].sort();
  expect(list(Object.entries(root.dependencies))).toEqual(list(needed.filter(([name]) => !name.startsWith('@synod/'))));
  expect(Object.keys(root.bin).sort()).toEqual(commands.toSorted());
});

describe('installed from the tarball (large)', () => {
  let project;
  beforeAll(async () => {
    project = await npmInstall([packRoot()]);
  }, installTimeoutMs);

  test('the package has the size that the manual states', () => expectStatedSize(project, 'synod'));

  test('a typed program uses replica, client and kv, which share one SynodError, and every entry point loads', () =>
    tryLibraries(project));

  test('all declarations compile without their internal members', async () => {
    const installed = join(project, 'node_modules', 'synod');
    const files = [...textsIn(installed, /\.d\.ts$/).keys()];
    const types = ['--types', 'node', '--typeRoots', join(repository, 'node_modules', '@types')];
    const options = ['--noEmit', '--strict', '--module', 'nodenext', '--target', 'es2023', ...types];
    writeFileSync(join(project, 'declarations.txt'), files.join('\n'));
    await run(join(binOf(repository), 'tsc'), [...options, `@${join(project, 'declarations.txt')}`], installed);
  });

  // Those that do are private to the terminal UI, whose `files` leaves them out.
  test('no declaration needs the types of React, which are not installed', () => {
    const declarations = [...textsIn(join(project, 'node_modules', 'synod'), /\.d\.ts$/)];
    const needingReact = declarations.filter(([, text]) => /(from |import\()['"](react|ink)['"/]/.test(text));
    expect(needingReact.map(([file]) => file)).toEqual([]);
  });

  test('the commands work in the project', () => tryCommands(binOf(project)));

  test.each(examplePrograms)('examples/%s runs in the project', (program) => tryExample(project, program));

  test('examples/tokens.sh runs in the project', () => tryTokensScript(project));

  test("the README's program prints what the README shows", () => tryReadmeProgram(project));

  describe('the manual', () => {
    const installed = () => join(project, 'node_modules', 'synod');

    test('has every page that is cited, and every file that a page links to', () => {
      expect(danglingReferences(installed())).toEqual([]);
    });

    test.each(['kv', 'replica', 'client'])('has the README of %s, with the import that works here', (name) => {
      const pages = textsIn(installed(), /\.md$/);
      expect(pages.get(`packages/${name}/README.md`)).toContain(`from 'synod/${name}'`);
      expect(pages.get('docs/README.md')).toContain(`](../packages/${name}/README.md`);
    });

    test('has no example in a page or a comment that imports a workspace', () => {
      const inPages = [...textsIn(installed(), /\.md$/).values()].join('\n');
      const inDeclarations = [...textsIn(installed(), /\.d\.ts$/).values()].join('\n');
      expect(inPages.match(/from '@synod\/.*/g)).toBeNull();
      expect(inDeclarations.match(/^ *\* .*from '@synod\/.*/gm)).toBeNull();
    });
  });

  describe('an editor', () => {
    const imports = `
      import { connect } from 'synod/client';
      import { openKv } from 'synod/kv';
      import { startReplica } from 'synod/replica';`;
    const fixed = "cluster: 'c', id: 'S1', servers: [], dataDirectory: 'data'";
    const instance = "cluster: 'c', address: 'a:1', discover: 'a', dataDirectory: 'data'";
    let editor;
    beforeAll(() => {
      editor = new Editor(project);
    });

    test.each([
      ['openKv({ ‸ })', ['shared', 'dataDirectory', 'endpoints', 'memory']],
      ["openKv({ dataDirectory: 'data', ‸ })", ['shared', 'quotaBytes']],
      ["openKv({ dataDirectory: 'data', sh‸ })", ['shared']],
      [`openKv({ ${fixed}, ‸ })`, ['shared']],
      [`openKv({ ${instance}, ‸ })`, ['shared', 'voters']],
      ['startReplica({ ‸ })', ['servers', 'join', 'discover']],
      ['connect({ ‸ })', ['servers', 'tls']],
    ])('completes %s with %j', (call, options) => {
      expect(editor.completions(imports + call)).toEqual(expect.arrayContaining(options));
    });

    test.each([
      ['shard', "openKv({ dataDirectory: 'data', shard: true })"],
      ['quotaByte', "openKv({ dataDirectory: 'data', shared: true, quotaByte: 1 })"],
      ['quotaByte', 'openKv({ memory: true, quotaByte: 1 })'],
      ['voter', `openKv({ ${instance}, voter: 3 })`],
      ['usr', "openKv({ endpoints: 'a:1', usr: 'me' })"],
      ['lerner', `startReplica({ ${fixed}, apply: (n: number) => n, lerner: true })`],
    ])('names the misspelt %s in %s', (option, call) => {
      const errors = editor.errors(imports + call);
      expect(errors).toEqual([expect.stringContaining(`'${option}' does not exist`)]);
      expect(errors[0]).not.toMatch(/TlsMayBeOff|not assignable/);
    });

    test.each([
      ["open‸Kv({ dataDirectory: 'data' })", "from 'synod/kv'"],
      ["openKv({ dataDirectory: 'data', sha‸red: true })", 'One of the processes'],
      ['start‸Replica', "from 'synod/replica'"],
      ['con‸nect', "from 'synod/client'"],
    ])('explains %s with "%s"', (call, text) => {
      expect(editor.hover(imports + call)).toContain(text);
    });

    test('finds the types in the signatures of the store', () => {
      const names = 'SharedOptions, CallOptions, Logger';
      expect(editor.errors(`import type { ${names} } from 'synod/kv';`)).toEqual([]);
    });

    test('gives a store a replica only if it cannot be shared, and keeps the type of its options', () => {
      const program = `
        declare const perhaps: true | undefined;
        declare const settings: { dataDirectory: string; shared: string };
        declare const options: Parameters<typeof openKv>[0];
        (await openKv({ dataDirectory: 'data' })).replica;
        (await openKv(settings)).replica;
        // @ts-expect-error
        (await openKv({ dataDirectory: 'data', shared: true })).replica;
        // @ts-expect-error
        (await openKv({ dataDirectory: 'data', shared: perhaps })).replica;
        // @ts-expect-error
        await openKv({ shared: true });
        if (!('endpoints' in options)) options.cluster.length;`;
      expect(editor.errors(imports + program)).toEqual([]);
    });

    test.each(['(await openKv({ memory: true })).replica', `(await startReplica({ ${fixed}, apply() {} }))`])(
      'offers no internal member of %s',
      (replica) => {
        const offered = editor.completions(`${imports}${replica}.‸`);
        expect(offered).toContain('status');
        expect(offered).not.toContain('additions');
        expect(offered).not.toContain('backupPages');
      },
    );
  });

  test('a CommonJS bundle starts a replica and submits a command', async () => {
    await writeProgram(project);
    const external = ['--external:classic-level', '--external:fs-native-extensions'];
    const options = ['--bundle', '--platform=node', '--format=cjs', '--outfile=bundle.cjs', ...external];
    await run(join(binOf(repository), 'esbuild'), ['main.ts', ...options], project);
    expect(await run('node', ['bundle.cjs', 'bundle-data'], project)).toBe(printed);
  });
});
