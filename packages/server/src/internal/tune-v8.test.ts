import { execFileSync } from 'node:child_process';
import { expect, test } from '@jest/globals';
import { flagsToSet, ledgerFlags } from './tune-v8.js';

test('this V8 knows every flag that it is given', () => {
  const known = execFileSync(process.execPath, ['--v8-options'], { encoding: 'utf8' });
  for (const flag of ledgerFlags) {
    expect(known).toContain(`  --${flag.replace(/^--(no-)?|=.*/g, '')} (`);
  }
});

test.each([
  ['--heap-growing-percent=50', '--heap-growing-percent=200'],
  ['--heap_growing_percent=50', '--heap-growing-percent=200'],
  ['--allocation-site-pretenuring', '--no-allocation-site-pretenuring'],
])('a flag that the operator has passed to Node is kept: %s', (given, leftOut) => {
  expect(flagsToSet(ledgerFlags, [given])).toEqual(ledgerFlags.filter((flag) => flag !== leftOut));
});
