// Fixed seeds of the operator in aging/. SYSTEM and SEED run another seed instead, and STEPS chooses its steps.
import { expect, test } from '@jest/globals';
import { age, longestSeedMs, traitsOf } from './aging/aging.mjs';
import { systems } from './aging/cluster.mjs';
import { kinds } from './aging/steps.mjs';
import { sectionOf } from './operator.mjs';

const fixedSeeds = [
  // S1 is replaced twice, and must keep running when the new disks of S2 and S3 meet its first replacement again.
  { system: 'ledger', seed: 989 },
  // S3 is replaced and then moved. The new disk of S1 takes the layout from S3, and must dial its present address.
  { system: 'registers', seed: 22 },
  // S2 is replaced, and later joins on an empty disk beside a lagging peer that still has the record of that replacement.
  { system: 'store', seed: 52 },
];

const { SYSTEM, SEED, STEPS } = process.env;
const isChosen = SYSTEM !== undefined || STEPS !== undefined;
if (isChosen && !(SYSTEM in systems && /^\d+$/.test(SEED))) {
  throw new Error(`SYSTEM must be one of ${Object.keys(systems).join(', ')}, and SEED a whole number`);
}

test('each step follows a section that the manual has', () => {
  const missing = Object.values(kinds).filter(({ follows }) => sectionOf(...follows) === undefined);
  expect(missing.map(({ follows }) => follows)).toEqual([]);
});

test('the fixed seeds cover each system, TLS, and a start on the last release', () => {
  const traits = fixedSeeds.map(({ system, seed }) => traitsOf(system, seed));
  expect(new Set(traits.map(({ system }) => system))).toEqual(new Set(Object.keys(systems)));
  expect(traits.some(({ usesTls }) => usesTls)).toBe(true);
  expect(traits.some(({ beginsOnRelease }) => beginsOnRelease)).toBe(true);
});

test.each(isChosen ? [{ system: SYSTEM, seed: Number(SEED) }] : fixedSeeds)(
  '$system, seed $seed: no server stops and no write is lost while an operator follows the manual',
  ({ system, seed }) => age(system, seed, STEPS),
  longestSeedMs,
);
