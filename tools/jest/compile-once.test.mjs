import { spawnSync } from 'node:child_process';
import { expect, test } from '@jest/globals';
import { nodeFlags } from './command.mjs';

/** Runs a program in a process of its own, in which `commonJs` and `esModule` compile as Jest does. Returns its result. */
function resultOf(program) {
  const source = `
    import v8 from 'node:v8';
    import vm from 'node:vm';
    import { compileOnce } from '${new URL('./compile-once.mjs', import.meta.url)}';
    compileOnce();
    const imports = [];
    const importer = (name) => () => { imports.push(name); return import('node:os'); };
    const commonJs = (text, name) => {
      const options = { filename: 'a.cjs', parsingContext: vm.createContext({ name }), importModuleDynamically: importer(name) };
      return vm.compileFunction(text, ['given'], options)('given');
    };
    const esModule = async (text, name) => {
      const options = { identifier: 'a.mjs', context: vm.createContext({ name }), importModuleDynamically: importer(name) };
      const module = new vm.SourceTextModule(text, { ...options, initializeImportMeta: (meta) => { meta.name = name; } });
      await module.link(() => {});
      await module.evaluate();
      return module.namespace.default;
    };
    console.log(JSON.stringify(await (async () => { ${program} })()));`;
  const { stdout, stderr } = spawnSync(process.execPath, [...nodeFlags, '--input-type=module', '-e', source]);
  expect(String(stderr)).toBe('');
  return JSON.parse(String(stdout));
}

test('code that was compiled for one context runs with the globals of the next', () => {
  const program = `
    const texts = ['return given + name;', 'export default import.meta.name + name;'];
    return [commonJs(texts[0], 'A'), commonJs(texts[0], 'B'), await esModule(texts[1], 'A'), await esModule(texts[1], 'B')];`;
  expect(resultOf(program)).toEqual(['givenA', 'givenB', 'AA', 'BB']);
});

test('a file that has changed, as by a mutation, is compiled again, even if its length is the same', () => {
  const program = `return [
    commonJs('return 1;', 'A'), commonJs('return 2;', 'B'),
    await esModule('export default 1;', 'A'), await esModule('export default 2;', 'B')];`;
  expect(resultOf(program)).toEqual([1, 2, 1, 2]);
});

test('each context answers its own dynamic imports', () => {
  const program = `
    for (const name of ['A', 'B']) await commonJs('return import("x");', name);
    for (const name of ['C', 'D']) await esModule('await import("x");', name);
    return imports;`;
  expect(resultOf(program)).toEqual(['A', 'B', 'C', 'D']);
});

test('a module loads again after a flag of V8 was set', () => {
  const program = `
    await esModule('export default name;', 'A');
    v8.setFlagsFromString('--expose-gc');
    return esModule('export default name;', 'B');`;
  expect(resultOf(program)).toBe('B');
});

test('a stack trace of CommonJS names the right line and column', () => {
  const program = `return commonJs('\\n  return new Error().stack;', 'A');`;
  expect(resultOf(program)).toContain('a.cjs:2:10');
});
