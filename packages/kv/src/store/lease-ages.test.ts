import assert from 'node:assert/strict';
import { buffer } from 'node:stream/consumers';
import { expect, jest, test } from '@jest/globals';
import fc from 'fast-check';
import { knownLevel, type Command } from './commands.js';
import { KvMachine } from './kv-machine.js';

function leaseCommand(type: 'leaseGrant' | 'leaseKeepAlive' | 'leaseRevoke', ID: bigint): Command {
  return { type, request: { ID, TTL: 9n }, quotaBytes: 1e6 } as Command;
}

test('a replay gives the leases the ages that they first had, also in a snapshot that is taken during it', async () => {
  const step = fc.record({
    type: fc.constantFrom('age', 'age', 'leaseGrant', 'leaseKeepAlive', 'leaseRevoke'),
    id: fc.bigInt(1n, 4n),
    ms: fc.nat(60_000),
  });
  const property = fc.asyncProperty(fc.array(step, { minLength: 40 }), async (steps) => {
    const live = new KvMachine();
    const replayed = new KvMachine();
    replayed.beginReplay();
    for (const machine of [live, replayed]) machine.apply({ type: 'enable', level: knownLevel }, { index: 1 });
    for (const [place, { type, id, ms }] of steps.entries()) {
      const command = type === 'age' ? { type, since: live.state.agedAt!, ms } : leaseCommand(type, id);
      for (const machine of [live, replayed]) machine.apply(command, { index: place + 2 });
      if (place === 20) assert.deepEqual(await buffer(replayed.snapshot()), await buffer(live.snapshot()));
    }
    replayed.endReplay();
    assert.deepEqual(replayed.state.leases, live.state.leases);
  });
  await fc.assert(property, { seed: 1, numRuns: 50 });
});

test('a replay walks over the leases once, however often they have aged', () => {
  const machine = new KvMachine();
  machine.beginReplay();
  machine.apply(leaseCommand('leaseGrant', 1n), { index: 1 });
  machine.apply({ type: 'enable', level: knownLevel }, { index: 2 });
  const walks = jest.spyOn(machine.state.leases, 'values');
  for (let since = 2; since < 102; since++) machine.apply({ type: 'age', since, ms: 10 }, { index: since + 1 });
  machine.endReplay();
  expect(walks).toHaveBeenCalledTimes(1);
  expect(machine.state.leases.get(1n)!.ageMs).toBe(1_000);
});
