import { expect, test } from '@jest/globals';
import { fieldsOf } from '@synod/kernel/internal/error-fields';
import { Results } from './results.js';

test('the error for a result that is not known tells the simulation that the command was applied', () => {
  expect(fieldsOf(new Results().get('forgotten').value)).toEqual({ wasApplied: true });
});
