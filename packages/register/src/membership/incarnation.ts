import type { Random } from '@synod/kernel';

/**
 * 64 random bits as 16 hexadecimal digits. They identify one run of a node's process, from start to stop. The first
 * incarnation that uses a disk also becomes that disk's permanent identity.
 */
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
