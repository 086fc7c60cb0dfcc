import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { execute } from '@synod/simulator';
import { replicaSystem } from '../src/simulation/index.js';

// S4 restores the snapshot of the spoiled S5 while S1 and S5 dispute a block. The healthy S3 joins later.
test('a copy of a disputed state does not outvote a server that joins later', () => {
  const text = readFileSync(new URL('copy-of-a-disputed-state.json', import.meta.url), 'utf8');
  expect(() => execute(replicaSystem, JSON.parse(text) as ReturnType<typeof replicaSystem.plan>)).not.toThrow();
});
