import type { Random } from '@synod/kernel';

/** 64 random bits as 16 hexadecimal digits: names one incarnation of a node, or one incarnation of its disk. */
export type Incarnation = string;

/** Stands for the disk of a node that has none on record. */
export const noDisk: Incarnation = '0'.repeat(16);

export function newIncarnation(random: Random): Incarnation {
  const half = (): string =>
    Math.floor(random() * 2 ** 32)
      .toString(16)
      .padStart(8, '0');
  return half() + half();
}
