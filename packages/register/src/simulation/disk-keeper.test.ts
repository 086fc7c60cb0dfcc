import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { execute } from '@synod/simulator';
import { registerSystem } from './register-system.js';

test('the empty disk of a node without keys is left running, and later gets keys', () => {
  const text = readFileSync(new URL('../../test/empty-disk-without-keys.json', import.meta.url), 'utf8');
  const schedule = JSON.parse(text) as ReturnType<typeof registerSystem.plan>;
  expect(execute(registerSystem, schedule).answers['applied']).toBeGreaterThan(2);
});
