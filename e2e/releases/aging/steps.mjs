// The steps of an aging cluster: when the manual allows each, and which of its sections the step follows.
import { repository } from '../../../tools/build/shipped.mjs';
import * as runbooks from './runbooks.mjs';

/** @typedef {import('./cluster.mjs').Cluster} Cluster */
/**
 * @typedef {object} Kind
 * @property {[page: string, heading: string]} follows a section, whose page is relative to docs/operating
 * @property {number} weight how often the step is drawn, among those that are allowed
 * @property {import('./cluster.mjs').System[]} [only] the systems that have this step; by default all
 * @property {(cluster: Cluster, id: string) => boolean} isAllowed
 * @property {import('./runbooks.mjs').Runbook} runbook
 */

/** @type {Kind['isAllowed']} */
const isAwake = (cluster, id) => cluster.awake.includes(id);
/** @type {Kind['isAllowed']} */
const isSpare = (cluster, id) => cluster.canSpare(id);
/** @type {Kind['isAllowed']} */
const isOutside = (cluster, id) => !cluster.members.includes(id);
/** @type {Kind['isAllowed']} */
const isSurplus = (cluster, id) => cluster.members.length > 3 && cluster.canSpare(id);
/** @type {Kind['isAllowed']} */
const isAsleep = (cluster, id) => id === cluster.sleeper;
/** @type {Kind['isAllowed']} */
const isOnRelease = (cluster) => cluster.operator.installed !== repository;

/** An outdated file must list a peer that still runs. @type {Kind['isAllowed']} */
function canUseOutdatedFile(cluster, id) {
  const listsPeer = cluster.awake.some((peer) => cluster.outdatedAddresses.includes(cluster.addressOf(peer)));
  return isAsleep(cluster, id) && listsPeer;
}

/** A register server needs all its peers for that, and must never have been replaced. @type {Kind['isAllowed']} */
function canStartOnEmptyDisk(cluster, id) {
  if (cluster.system === 'store') return cluster.canSpare(id);
  return cluster.canSpare(id) && cluster.sleeper === undefined && !cluster.replaced.has(id);
}

/** @type {Record<string, Kind>} */
export const kinds = {
  // The upgrade is never drawn. It is the first step of a cluster that begins on the last release.
  upgrade: { follows: ['upgrading', 'Rolling upgrade'], weight: 0, isAllowed: isOnRelease, runbook: runbooks.upgrade },
  replace: { follows: ['replacing', 'Replacing a server'], weight: 5, isAllowed: isSpare, runbook: runbooks.replace },
  replaceElsewhere: {
    follows: ['replacing', 'Replacing a server'],
    weight: 3,
    isAllowed: isSpare,
    runbook: runbooks.replaceElsewhere,
  },
  replaceFrozen: {
    follows: ['replacing', 'Replacing a server'],
    weight: 1,
    // A frozen key-value server would keep the client port that its replacement needs.
    only: ['ledger', 'registers'],
    isAllowed: isSpare,
    runbook: runbooks.replaceFrozen,
  },
  loseDisk: {
    follows: ['replacing', 'A lost disk'],
    weight: 3,
    only: ['registers', 'store'],
    isAllowed: canStartOnEmptyDisk,
    runbook: runbooks.loseDisk,
  },
  loseDiskAndWake: {
    follows: ['replacing', 'A lost disk'],
    weight: 3,
    only: ['store'],
    isAllowed: (cluster, id) => cluster.sleeper !== undefined && cluster.canSpare(id),
    runbook: runbooks.loseDiskAndWake,
  },
  move: {
    follows: ['running', 'Changing the configuration'],
    weight: 3,
    only: ['ledger', 'store'],
    isAllowed: isSpare,
    runbook: runbooks.move,
  },
  moveRegisterServer: {
    follows: ['membership', 'Special cases'],
    weight: 3,
    only: ['registers'],
    isAllowed: isSpare,
    runbook: runbooks.moveRegisterServer,
  },
  add: {
    follows: ['membership', 'Adding a server'],
    weight: 3,
    only: ['store'],
    isAllowed: isOutside,
    runbook: runbooks.add,
  },
  addRegisterServer: {
    follows: ['membership', 'Registers and tokens'],
    weight: 3,
    only: ['registers'],
    isAllowed: isOutside,
    runbook: runbooks.addRegisterServer,
  },
  remove: {
    follows: ['membership', 'Removing a server'],
    weight: 3,
    only: ['store'],
    isAllowed: isSurplus,
    runbook: runbooks.remove,
  },
  removeRegisterServer: {
    follows: ['membership', 'Registers and tokens'],
    weight: 3,
    only: ['registers'],
    isAllowed: isSurplus,
    runbook: runbooks.removeRegisterServer,
  },
  changeLayout: {
    follows: ['membership', 'Registers and tokens'],
    weight: 3,
    only: ['registers'],
    isAllowed: isAwake,
    runbook: runbooks.changeLayout,
  },
  restart: { follows: ['membership', 'Restarting'], weight: 2, isAllowed: isAwake, runbook: runbooks.restart },
  restartAll: {
    follows: ['upgrading', 'Stopping all servers'],
    weight: 1,
    isAllowed: isAwake,
    runbook: runbooks.restartAll,
  },
  sleep: {
    follows: ['running', 'Stopping'],
    weight: 4,
    isAllowed: (cluster, id) => cluster.sleeper === undefined && isSurplus(cluster, id),
    runbook: runbooks.sleep,
  },
  wake: { follows: ['membership', 'Restarting'], weight: 3, isAllowed: isAsleep, runbook: runbooks.wake },
  wakeOutdated: {
    follows: ['membership', 'Restarting'],
    weight: 3,
    only: ['store'],
    isAllowed: canUseOutdatedFile,
    runbook: runbooks.wakeOutdated,
  },
  wakeOutdatedRegisterServer: {
    follows: ['membership', 'Special cases'],
    weight: 3,
    only: ['registers'],
    isAllowed: canUseOutdatedFile,
    runbook: runbooks.wakeOutdated,
  },
  // A restore or recovery erases much of the cluster's past, so both are rare.
  restore: { follows: ['backups', 'Restoring'], weight: 1, isAllowed: isAwake, runbook: runbooks.restore },
  recover: { follows: ['backups', 'A lost majority'], weight: 1, isAllowed: isAwake, runbook: runbooks.recover },
  causeSnapshot: {
    follows: ['../../packages/replica/README', 'Snapshots'],
    weight: 1,
    only: ['store'],
    isAllowed: isAwake,
    runbook: runbooks.causeSnapshot,
  },
};

/** The servers for which the manual allows a step now. @param {Kind} kind @param {Cluster} cluster */
export function candidatesFor({ only, isAllowed }, cluster) {
  if (only && !only.includes(cluster.system)) return [];
  return cluster.ids.filter((id) => isAllowed(cluster, id));
}
