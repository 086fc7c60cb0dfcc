import { expect, test } from '@jest/globals';
import { violationOf, type Schedule } from '@synod/simulator';
import { registerSystem, type RegisterOperation } from './register-system.js';

/** Six commands overlap. One finds a sealed layout, learns of a later one while it opens that, and is chosen after both. */
const overlapping: Schedule<RegisterOperation> = {
  system: 'register',
  seed: 28,
  nodes: ['S1', 'S2', 'S3', 'S4', 'S5'],
  network: { delayMs: [5, 60] },
  disk: { writeMs: [0.2, 2] },
  limits: {},
  forMs: 4000,
  faults: [],
  operations: [0, 1, 2, 3, 4, 5].map((i) => ({
    at: 1000 + i * 200,
    type: 'apply',
    node: 'S1',
    variant: i,
    forMs: 8000,
  })),
};

test('the operator still expects the layout of a command that another one has overtaken', () => {
  expect(violationOf(registerSystem, overlapping)).toBeUndefined();
});
