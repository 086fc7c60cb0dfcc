import { expect, test } from '@jest/globals';
import { isRunByCi } from './run-by-ci.mjs';
import { largeTag } from './suites.mjs';

const source = `
  // ${largeTag} in a comment moves nothing.
  const sizes = [['few', 1], ['many ${largeTag}', 1000]] as const;
  test('is quick', () => {});
  test(
    \`runs \${seeds} seeds ${largeTag}\`,
    () => {},
  );
  describe('a log ${largeTag}', () => {
    describe.each([3, 5])('of %i servers', () => {
      test('is compacted', () => {});
    });
  });
  describe('a queue', () => {
    test.each(sizes)('takes %s entries', () => {});
    test.each(computed)('survives %s', () => {});
    test(\`is drained\${isBig ? ' ${largeTag}' : ''}\`, () => {});
    (hasEtcd ? test : test.skip)('is copied ${largeTag}', () => {});
  });
`;

test.each([
  ['is quick', true],
  ['runs', false],
  ['is compacted', false],
  ['a queue takes few entries', true],
  ['takes many', false],
  ['takes %s entries', false],
  ['survives %s', true],
  ['is drained', false],
  ['is copied', false],
  ['a queue', false],
  ['in a comment', false],
])('the tag in a name, a block or a row decides whether .ci/run runs "%s": %p', (part, isRun) => {
  expect(isRunByCi('packages/log/src/log.slow.test.ts', part, source)).toBe(isRun);
});

test.each([
  ['packages/log/src/log.test.ts', true],
  ['apps/cli/e2e/log.test.ts', true],
  ['apps/cli/e2e/log.processes.test.ts', false],
  ['e2e/releases/log.test.mjs', false],
])('the suite of %s decides whether .ci/run runs its tests: %p', (file, isRun) => {
  expect(isRunByCi(file, 'is quick', "test('is quick', () => {});")).toBe(isRun);
});
