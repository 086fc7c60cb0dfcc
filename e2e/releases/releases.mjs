import { isBeforeRelease } from '../../tools/jest/suites.mjs';

/** The released commits, oldest first. Everything that one of them offered must keep working. */
export const releases = [
  'd69f717',
  'df7de959',
  'a0db18cf',
  '5a8709b2',
  '08a39da3',
  '732965d9',
  '87e3de1f',
  'c9be9e24',
  'ebca1b4b',
  '633e6b2b',
  '59ee8f70',
  'bf7976a1',
  '2d04e986',
  'd2890315',
];

/** The release from which users upgrade, and to which they go back. */
export const newestRelease = /** @type {string} */ (releases.at(-1));

/** Those whose programs and servers are run. A night takes only the newest. */
export const testedReleases = isBeforeRelease ? releases : releases.slice(-1);
