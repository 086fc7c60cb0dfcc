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

/** The first release of each link version. */
export const releaseOfLinkVersion = { 6: 'd69f717', 7: 'df7de959', 8: 'a0db18cf', 9: '5a8709b2', 10: '08a39da3' };

/** The releases from which a rolling upgrade is tested. */
export const rolledReleases = [...new Set([...Object.values(releaseOfLinkVersion), newestRelease])];

/** The releases whose own code runs beside today's. Tests name these commits for features that those lack. */
export const builtReleases = releases.filter((release) =>
  [...rolledReleases, '732965d9', '87e3de1f', 'c9be9e24', 'ebca1b4b', '633e6b2b', 'bf7976a1', 'd2890315'].includes(
    release,
  ),
);
