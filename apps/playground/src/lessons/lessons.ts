import { duel, dyingProposer, lyingDisk, minority, shortage } from './bank-lessons.js';
import type { Lesson } from './lesson.js';
import { failover } from './multi-paxos-lessons.js';
import { imposingRead, silentNode } from './token-lessons.js';

/** Addresses name a lesson by its number, from 1, so a new one goes at the end. */
export const lessons: readonly Lesson[] = [
  shortage,
  duel,
  dyingProposer,
  minority,
  silentNode,
  imposingRead,
  failover,
  lyingDisk,
];
