// One cluster of each system goes through the runbooks one after another, with the commands that the manual shows.
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeAll, expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { parse, stringify } from 'yaml';
import { until } from '@synod/kernel/testing';
import { repository } from '../../tools/build/shipped.mjs';
import { buildRelease } from './build.mjs';
import { CheckingWriter } from './checking-writer.mjs';
import { commandsIn, Operator } from './operator.mjs';
import { newestRelease } from './releases.mjs';
import { ledgerWords, registerWords, storeWords } from './words.mjs';

const systems = {
  store: { program: 'kv-server', initFlag: '--kv', words: storeWords },
  ledger: { program: 'paxos-server', initFlag: '', words: ledgerWords },
  registers: { program: 'register-server', initFlag: '--registers', words: registerWords },
  'registers in two groups': { program: 'register-server', initFlag: '--registers', words: registerWords, groups: 2 },
};
const ofUpgrade = commandsIn('upgrading', 'Rolling upgrade', 'inline');
const status = ofUpgrade.find((command) => command.startsWith('synod status'));
const repair = ofUpgrade.find((command) => command.startsWith('synod cluster repair'));

let release, folder, operator, writer, ids;
beforeAll(() => {
  release = buildRelease(newestRelease);
}, 900_000);
afterEach(async () => {
  await operator.close();
  rmSync(folder, { recursive: true });
});

test.each(Object.keys(systems))(
  '%s: the writes outlive an upgrade, lost disks, a new CA, a restore and a lost majority',
  async (system) => {
    await bootstrap(systems[system]);
    await writer.checkAfter();
    await writer.checkAfter(() => upgrade(system));
    // A ledger server can only be replaced.
    if (system !== 'ledger') await writer.checkAfter(() => loseDisk(system));
    await writer.checkAfter(() => followUntilHealthy(inEachGroup(commandsIn('replacing', 'Replacing a server'))));
    await writer.checkAfter(replaceCa);
    await backUpAndRestore();
    await writer.checkAfter();
    await loseMajority(system);
    await writer.checkAfter();
  },
  600_000,
);

async function followUntilHealthy(commands) {
  await operator.follow(commands);
  await operator.repeat(status);
}

/** The manual's commands are for S1 to S3. These are the same ones for S4 to S6. */
function forSecondGroup(command) {
  return command.replace(/(?<=\bS|:700)[1-3]\b/g, (digit) => Number(digit) + 3);
}

/** A runbook for one server, followed in one group after the other. */
function inEachGroup(commands) {
  return ids.length > 3 ? [...commands, ...commands.map(forSecondGroup)] : commands;
}

/** A runbook for all servers. */
function forAllServers(commands) {
  if (ids.length === 3) return commands;
  return commands.flatMap((command) => {
    if (command.startsWith('synod recover')) return command.replace('data/S1', 'data/S1 data/S4');
    if (/synod certs/.test(command)) return command.replace('S1 S2 S3', ids.join(' '));
    return /\bS[1-3]\b/.test(command) ? [command, forSecondGroup(command)] : command;
  });
}

/** Gives the words to S1, S2 and S3, except for those of the lane `odd`, which S4, S5 and S6 get. */
function splitIntoGroups() {
  const file = join(operator.directory, 'cluster.yaml');
  const registers = [
    { key: '*', writer: 'any', readers: ids.slice(0, 3) },
    { key: 'odd/*', writer: 'any', readers: ids.slice(3) },
  ];
  writeFileSync(file, stringify({ ...parse(readFileSync(file, 'utf8')), registers }));
}

function readPem(name) {
  return readFileSync(join(operator.directory, 'certs', name));
}

