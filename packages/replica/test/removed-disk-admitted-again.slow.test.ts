import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { execute } from '@synod/simulator';
import { instancesSystem } from '../src/simulation/index.js';

// S2 never hears of its admission, and is removed. A restarted leader admits its disk again. Old answers then tell S2 of
// its first admission and of the removal.
test('an instance whose disk is admitted again, and then learns of its removal, rejoins on an empty disk', () => {
  const text = readFileSync(new URL('removed-disk-admitted-again.json', import.meta.url), 'utf8');
  const { answers } = execute(instancesSystem, JSON.parse(text) as ReturnType<typeof instancesSystem.plan>);
  expect(answers['rejoined']).toBeGreaterThan(0);
});
