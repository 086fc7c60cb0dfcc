// The runbooks of docs/operating, for any server of an aging cluster. `steps.mjs` names the section of each.
// A command runs once, and must succeed: repeating it would hide a runbook whose advice fails.
import assert from 'node:assert/strict';
import { openKv } from '@synod/kv';
import { repository } from '../../../tools/build/shipped.mjs';
import { readStatus, untilServing } from './checks.mjs';

/** @typedef {import('./cluster.mjs').Cluster} Cluster */
/** @typedef {import('./choices.mjs').Choices} Choices */
/** @typedef {(cluster: Cluster, id: string, choices: Choices) => Promise<void>} Runbook */

/** Creates the files of a new cluster, and starts it. @param {Cluster} cluster */
export async function bootstrap(cluster) {
  for (const id of cluster.ids) {
    await cluster.giveNewAddress(id);
    await cluster.giveClientAddress(id);
    cluster.giveEmptyDisk(id);
  }
  if (cluster.operator.usesTls) {
    await cluster.operator.run(`synod certs --out certs ${cluster.members.join(' ')} --client admin`);
  }
  cluster.writeConfig();
  await cluster.start(cluster.members);
}

/** @type {Runbook} */
export async function upgrade(cluster) {
  const { leader } = await readStatus(cluster);
  const followers = cluster.members.filter((id) => id !== leader);
  const leaders = cluster.members.filter((id) => id === leader);
  cluster.operator.installed = repository;
  for (const id of [...followers, ...leaders]) {
    await cluster.operator.stop([id]);
    await cluster.start([id]);
    await untilServing(cluster);
  }
  await repair(cluster);
}

/** @type {Runbook} */
export async function replace(cluster, id, choices) {
  await stopOrKill(cluster, [id], choices);
  await startReplacement(cluster, id, choices);
}

/** @type {Runbook} */
export async function replaceElsewhere(cluster, id, choices) {
  await stopOrKill(cluster, [id], choices);
  await startReplacementElsewhere(cluster, id, choices);
}

/** The old server is only cut off, and must stop by itself when it learns of its replacement. @type {Runbook} */
export async function replaceFrozen(cluster, id, choices) {
  const { operator } = cluster;
  const replacement = () => startReplacementElsewhere(cluster, id, choices);
  await operator.expectRefusal(id, () => operator.whileFrozen([id], replacement));
}

/** @type {Runbook} */
export async function loseDisk(cluster, id, choices) {
  await discardDisk(cluster, id, choices);
  if (cluster.system === 'store') return cluster.start([id], { flags: ['--join'] });
  // A new register disk takes the layout from the peer that answers first. The step chooses that peer, by delaying the others.
  const peers = cluster.awake.filter((other) => other !== id);
  const firstPeer = choices.oneOf('firstPeer', peers);
  const slowPeers = peers.filter((peer) => peer !== firstPeer);
  await cluster.operator.whileFrozen(slowPeers, () => cluster.start([id]));
}

/** The sleeper returns just as the server joins again, and so does not yet know of its removal. @type {Runbook} */
export async function loseDiskAndWake(cluster, id, choices) {
  const sleeper = cluster.sleeper ?? assert.fail('no server sleeps');
  await discardDisk(cluster, id, choices);
  // The other servers are delayed, or the sleeper would usually catch up before the new disk reaches it.
  const slowPeers = cluster.awake.filter((other) => other !== id);
  await cluster.operator.whileFrozen(slowPeers, async () => {
    await wake(cluster, sleeper, choices);
    await cluster.start([id], { flags: ['--join'] });
    await cluster.operator.untilLogged(id, `"peer":"${sleeper}"`);
  });
}

/** Gives a ledger or key-value server a new address. @type {Runbook} */
export async function move(cluster, id, choices) {
  await restartElsewhere(cluster, id, choices);
  if (cluster.system === 'store' || cluster.replaced.has(id)) return announce(cluster, id, choices);
  for (const other of cluster.awake.filter((one) => one !== id)) {
    await cluster.operator.stop([other]);
    await cluster.start([other]);
  }
}

/** @type {Runbook} */
export async function moveRegisterServer(cluster, id, choices) {
  await restartElsewhere(cluster, id, choices);
  await apply(cluster, throughPeerOf(cluster, id, choices));
  await repair(cluster);
}

/** @type {Runbook} */
export async function add(cluster, id, choices) {
  await prepareNewMember(cluster, id, choices);
  await cluster.start([id], { flags: ['--join'] });
}

/** @type {Runbook} */
export async function addRegisterServer(cluster, id, choices) {
  await prepareNewMember(cluster, id, choices);
  const connection = throughPeerOf(cluster, id, choices);
  await apply(cluster, `${connection} --dry-run`);
  await cluster.start([id]);
  await apply(cluster, connection);
}

/** Removes a key-value server that is dead, or one that runs and must then stop by itself. @type {Runbook} */
export async function remove(cluster, id, choices) {
  const { operator } = cluster;
  const command = `synod cluster remove ${id} ${throughPeerOf(cluster, id, choices)}`;
  if (choices.whether('isDead')) {
    await stopOrKill(cluster, [id], choices);
    await operator.run(command);
  } else {
    await operator.expectRefusal(id, () => operator.run(command));
  }
  cluster.members = cluster.members.filter((other) => other !== id);
  cluster.writeConfig();
}

