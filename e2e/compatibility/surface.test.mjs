// Programs keep working: nothing that was released is gone from the packages, the commands or the protos.
import { spawnSync } from 'node:child_process';
import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, describe, expect, test } from '@jest/globals';
import { makeWorkspace } from '../../tools/checks/fixture.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));
const workspaces = [];
afterEach(() => workspaces.splice(0).forEach(({ dispose }) => dispose()));

function workspace(files) {
  workspaces.push(makeWorkspace(files));
  return workspaces.at(-1).root;
}

function run(program, ...args) {
  const { status, stdout, stderr } = spawnSync(process.execPath, [program, ...args], { cwd: root, encoding: 'utf8' });
  return { status, lines: (stdout + stderr).split('\n').filter(Boolean) };
}

describe('the public surface', () => {
  const surface = (...args) => run('tools/compatibility/surface.mjs', ...args);

  test('still has every line of the report', () => {
    expect(surface()).toEqual({ status: 0, lines: [] });
  });

  /** A checkout whose packages are given as `{ name: [declarations, code] }`; the package `a` has the bin `tool`. */
  function checkout(packages, commands) {
    const exports = { '.': { types: './index.d.ts', default: './index.js' } };
    const files = Object.entries(packages).flatMap(([name, [declarations, code]]) => [
      [
        `packages/${name}/package.json`,
        { name: `@synod/${name}`, type: 'module', exports, bin: name === 'a' ? { tool: 'tool.js' } : {} },
      ],
      [`packages/${name}/index.d.ts`, declarations],
      [`packages/${name}/index.js`, code],
    ]);
    const folder = workspace({
      ...Object.fromEntries(files),
      'packages/a/tool.js': `import { Command, Option } from 'commander'; const tool = new Command(); ${commands}; tool.parse();`,
    });
    symlinkSync(join(root, 'node_modules/commander'), join(folder, 'node_modules/commander'));
    return folder;
  }

  test('survives moves and renames with aliases; what is gone is named, and an update does not drop it (large)', () => {
    const report = join(workspace({}), 'surface.txt');
    const check = (folder, ...more) => surface('--checkout', folder, '--report', report, ...more);
    const released = checkout(
      {
        a: [
          `export class Door { open(how: { mode: 'fast' | 'safe'; wait?: number }): void; close(): void; size: number }
           export const limit: number; export function start(): void;`,
          'export class Door {} export const limit = 1; export function start() {}',
        ],
      },
      "tool.command('run').option('--fast').option('--out <file>')",
    );
    expect(check(released, '--update')).toEqual({ status: 0, lines: [] });

    const refactored = checkout(
      {
        a: Array(2).fill("export { Gate, Gate as Door, limit, start } from '@synod/b';"),
        b: [
          `export type Mode = 'fast' | 'safe' | 'new'; export interface How { mode: Mode; wait?: number }
           export class Base { close(): void; get size(): number } export class Gate extends Base { open(how: How): void }
           export const limit: number; export function start(when?: number): void;`,
          'export class Base {} export class Gate {} export const limit = 1; export function start() {}',
        ],
      },
      "tool.command('play').alias('run').addOption(new Option('--fast').hideHelp()).option('--out <path>')",
    );
    expect(check(refactored)).toEqual({ status: 0, lines: [] });

    const broken = checkout(
      {
        a: [
          `export class Door { open(how: { mode: 'fast'; wait: number }): void; private size }
           export const limit: number; export const added: number;`,
          'export class Door {} export const added = 1;',
        ],
      },
      "tool.command('run').option('--out <file>')",
    );
    const before = readFileSync(report, 'utf8').split('\n');
    expect(check(broken, '--update')).toEqual({
      status: 1,
      lines: [
        'gone: @synod/a type Door.close()',
        'gone: @synod/a type Door.open(0).mode="safe"',
        'gone: @synod/a type Door.open(0).wait?',
        'gone: @synod/a type Door.size',
        'gone: @synod/a value limit',
        'gone: @synod/a value start',
        'gone: @synod/a value start()',
        'gone: command tool run --fast',
      ],
    });
    expect(readFileSync(report, 'utf8').split('\n')).toEqual(
      expect.arrayContaining([...before, '@synod/a value added']),
    );
  });

  test('leaves out what is marked as internal, and misses a recorded name that gets the mark (large)', () => {
    const report = join(workspace({}), 'surface.txt');
    const withDeclarations = (declarations) => checkout({ a: [declarations, 'export {};'] }, '');
    const released = withDeclarations(`
      export interface Door {
        size: number;
        /** @internal */
        hinge: { angle: number };
      }
      /** @internal */
      export type Latch = 'open';`);
    expect(surface('--checkout', released, '--report', report, '--update')).toEqual({ status: 0, lines: [] });
    const recordedTypes = readFileSync(report, 'utf8').match(/^@synod\/a .*/gm);
    expect(recordedTypes).toEqual(['@synod/a type Door', '@synod/a type Door.size']);

    const marked = withDeclarations(`
      export interface Door {
        /** @internal */
        size: number;
      }`);
    expect(surface('--checkout', marked, '--report', report)).toEqual({
      status: 1,
      lines: ['gone: @synod/a type Door.size'],
    });
  });

  test('includes the exports of a worker, which is not started (large)', () => {
    const report = join(workspace({}), 'surface.txt');
    const withWorker = (declarations) =>
      workspace({
        'packages/a/package.json': { name: '@synod/a', type: 'module', exports: { './worker': './worker.js' } },
        'packages/a/worker.d.ts': declarations,
        'packages/a/worker.js': "throw new Error('started');",
      });
    const released = withWorker('export const limit: number; export type Task = number;');
    expect(surface('--checkout', released, '--report', report, '--update')).toEqual({ status: 0, lines: [] });
    expect(surface('--checkout', withWorker('export {};'), '--report', report)).toEqual({
      status: 1,
      lines: ['gone: @synod/a/worker type Task', 'gone: @synod/a/worker value limit'],
    });
  });
});

describe('the protos', () => {
  const breaking = (folder) =>
    run('node_modules/@bufbuild/buf/bin/buf', 'breaking', folder, '--against', 'tools/compatibility/protos.binpb');

  test('break nothing that was released', () => {
    expect(breaking('proto')).toEqual({ status: 0, lines: [] });
  });

  test('are refused if a field gets another number', () => {
    const folder = join(workspace({}), 'proto');
    cpSync(join(root, 'proto'), folder, { recursive: true });
    const file = join(folder, 'synod/ledger/v1/reports.proto');
    writeFileSync(file, readFileSync(file, 'utf8').replace('bytes hash = 3;', 'bytes hash = 999;'));
    expect(breaking(folder)).toEqual({ status: 100, lines: [expect.stringMatching(/"hash".* was deleted/)] });
  });
});
