// One cluster of each system goes through the runbooks one after another, with the commands that the manual shows.
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeAll, expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { repository } from '../../tools/build/shipped.mjs';
import { ids } from '../../tools/compatibility/cluster.mjs';
import { buildRelease } from './build.mjs';
import { CheckingWriter, ledgerWords, registerWords, storeWords } from './checking-writer.mjs';
import { commandsIn, Operator } from './operator.mjs';
import { releases } from './releases.mjs';

const systems = {
  store: { program: 'kv-server', initFlag: '--kv', words: storeWords },
  ledger: { program: 'paxos-server', initFlag: '', words: ledgerWords },
  registers: { program: 'register-server', initFlag: '--registers', words: registerWords },
};
const ofUpgrade = commandsIn('upgrading', 'Rolling upgrade', 'inline');
const status = ofUpgrade.find((command) => command.startsWith('synod status'));
const repair = ofUpgrade.find((command) => command.startsWith('synod cluster repair'));

let release, folder, operator, writer;
beforeAll(() => {
  release = buildRelease(releases.at(-1));
}, 900_000);
afterEach(async () => {
  await operator.stop(ids, 'SIGKILL');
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
    await writer.checkAfter(() => followUntilHealthy(commandsIn('replacing', 'Replacing a server')));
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

function readPem(name) {
  return readFileSync(join(operator.directory, 'certs', name));
}

async function bootstrap({ program, initFlag, words }) {
  const free = await freeAddresses(6);
  const peers = free.slice(0, 3);
  const clients = free.slice(3);
  const addresses = new Map();
  for (const i of ids.keys()) {
    addresses.set(`db${i + 1}.example.com:7001`, peers[i]);
    addresses.set(`127.0.0.1:${7001 + i}`, peers[i]);
    addresses.set(`127.0.0.1:${2379 + i}`, clients[i]);
  }
  folder = mkdtempSync(join(tmpdir(), 'synod-life-'));
  operator = new Operator(folder, program, addresses);
  const [init] = commandsIn('security', 'A new cluster with TLS', 'sh');
  await operator.follow([init.replace('--kv', initFlag)]);
  operator.directory = join(folder, 'store');
  // Every certificate has the loopback addresses, so only another host shows whether a new CA keeps it.
  const [renew] = commandsIn('security', 'Renewing', 'sh');
  await operator.follow([`${renew} --host db.test`]);
  operator.installed = release;
  await followUntilHealthy(commandsIn('backups', 'Backups'));
  const tls = () => ({ ca: readPem('ca.pem'), cert: readPem('admin.pem'), key: readPem('admin.key') });
  writer = new CheckingWriter(() => words({ peers, clients, tls }));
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
  if (system === 'registers') await operator.follow([repair]);
}

async function loseDisk(system) {
  await operator.stop(['S2'], 'SIGKILL');
  const isNeeded = (command) => system === 'store' || !command.startsWith('synod cluster remove');
  await operator.follow(commandsIn('replacing', 'A lost disk').filter(isNeeded));
  await operator.repeat(status);
  if (system === 'store') await operator.repeat('synod cluster list --config cluster.yaml | grep "S2 .* voter"');
}

async function replaceCa() {
  const oldCa = new X509Certificate(readPem('ca.pem'));
  const reloadsOf = (id) => operator.countEvents(id, 'tls-reloaded');
  for (const step of commandsIn('security', 'Replacing the CA', 'sh')) {
    const before = ids.map(reloadsOf);
    await operator.follow([step]);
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
  const backup = { began: 0, ended: 0 };
  await writer.checkAfter(async () => {
    backup.began = writer.count;
    await operator.follow(commandsIn('backups', 'Taking a backup'));
    backup.ended = writer.count;
  });
  await followUntilHealthy(commandsIn('backups', 'Restoring'));
  writer.goBackTo(backup);
}

/** The last check has shown that S1 has the whole log. For registers, the backup supplies what S1 lacks. */
async function loseMajority(system) {
  const commands = commandsIn('backups', 'A lost majority');
  if (system !== 'registers') return followUntilHealthy(commands);
  await operator.follow(commandsIn('backups', 'Taking a backup'));
  const [withBackup] = commandsIn('backups', 'A lost majority', 'sh');
  return followUntilHealthy(commands.map((command) => (command.startsWith('synod recover') ? withBackup : command)));
}