/** Removes a register server that is dead or runs. Other members take its places in the layout. @type {Runbook} */
export async function removeRegisterServer(cluster, id, choices) {
  if (choices.whether('isDead')) await stopOrKill(cluster, [id], choices);
  cluster.members = cluster.members.filter((other) => other !== id);
  for (const [name, set] of Object.entries(cluster.layout)) {
    if (!set.includes(id)) continue;
    const outsiders = cluster.members.filter((other) => !set.includes(other));
    set[set.indexOf(id)] = choices.oneOf(`${name}Successor`, outsiders);
  }
  cluster.writeConfig();
  await apply(cluster, throughPeerOf(cluster, id, choices));
  await cluster.operator.stop([id]);
}

/** Chooses new replica sets and writers, and applies them through the server. @type {Runbook} */
export async function changeLayout(cluster, id, choices) {
  const shared = choices.severalOf('shared', cluster.members, 3);
  const single = choices.severalOf('single', cluster.members, 3);
  cluster.layout = { shared, single };
  cluster.writeConfig();
  await apply(cluster, through(cluster, id));
}

/** @type {Runbook} */
export async function restart(cluster, id, choices) {
  await stopOrKill(cluster, [id], choices);
  await cluster.start([id]);
  await repair(cluster);
}

/** @type {Runbook} */
export async function restartAll(cluster, _id, choices) {
  await stopOrKill(cluster, cluster.awake, choices);
  await cluster.start(cluster.awake);
}

/** Stops a server, which then misses the following steps. @type {Runbook} */
export async function sleep(cluster, id, choices) {
  cluster.writeConfig('outdated');
  cluster.outdatedAddresses = cluster.members.map((member) => cluster.addressOf(member));
  cluster.sleeper = id;
  cluster.hasSleptSinceFounding = cluster.hasFoundersAsMembers;
  await stopOrKill(cluster, [id], choices);
}

/** @type {Runbook} */
export async function wake(cluster, id) {
  cluster.sleeper = undefined;
  // A key-value server that has missed the first change of members refuses a file that lists other servers.
  const needsJoin = cluster.system === 'store' && cluster.hasSleptSinceFounding && !cluster.hasFoundersAsMembers;
  await cluster.start([id], { flags: needsJoin ? ['--join'] : [] });
  await repair(cluster);
}

/** Starts the sleeper with the file that it had when it stopped. @type {Runbook} */
export async function wakeOutdated(cluster, id) {
  cluster.sleeper = undefined;
  await cluster.start([id], { config: 'outdated.yaml' });
  await repair(cluster);
}

/** Takes a backup through the server, and restores it for all members. @type {Runbook} */
export async function restore(cluster, id) {
  const backup = await backUp(cluster, id);
  await cluster.operator.stop(cluster.awake);
  for (const member of cluster.members) {
    cluster.giveEmptyDisk(member);
    const target = `--config cluster.yaml --id ${member} --data ${cluster.diskOf(member)}`;
    await cluster.operator.run(`synod restore ${backup.file} ${target} ${bumpFlag(cluster)}`);
  }
  await startNewGeneration(cluster, backup);
}

/** At most half of the disks survive, among them the server's. @type {Runbook} */
export async function recover(cluster, id, choices) {
  const { operator } = cluster;
  const others = cluster.awake.filter((other) => other !== id);
  const hasSecondSurvivor = cluster.members.length >= 4 && choices.whether('hasSecondSurvivor');
  const survivors = hasSecondSurvivor ? [id, choices.oneOf('secondSurvivor', others)] : [id];
  const sources = survivors.map((survivor) => cluster.diskOf(survivor));
  // Each survivor's log has the words of the last check. A register server lacks keys, which a backup supplies.
  if (cluster.system === 'registers') sources.push((await backUp(cluster, id)).file);
  const lost = others.filter((other) => !survivors.includes(other));
  await operator.stop(lost, 'SIGKILL');
  await operator.stop(survivors);
  for (const source of sources) await operator.run(`synod verify ${source}`);
  const out = cluster.newPath('recovered');
  await operator.run(
    `synod recover ${sources.join(' ')} --config cluster.yaml --out ${out} --yes ${bumpFlag(cluster)}`,
  );
  for (const member of cluster.members) cluster.disks.set(member, `${out}/${member}`);
  await startNewGeneration(cluster, { began: cluster.checked, ended: cluster.writer.counts() });
}

/** Writes enough for a snapshot, after which a new or returning server no longer replays old changes. @type {Runbook} */
export async function causeSnapshot(cluster, id) {
  const endpoint = cluster.clients.get(id) ?? assert.fail(id);
  const kv = await openKv({ endpoints: [endpoint], tls: cluster.access.tls });
  try {
    for (let i = 0; i < 6; i++) await kv.put('bulk', 'x'.repeat(1_000_000));
  } finally {
    await kv.close();
  }
}

