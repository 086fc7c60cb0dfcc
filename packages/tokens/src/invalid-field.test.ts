import { expect, test } from '@jest/globals';
import { fieldsOf } from '@synod/kernel/internal/error-fields';
import { invalidField } from './invalid-field.js';

test("the error for a token's field keeps its problem apart", () => {
  const error = invalidField('id', 'is empty');
  expect(error.message).toBe('id: is empty');
  expect(fieldsOf(error)).toEqual({ problem: 'is empty' });
});
