// The stored cases of the operator in aging/. SYSTEM and SEED run a seed instead, and STEPS chooses its steps.
import { expect, test } from '@jest/globals';
import { age, longestSeedMs, replay } from './aging/aging.mjs';
import { storedCases } from './aging/cases.mjs';
import { DrawnChoices, StoredChoices } from './aging/choices.mjs';
import { systems } from './aging/cluster.mjs';
import { Dice } from './aging/dice.mjs';
import { kinds } from './aging/steps.mjs';
import { sectionOf } from './operator.mjs';

const { SYSTEM, SEED, STEPS } = process.env;
const isChosen = SYSTEM !== undefined || STEPS !== undefined;
if (isChosen && !(SYSTEM in systems && /^\d+$/.test(SEED))) {
  throw new Error(`SYSTEM must be one of ${Object.keys(systems).join(', ')}, and SEED a whole number`);
}

test('each step follows a section that the manual has', () => {
  const missing = Object.values(kinds).filter(({ follows }) => sectionOf(...follows) === undefined);
  expect(missing.map(({ follows }) => follows)).toEqual([]);
});

test('the stored cases cover each system, TLS, and a start on the last release', () => {
  const starts = storedCases.map(({ start }) => start);
  expect(new Set(starts.map(({ system }) => system))).toEqual(new Set(Object.keys(systems)));
  expect(starts.some(({ usesTls }) => usesTls)).toBe(true);
  expect(starts.some(({ beginsOnRelease }) => beginsOnRelease)).toBe(true);
});

test('stored choices repeat the drawn ones in any order, and decline a variant that was added later', () => {
  const ids = ['S1', 'S2', 'S3', 'S4'];
  const drawn = new DrawnChoices(new Dice(1, 'choices'));
  const kills = drawn.whether('kills', 1);
  const peer = drawn.oneOf('through', ids);
  const replicas = drawn.severalOf('shared', ids, 3);

  const stored = new StoredChoices(drawn.answers);
  expect(stored.whether('isNewVariant')).toBe(false);
  expect(stored.severalOf('shared', ids, 3)).toEqual(replicas);
  expect(stored.oneOf('through', ids)).toBe(peer);
  expect(stored.whether('kills')).toBe(kills);
  stored.assertAllAsked();
});

test('a stored choice fails if it is missing, impossible or ignored', () => {
  const ids = ['S1', 'S2'];
  const stored = new StoredChoices({ through: 'S3', shared: ['S1', 'S1'], kills: true });
  expect(() => stored.oneOf('firstPeer', ids)).toThrow('"firstPeer" must be one of S1, S2');
  expect(() => stored.oneOf('through', ids)).toThrow('"through" must be one of S1, S2');
  expect(() => stored.severalOf('shared', ids, 2)).toThrow('"shared" must be 2 of S1, S2');
  expect(() => stored.assertAllAsked()).toThrow('no choice named "kills"');
});

if (isChosen) {
  test(
    `${SYSTEM}, seed ${SEED}: no server stops and no write is lost while an operator follows the manual`,
    () => age(SYSTEM, Number(SEED), STEPS),
    longestSeedMs,
  );
} else {
  test.each(storedCases)('$title: no server stops and no write is lost', replay, longestSeedMs);
}
