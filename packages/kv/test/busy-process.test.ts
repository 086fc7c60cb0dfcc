import { setImmediate as endOfTurn } from 'node:timers/promises';
import { expect, test } from '@jest/globals';
import { openKv } from '../src/open-kv.js';

test('a store in the memory of a busy process answers within the turn of the call', async () => {
  await using kv = await openKv({ memory: true });
  await kv.put('key', 'idle');
  await endOfTurn();
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 250);
  await endOfTurn(); // the store's timers are late in this turn
  const turn = endOfTurn('turn');
  const answer = kv.put('key', 'busy').then(() => 'answer');
  expect(await Promise.race([turn, answer])).toBe('answer');
});
