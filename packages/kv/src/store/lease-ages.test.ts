import assert from 'node:assert/strict';
import { buffer } from 'node:stream/consumers';
import { expect, jest, test } from '@jest/globals';
import { commands, seeded, TestMachine } from '../../test/commands.js';
import { pb } from '../protocol/protocol.js';
import { knownLevel, type Command } from './commands.js';
import { writeSnapshot, type Lease } from './state.js';

/** A machine beside a model of its leases, in which each `age` command visits every lease. */
class ModelledMachine extends TestMachine {
  #model = new Map<bigint, Lease>();

  async runAndCompare(command: Command): Promise<void> {
    const isAgeing = command.type === 'age' && command.since === this.state.agedAt && !this.state.import?.copy;
    this.run(command);
    const { state } = this;
    const copy = state.import?.copy;
    const leases = new Map<bigint, Lease>();
    for (const { id, ttl, renewal, keys, isBound = false } of (copy ?? state).leases.values()) {
      let ageMs = renewal === this.index ? 0 : this.#model.get(id)!.ageMs!;
      if (isAgeing && renewal < command.since) ageMs += command.ms;
      leases.set(id, { id, ttl, renewal, keys, isBound, ageMs });
    }
    this.#model = leases;
    const modelled = copy
      ? { ...state, import: { ...state.import!, copy: { ...copy, leases } } }
      : { ...state, leases };
    assert.deepEqual(await buffer(this.snapshot()), await buffer(writeSnapshot(modelled)));
  }
}

const enable: Command = { type: 'enable', level: knownLevel };

function importCommand(step: number, fields: Partial<pb.ImportRequest> = {}): Command {
  return { type: 'import', request: pb.ImportRequest.create({ id: 1n, step, ...fields }), quotaBytes: 1e6 };
}

const importOfTwoLeases: Command[] = [
  importCommand(0),
  importCommand(1, { leases: [{ ID: 1n, TTL: 9n }] }),
  importCommand(2, { leases: [{ ID: 2n, TTL: 9n }] }),
  importCommand(3, { totals: { keys: 0, leases: 2, revision: 1n } }),
];

test.each([
  ['granted', [commands.grant(1n), commands.grant(2n)]],
  ['imported', [enable, ...importOfTwoLeases]],
])('snapshots hold the ages that a walk over all %s leases gives, also after a restore', async (_, opening) => {
  const random = seeded(1);
  const below = (count: number): number => Math.floor(random() * count);
  for (let run = 0; run < 15; run++) {
    const machine = new ModelledMachine();
    const step = async (command: Command): Promise<void> => {
      await machine.runAndCompare(command);
      if (random() < 0.3) await machine.restore(machine.snapshot());
      while (random() < 0.4) {
        const since = random() < 0.9 ? (machine.state.agedAt ?? 0) : 0;
        await machine.runAndCompare({ type: 'age', since, ms: below(60_000) });
      }
    };
    for (const command of opening) await step(command);
    expect(machine.state.leases.size).toBe(2);
    for (let count = 0; count < 15; count++) {
      const id = BigInt(1 + below(4));
      await step([enable, commands.grant(id), commands.renew(id), commands.revoke(id)][below(4)]!);
    }
  }
});

test('an `age` command visits no lease', () => {
  const machine = new TestMachine();
  machine.run(commands.grant(1n));
  machine.run(enable);
  const walks = jest.spyOn(machine.state.leases, 'values');
  for (let count = 0; count < 100; count++) machine.run({ type: 'age', since: machine.index, ms: 10 });
  expect(walks).not.toHaveBeenCalled();
  expect(machine.state.leases.get(1n)!.ageMs).toBe(1_000);
});
