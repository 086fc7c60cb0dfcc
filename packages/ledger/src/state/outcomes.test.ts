import { describe, expect, test } from '@jest/globals';
import { Effects } from '@synod/kernel';
import { encoded } from '@synod/kernel/testing';
import * as fc from 'fast-check';
import { Outcomes } from './outcomes.js';
import type { LedgerProtocol } from '../protocol.js';
import { ledgerRecordCodec } from '../encoding/records.js';

type Name = readonly [account: string, id: string];

/** Outcomes over a disk of bytes, which gets what a step has put when that has ended. */
function home() {
  const disk = new Map<string, Uint8Array>();
  const reader = { get: (key: string) => (disk.has(key) ? ledgerRecordCodec.decode(key, disk.get(key)!) : undefined) };
  let outcomes = new Outcomes(reader);
  let sequence = 0;
  return {
    disk,
    restart: () => void (outcomes = new Outcomes(reader)),
    /** Executes those that are new. Returns the sequence of each. */
    step: (names: readonly Name[]): number[] => {
      const effects = new Effects<LedgerProtocol>();
      outcomes.begin();
      const decided = names.map(([from, id]) => {
        const transfer = { id, from, to: 'S2', amount: 1n };
        return (
          outcomes.find(from, id) ??
          outcomes.add({ transfer, status: 'local', sequence: ++sequence, reason: '' }, effects)
        );
      });
      for (const { key, value } of effects.persist) disk.set(key, encoded(ledgerRecordCodec, value!));
      return decided.map((outcome) => outcome.sequence);
    },
  };
}

const upTo = (length: number) => Array.from({ length }, (_, i) => i + 1);

describe('outcomes', () => {
  test('are found by account and id as in a map, whatever the ids, across steps and restarts', async () => {
    const id = fc.tuple(
      fc.constantFrom('', 'c', 'c+', 'c/', '💶'),
      fc.constantFrom('0', '1', '01', '24', '25', '99', '1x', '💶'),
    );
    const name = fc.tuple(
      fc.nat(30).map(String),
      id.map((parts) => parts.join('')),
    );
    const steps = fc.array(fc.tuple(fc.array(name, { maxLength: 200, size: 'max' }), fc.boolean()));
    const property = fc.property(steps, (all) => {
      const { step, restart } = home();
      const model = new Map<string, number>();
      for (const [names, restarts] of all) {
        for (const key of names.map(String)) if (!model.has(key)) model.set(key, model.size + 1);
        expect(step(names)).toEqual(names.map((one) => model.get(String(one))));
        if (restarts) restart();
      }
    });
    await fc.assert(property, { seed: 37 });
  });

  test('of a client that counts share the documented keys, 25 each', () => {
    const { step, disk } = home();
    step(upTo(50).map((i) => ['S1', `c-${174 + i}`]));
    step([['S1', 'rent/may']]);
    expect([...disk.keys()]).toEqual(['outcome/5/c-1+3', 'outcome/5/c-2+0', 'outcome/8/rent%2Fmay']);
  });

  test('of many accounts under one id overflow, and none is forgotten', () => {
    const { step, restart, disk } = home();
    const names = upTo(27).map((i): Name => [`a${i}`, 'rent']);
    step(names);
    restart();
    expect(step(names)).toEqual(upTo(27));
    expect([...disk.keys()]).toEqual(['outcome/4/rent', 'outcome/4/rent/a26', 'outcome/4/rent/a27']);
  });

  test('of the running step are seen, however many they are', () => {
    const names = upTo(1000).map((i): Name => ['S1', `${i}x`]);
    expect(home().step([...names, ...names])).toEqual([...upTo(1000), ...upTo(1000)]);
  });
});
