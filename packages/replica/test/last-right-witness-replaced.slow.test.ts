import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { execute } from '@synod/simulator';
import { instancesSystem } from '../src/simulation/index.js';

// There is no digest. S1 and S5 restore the snapshot of the spoiled S3, which only S2 disputes. The healthy S4 joins
// later, and is outvoted once S2 has been replaced on an empty disk.
test('the simulation lets copies of a wrong state outvote a later server once no member disputes their origin', () => {
  const text = readFileSync(new URL('last-right-witness-replaced.json', import.meta.url), 'utf8');
  expect(() => execute(instancesSystem, JSON.parse(text) as ReturnType<typeof instancesSystem.plan>)).not.toThrow();
});
