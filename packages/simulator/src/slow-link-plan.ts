// Gives some schedules slow links and large writes. `slow-links.ts` runs such links.
import type { Random, Time } from '@synod/kernel';
import type { Timed } from './fault.js';
import { drawIndex, seededRandom } from './random.js';
import type { Schedule } from './schedule.js';
import { bytesPerMsOfOneMbit, calmMs } from './slow-links.js';
import type { PlanOptions } from './system.js';

/** The share of seeds that have slow links. */
const shareOfSeeds = 1 / 6;
// An item that is listed twice is drawn twice as often.
const bandwidthsMbit = [1, 1, 2, 4, 8, 8, 8, 10, 20, 50];
const valueSizes = [100_000, 300_000, 900_000, 900_000, 1_000_000];
/** A burst fills a link for about this long at most, so that a server which has missed them all can catch up. */
const longestBurstMs = 5_000;

/** A large value that a client writes. `number` is unique within a schedule. */
interface LargeWrite {
  readonly at: Time;
  readonly number: number;
  readonly bytes: number;
}

/** Returns the operations that make one large write. */
export type DrawLarge<O> = (write: LargeWrite, random: Random) => Timed<O>[];

/**
 * Gives some seeds slow links. Their schedule is put off by the calm period, and gets two bursts of large writes in that
 * period, and one just before a fault. A plan with chosen faults is left as it is.
 *
 * @param burstBytes - About the largest burst. A system whose runs take long per byte chooses less.
 */
export function withSlowLinks<O>(
  schedule: Schedule<O>,
  options: PlanOptions,
  operationsOf: DrawLarge<O>,
  burstBytes = 7_000_000,
): Schedule<O> {
  const random = seededRandom(schedule.seed, 'slow links');
  if (options.faults || random() >= shareOfSeeds) return schedule;
  const bytesPerMs = bandwidthsMbit[drawIndex(random, bandwidthsMbit.length)]! * bytesPerMsOfOneMbit;
  const faults = schedule.faults.map(afterCalm);
  const faultAt = faults[drawIndex(random, faults.length)]?.at ?? calmMs;
  const moments = [random() * 4_000, random() * 8_000, faultAt - random() * 1_000];
  const writes = drawWrites(random, moments, Math.min(burstBytes, longestBurstMs * bytesPerMs));
  const large = writes.flatMap((write) => operationsOf(write, random));
  return {
    ...schedule,
    network: { ...schedule.network, bytesPerMs },
    forMs: calmMs + schedule.forMs,
    faults,
    operations: [...large, ...schedule.operations.map(afterCalm)].sort((a, b) => a.at - b.at),
  };
}

function afterCalm<T>(item: Timed<T>): Timed<T> {
  return { ...item, at: calmMs + item.at };
}

/** Draws a burst of writes for each moment. A burst has at least one write, and only its last exceeds `mostBytes`. */
function drawWrites(random: Random, moments: readonly Time[], mostBytes: number): LargeWrite[] {
  const writes: LargeWrite[] = [];
  for (const at of moments) {
    let left = mostBytes * random();
    do {
      const bytes = valueSizes[drawIndex(random, valueSizes.length)]!;
      writes.push({ at, number: writes.length + 1, bytes });
      left -= bytes;
    } while (left > 0);
  }
  return writes;
}
