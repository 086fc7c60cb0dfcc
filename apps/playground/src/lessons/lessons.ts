import { duel, dyingProposer, lyingDisk, minority, shortage } from './bank-lessons.js';
import { firstRound } from './first-lesson.js';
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
  firstRound,
];

/** The numbers of the lessons, in the order in which they are taught. The page counts them by their place in this list. */
export const course: readonly number[] = [firstRound, ...lessons.filter((lesson) => lesson !== firstRound)].map(
  (lesson) => lessons.indexOf(lesson) + 1,
);

/** What the page calls a lesson: 1 for the first that is taught. */
export function placeOf(number: number): number {
  return course.indexOf(number) + 1;
}

/** The number of the lesson that is taught after this one, or with a `step` of -1 before it. */
export function neighbourOf(number: number, step: 1 | -1): number | undefined {
  return course[course.indexOf(number) + step];
}
