import { expect, test } from '@jest/globals';
import { commands, TestMachine } from '../../test/commands.js';
import { bindImportedRecords } from './record-leases.js';

test('after an import, every unbound lease of a record is bound, a limited number at a time', async () => {
  const machine = new TestMachine();
  const putLeased = (key: string, ID: bigint): void => {
    machine.run({ type: 'leaseGrant', request: { ID, TTL: 600n }, quotaBytes: Infinity });
    machine.run(commands.put(key, '', ID));
  };
  const records = Array.from({ length: 2_500 }, (_, index) => BigInt(index + 1));
  for (const id of records) putLeased(`run-once/ended/mail/${id}`, id);
  putLeased('run-once/job-lock/mail/1', -1n);
  putLeased('run-once/ended/mail/bound', -2n);
  machine.run({ type: 'bind', id: -2n });
  machine.run(commands.put('run-once/ended/mail/kept', '', 0n));
  const bound: bigint[] = [];
  let pending = 0;
  let mostPending = 0;
  await bindImportedRecords(machine.state, async (id) => {
    pending++;
    mostPending = Math.max(mostPending, pending);
    await Promise.resolve();
    pending--;
    bound.push(id);
  });
  expect(bound.toSorted((a, b) => Number(a - b))).toEqual(records);
  expect(mostPending).toBe(1_000);
});
