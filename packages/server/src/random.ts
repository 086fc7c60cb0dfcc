import { randomInt } from 'node:crypto';
import type { Random } from '@synod/kernel';

/** Uniform in [0, 1), from the system's random source, so that no two servers draw the same sequence. */
export const systemRandom: Random = () => randomInt(2 ** 47) / 2 ** 47;
