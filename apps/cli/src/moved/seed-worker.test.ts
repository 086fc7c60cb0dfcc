import { expect, test } from '@jest/globals';
import { runSeeds } from './seed-worker.js';

test('`runSeeds` returns its report at once, as it was released', () => {
  const report = runSeeds({ system: 'register', from: 1, to: 1, options: {} });
  expect(report).toMatchObject({ kind: 'done', coverage: { seeds: 1 } });
});
