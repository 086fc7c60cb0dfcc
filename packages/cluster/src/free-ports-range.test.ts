import * as crypto from 'node:crypto';
import { expect, jest, test } from '@jest/globals';

// Draws the lowest port first, and the next one if that is taken.
let draws = 0;
jest.unstable_mockModule('node:crypto', () => ({ ...crypto, randomInt: (lowest: number) => lowest + draws++ }));
const { freePorts } = await import('./free-ports.js');

test('even the lowest port is above 10,080, the highest that fetch and browsers refuse', async () => {
  const [port] = await freePorts(1);
  expect(port).toBeGreaterThan(10_080);
});