async function bootstrap({ program, initFlag, words, groups = 1 }) {
  ids = Array.from({ length: 3 * groups }, (_, i) => `S${i + 1}`);
  const free = await freeAddresses(2 * ids.length);
  const peers = free.slice(0, ids.length);
  const clients = free.slice(ids.length);
  const addresses = new Map();
  for (const i of ids.keys()) {
    addresses.set(`db${i + 1}.example.com:7001`, peers[i]);
    addresses.set(`127.0.0.1:${7001 + i}`, peers[i]);
    addresses.set(`127.0.0.1:${2379 + i}`, clients[i]);
  }
  folder = mkdtempSync(join(tmpdir(), 'synod-life-'));
  operator = new Operator(folder, program, addresses);
  const [init] = commandsIn('security', 'A new cluster with TLS', 'sh');
  const further = ids.slice(3).map((id) => ` --server ${id}=db${id.slice(1)}.example.com:7001`);
  await operator.follow([init.replace('--kv', initFlag) + further.join('')]);
  operator.directory = join(folder, 'store');
  if (groups > 1) splitIntoGroups();
  // Every certificate has the loopback addresses, so only another host shows whether a new CA keeps it.
  const [renew] = commandsIn('security', 'Renewing', 'sh');
  await operator.follow(forAllServers([`${renew} --host db.test`]));
  operator.installed = release;
  await operator.follow(forAllServers(commandsIn('backups', 'Backups')));
  await operator.repeat(status);
  const tls = () => ({ ca: readPem('ca.pem'), cert: readPem('admin.pem'), key: readPem('admin.key') });
  const byId = (list) => new Map(ids.map((id, i) => [id, list[i]]));
  const lanes = words === ledgerWords ? ids : ['word', 'odd'];
  writer = new CheckingWriter(() => words({ peers: byId(peers), clients: byId(clients), tls }), lanes);
}

async function upgrade(system) {
  operator.installed = repository;
  for (const id of ids) {
    await operator.stop([id]);
    // A ledger's account cannot pay while its home is down.
    if (system !== 'ledger') await writer.progress();
    operator.startAgain(id);
    await operator.repeat(status);
  }
  if (system.startsWith('registers')) await operator.follow([repair]);
}

async function loseDisk(system) {
  await operator.stop(inEachGroup(['S2']), 'SIGKILL');
  const isNeeded = (command) => system === 'store' || !command.startsWith('synod cluster remove');
  await operator.follow(inEachGroup(commandsIn('replacing', 'A lost disk').filter(isNeeded)));
  await operator.repeat(status);
  if (system === 'store') await operator.repeat('synod cluster list --config cluster.yaml | grep "S2 .* voter"');
}

async function replaceCa() {
  const oldCa = new X509Certificate(readPem('ca.pem'));
  const reloadsOf = (id) => operator.countEvents(id, 'tls-reloaded');
  for (const step of commandsIn('security', 'Replacing the CA', 'sh')) {
    const before = ids.map(reloadsOf);
    await operator.follow(forAllServers([step]));
    await until(() => ids.every((id, i) => reloadsOf(id) > before[i]), 'every server has reloaded its files');
  }
  await operator.repeat(status);
  for (const id of ids) {
    const certificate = new X509Certificate(readPem(`${id}.pem`));
    expect(certificate.verify(oldCa.publicKey)).toBe(false);
    expect(certificate.checkHost('db.test')).toBe('db.test');
  }
}

async function backUpAndRestore() {
  const backup = {};
  await writer.checkAfter(async () => {
    backup.began = writer.counts();
    await operator.follow(commandsIn('backups', 'Taking a backup'));
    backup.ended = writer.counts();
  });
  await followUntilHealthy(forAllServers(commandsIn('backups', 'Restoring')));
  writer.goBackTo(backup);
}

/** The last check has shown that S1 has the whole log. For registers, the backup supplies what S1 lacks. */
async function loseMajority(system) {
  const commands = commandsIn('backups', 'A lost majority');
  if (!system.startsWith('registers')) return followUntilHealthy(commands);
  await operator.follow(commandsIn('backups', 'Taking a backup'));
  const [withBackup] = commandsIn('backups', 'A lost majority', 'sh');
  const merged = commands.map((command) => (command.startsWith('synod recover') ? withBackup : command));
  return followUntilHealthy(forAllServers(merged));
}
