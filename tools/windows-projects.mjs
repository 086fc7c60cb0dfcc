// The projects whose quick tests `npm test` runs on Windows. Many tests of the others assume POSIX: they send signals,
// start shell scripts, or delete files that are open. Add a project here once all its quick tests pass on Windows.

export const projectsOnWindows = [
  '@synod/cluster',
  '@synod/kernel',
  '@synod/ledger',
  '@synod/linearizability',
  '@synod/metrics',
  '@synod/paxos',
  '@synod/register',
  '@synod/rpc',
  '@synod/simulator',
  '@synod/tokens',
  '@synod/transport',
];

/**
 * The projects whose tests `npm test` leaves out on a platform.
 *
 * @param {NodeJS.Platform} platform
 * @param {string[]} projects those that were selected
 * @returns {string[]}
 */
export function leftOutOn(platform, projects) {
  if (platform !== 'win32') return [];
  return projects.filter((project) => !projectsOnWindows.includes(project));
}