/** @param {Cluster} cluster @param {string[]} ids @param {Choices} choices */
function stopOrKill(cluster, ids, choices) {
  return cluster.operator.stop(ids, choices.whether('kills') ? 'SIGKILL' : 'SIGTERM');
}

/** @param {Cluster} cluster @param {string} id */
function through(cluster, id) {
  return `--connect ${cluster.addressOf(id)}`;
}

/** @param {Cluster} cluster @param {string} id @param {Choices} choices */
function throughPeerOf(cluster, id, choices) {
  const peers = cluster.awake.filter((other) => other !== id);
  return through(cluster, choices.oneOf('through', peers));
}

/** A key-value server must be removed before it can join on an empty disk. @type {Runbook} */
async function discardDisk(cluster, id, choices) {
  await cluster.operator.stop([id], 'SIGKILL');
  cluster.giveEmptyDisk(id);
  if (cluster.system !== 'store') return;
  // With `--replacement` still set, the empty disk would wait for `synod cluster replace`.
  cluster.operator.forgetFlags(id);
  await cluster.operator.run(`synod cluster remove ${id} ${throughPeerOf(cluster, id, choices)}`);
}

/** Tells the cluster of a server's new disk or address. @type {Runbook} */
async function announce(cluster, id, choices) {
  const connection = throughPeerOf(cluster, id, choices);
  await cluster.operator.run(`synod cluster replace ${id} ${cluster.addressOf(id)} ${connection}`);
}

/** @type {Runbook} */
async function startReplacement(cluster, id, choices) {
  cluster.giveEmptyDisk(id);
  cluster.replaced.add(id);
  await cluster.start([id], { flags: ['--replacement'] });
  await announce(cluster, id, choices);
}

/** Gives a server an unused address, or one that it or another has left, as of a spare machine. @type {Runbook} */
async function chooseAddress(cluster, id, choices) {
  const formerOwners = [...cluster.leftAddresses.keys()];
  const reuses = formerOwners.length > 0 && choices.whether('reusesAddress');
  await cluster.giveNewAddress(id, reuses ? choices.oneOf('formerOwner', formerOwners) : undefined);
}

/** The new server starts with the old file, which gets the new address only afterwards. @type {Runbook} */
async function startReplacementElsewhere(cluster, id, choices) {
  await chooseAddress(cluster, id, choices);
  cluster.listening.add(id);
  await startReplacement(cluster, id, choices);
  cluster.writeConfig();
}

/** @type {Runbook} */
async function restartElsewhere(cluster, id, choices) {
  await stopOrKill(cluster, [id], choices);
  await chooseAddress(cluster, id, choices);
  cluster.writeConfig();
  await cluster.start([id]);
}

/** A server that was a member before returns without its former flags, and perhaps at its former address. @type {Runbook} */
async function prepareNewMember(cluster, id, choices) {
  const { operator } = cluster;
  if (operator.usesTls && !cluster.hasCertificate(id)) await operator.run(`synod certs --out certs ${id}`);
  operator.forgetFlags(id);
  cluster.listening.delete(id);
  cluster.giveEmptyDisk(id);
  if (choices.whether('getsNewAddress')) await chooseAddress(cluster, id, choices);
  cluster.members = [...cluster.members, id];
  cluster.writeConfig();
}

/** @param {Cluster} cluster @param {string} flags */
async function apply(cluster, flags) {
  const missing = cluster.sleeper === undefined ? '' : '--allow-missing';
  await cluster.operator.run(`synod cluster apply cluster.yaml ${flags} ${missing}`);
}

/** Registers need a repair after each outage. It needs all servers, so it waits for the sleeper. @param {Cluster} cluster */
async function repair(cluster) {
  if (cluster.system !== 'registers' || cluster.sleeper !== undefined) return;
  await cluster.operator.run('synod cluster repair --config cluster.yaml');
}

/** @param {Cluster} cluster @param {string} id */
async function backUp(cluster, id) {
  const file = `${cluster.newPath('saved')}.backup`;
  const began = cluster.writer.counts();
  await cluster.operator.run(`synod backup ${through(cluster, id)} --out ${file}`);
  return { file, began, ended: cluster.writer.counts() };
}

/** @param {Cluster} cluster */
function bumpFlag(cluster) {
  return cluster.system === 'store' ? '--bump-revision 1000000000' : '';
}

/**
 * Starts all members on their restored or recovered directories.
 *
 * @param {Cluster} cluster
 * @param {Parameters<Cluster['writer']['goBackTo']>[0]} state the words that those directories hold
 */
async function startNewGeneration(cluster, state) {
  // Only the clients of a key-value store must be restarted.
  const restartsClient = cluster.system === 'store';
  if (restartsClient) await cluster.writer.stop();
  cluster.writer.goBackTo(state);
  // The new chain of a ledger omits the past replacements.
  if (cluster.system === 'ledger') cluster.replaced.clear();
  cluster.sleeper = undefined;
  cluster.founders = [...cluster.members];
  await cluster.start(cluster.members);
  if (restartsClient) await cluster.writer.start();
}
