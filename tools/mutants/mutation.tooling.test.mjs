import { expect, test } from '@jest/globals';
import { makeWorkspace } from '../checks/fixture.mjs';
import { typeErrorsOf } from './mutants.mjs';
import { mutated, mutationOption, replaceOnce } from './mutation.mjs';
import transform from '../jest/transform.mjs';

const mutation = { file: '/package/src/sum.ts', find: 'a + b', replace: 'a - b' };
const source = 'export const sum = (a: number, b: number) => a + b;';
const [, option] = mutationOption(mutation);
const globals = JSON.parse(option);

test('without a mutation every source stays as it is', () => {
  expect(mutated(source, mutation.file, {})).toBe(source);
});

test('a mutation changes its file alone', () => {
  expect(mutated(source, mutation.file, globals)).toContain('a - b');
  expect(mutated(source, '/package/src/other.ts', globals)).toBe(source);
});

test.each([
  ['does not occur', 'a * b', 0],
  ['occurs twice', 'number', 2],
])('a text that %s is an error: the mutation no longer fits its file', (_case, find, times) => {
  expect(() => replaceOnce(source, { find, replace: 'x' })).toThrow(`found ${times} times instead of once: ${find}`);
});

test("Jest's cache never gives out the source of another mutation", () => {
  const transformer = transform.createTransformer({ jsc: { parser: { syntax: 'typescript' } } });
  const details = { config: {}, configString: '{}', instrument: false, supportsStaticESM: true };
  const mutating = { ...details, config: { globals } };
  const key = (it) => transformer.getCacheKey(source, mutation.file, it);
  expect(key(mutating)).not.toBe(key(details));
  expect(transformer.process(source, mutation.file, mutating).code).toContain('a - b');
});

test('a mutant that calls a missing method has a type error; one that leaves code unused has none', () => {
  const { root, dispose } = makeWorkspace({
    'package.json': { type: 'module' },
    'counter.ts': `import { show } from './show.js';
      export class Counter { #count = 0; add(step: number) { this.#count += step; show(this); } }`,
    'show.ts': "import type { Counter } from './counter.js'; export const show = (counter: Counter) => {};",
  });
  const mutant = (name, replace) => ({ name, file: 'counter.ts', find: 'this.#count += step;', replace });
  try {
    expect(typeErrorsOf(root, [mutant('sound', 'return;'), mutant('broken', 'this.reset();')])).toEqual([
      "broken: Property 'reset' does not exist on type 'Counter'.",
    ]);
  } finally {
    dispose();
  }
});
