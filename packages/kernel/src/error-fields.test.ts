import { inspect } from 'node:util';
import { expect, test } from '@jest/globals';
import { fieldsOf, nothingDone, outcomeError, outcomes, restate, withFields } from './error-fields.js';
import { withoutNothingDone, withoutOutcome } from './error-fields.js';
import { SynodError } from './errors.js';

test('fields do not show in an error, and whatever else is thrown has none', () => {
  const error = new SynodError('refused', 'no');
  const printed = inspect(error, { showHidden: true });
  withFields(error, { problem: 'no' });
  expect(inspect(error, { showHidden: true })).toBe(printed);
  expect(fieldsOf(error)).toEqual({ problem: 'no' });
  expect([undefined, null, 'text', new Error('', { cause: error })].map(fieldsOf)).toEqual([{}, {}, {}, {}]);
});

test('the outcome is left out by its field, also of a restated error', () => {
  const refused = nothingDone('unavailable', 'S1 is stopping');
  const unknown = outcomeError('deadline', 'no answer', outcomes.unknown);
  expect(refused).toMatchObject({ message: 'S1 is stopping; nothing was done', definite: true });
  expect(unknown).toMatchObject({ message: 'no answer; the outcome is unknown', definite: false });
  expect(withoutNothingDone(restate(refused, 'refused', { definite: false }))).toBe('S1 is stopping');
  expect(withoutNothingDone(unknown)).toBe(unknown.message);
  expect(withoutOutcome(unknown)).toBe('no answer');
  expect(withoutOutcome(new Error(refused.message))).toBe(refused.message);
});
