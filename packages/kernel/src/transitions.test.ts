import { expect, test } from '@jest/globals';
import { checkTransition } from './transitions.js';

test('a transition passes only if its table has it, and the error calls any other illegal', () => {
  const successors = { open: ['closed'], closed: [] } as const;
  checkTransition('a door', successors, 'open', 'closed');
  expect(() => checkTransition('a door', successors, 'closed', 'open')).toThrow(
    "illegal transition of a door from 'closed' to 'open'",
  );
});
