import { execFileSync } from 'node:child_process';
import { expect, test } from '@jest/globals';
import { flagsFor } from './tune-v8.js';

const ofNode20 = '11.3.244.8-node.38';

test('this V8 knows every flag that it is given', () => {
  const known = execFileSync(process.execPath, ['--v8-options'], { encoding: 'utf8' });
  for (const flag of flagsFor(process.versions.v8, [])) {
    expect(known).toContain(`  --${flag.replace(/^--(no-)?|=.*/g, '')} (`);
  }
});

test('the compiler is tuned only where that was measured', () => {
  expect(flagsFor(ofNode20, [])).toContain('--interrupt-budget=12000');
  expect(flagsFor('12.4.254.21-node.33', [])).toEqual([
    '--heap-growing-percent=200',
    '--no-allocation-site-pretenuring',
  ]);
});

test.each([
  ['--heap-growing-percent=50', '--heap-growing-percent=200'],
  ['--heap_growing_percent=50', '--heap-growing-percent=200'],
  ['--turbo-loop-peeling', '--no-turbo-loop-peeling'],
  ['--max-inlined-bytecode-size=460', '--max-inlined-bytecode-size=120'],
])('what an operator has told Node stands: %s', (told, leftOut) => {
  expect(flagsFor(ofNode20, [told])).toEqual(flagsFor(ofNode20, []).filter((flag) => flag !== leftOut));
});
