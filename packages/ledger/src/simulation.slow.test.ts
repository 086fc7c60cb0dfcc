import { describe, test } from '@jest/globals';
import { simulate } from '@synod/simulator';
import { ledgerSystem } from './simulation/ledger-system.js';

/** `npm run soak` tries more: SEEDS, from FROM. */
const seeds = Number(process.env['SEEDS'] ?? (process.env['npm_lifecycle_event'] === 'soak' ? 1000 : 30));
const from = Number(process.env['FROM'] ?? 1);
const longestMs = 60_000 + seeds * 1000;

describe('3 servers, through every fault but a disk that lies', () => {
  test(
    `keep every invariant of the ledger, and leave no covered head waiting (${seeds} seeds)`,
    () => void simulate(ledgerSystem, { from, to: from + seeds - 1, nodes: 3 }),
    longestMs,
  );
});

test('a repeated transfer whose block carries a long log over 1 Mbit/s is answered (large)', () => {
  simulate(ledgerSystem, { from: 427_754_414, to: 427_754_414, complete: false });
}, 60_000);

test('the promises that were sent over broken connections do not fill a link of 1 Mbit/s (large)', () => {
  simulate(ledgerSystem, { from: 46_699_053, to: 46_699_053, complete: false });
}, 60_000);

test('the ledger is not at rest while the block of an abandoned round still crosses a link (large)', () => {
  simulate(ledgerSystem, { from: 2_128_216_029, to: 2_128_216_029, complete: false });
}, 60_000);
