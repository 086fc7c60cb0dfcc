// Runs the operator of ../releases/aging on ten seeds of each system that nobody has run.
// SEEDS=N changes their number, and FROM=SEED repeats a run.
import { randomInt } from 'node:crypto';
import { test } from '@jest/globals';
import { age, longestSeedMs } from '../releases/aging/aging.mjs';
import { systems } from '../releases/aging/cluster.mjs';

const count = Number(process.env.SEEDS ?? 10);
if (!(count > 0)) throw new Error(`SEEDS must be a positive number, not "${process.env.SEEDS}"`);
const from = Number(process.env.FROM ?? randomInt(1_000_000, 2 ** 31));
if (!Number.isInteger(from)) throw new Error(`FROM must be a whole number, not "${process.env.FROM}"`);

const seeds = Array.from({ length: count }, (_, i) => from + i);
const runs = seeds.flatMap((seed) => Object.keys(systems).map((system) => ({ system, seed })));

test.each(runs)(
  '$system, seed $seed: no server stops and no write is lost while an operator follows the manual',
  async ({ system, seed }) => {
    process.stderr.write(`SYSTEM=${system} SEED=${seed}\n`);
    await age(system, seed);
  },
  longestSeedMs,
);
