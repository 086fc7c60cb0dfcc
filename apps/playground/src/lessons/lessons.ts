import { refusal, type RuleName } from '../run/script.js';
import { duel, dyingProposer, lyingDisk, minority, shortage } from './bank-lessons.js';
import { firstRound } from './first-lesson.js';
import { firstToken } from './first-token-lesson.js';
import type { Lesson } from './lesson.js';
import { failover, isolatedLeader } from './multi-paxos-lessons.js';
import { adoptedBlock, keptPromise, storedPromise, writtenBack } from './rule-lessons.js';
import { imposingRead, silentNode } from './token-lessons.js';

/** Earlier links name a lesson by its number here, from 1, so a new one goes at the end. A lesson on a rule has one for each run. */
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
  firstToken,
  isolatedLeader,
  ...adoptedBlock,
  ...keptPromise,
  ...storedPromise,
  ...writtenBack,
];

/** The order in which the lessons are taught. */
const syllabus: readonly (readonly Lesson[])[] = [
  [firstRound],
  [shortage],
  [duel],
  [dyingProposer],
  [minority],
  adoptedBlock,
  keptPromise,
  storedPromise,
  [firstToken],
  [silentNode],
  [imposingRead],
  writtenBack,
  [failover],
  [isolatedLeader],
  [lyingDisk],
];

/** The numbers of the lessons, in the order in which they are taught. */
export const course: readonly number[] = syllabus.flat().map((lesson) => lessons.indexOf(lesson) + 1);

/** The page labels the first lesson of the course `1`, and the two runs of a rule's lesson, say, `6a` and `6b`. */
export function placeOf(number: number): string {
  const lesson = lessons[number - 1]!;
  const place = syllabus.findIndex((runs) => runs.includes(lesson)) + 1;
  if (!lesson.rule) return String(place);
  return lesson.setup.rulesOff ? `${place}b` : `${place}a`;
}

/** The number of the lesson that a link names. Throws `SynodError` if there is none. */
export function numberOf(named: string | number): number {
  const number = typeof named === 'number' ? named : lessons.findIndex(({ name }) => name === named) + 1;
  if (lessons[number - 1]) return number;
  const names = syllabus.flat().map(({ name }) => name);
  throw refusal(`There is no lesson ${named}. The lessons are ${names.join(', ')}.`);
}

/** The number of the first run of the lesson on a rule. */
export function lessonOn(rule: RuleName): number {
  return lessons.findIndex((lesson) => lesson.rule === rule) + 1;
}

/** The number of the lesson that is taught after this one, or with a `step` of -1 before it. */
export function neighbourOf(number: number, step: 1 | -1): number | undefined {
  return course[course.indexOf(number) + step];
}
