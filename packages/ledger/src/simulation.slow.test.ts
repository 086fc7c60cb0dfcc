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
