// Follows the manual's steps with the shipped unit, in a guest whose first process is Debian's systemd.
// The unit has fixed ports, so the cluster has one server. Each test continues where the one before it has ended.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { repository } from '../../tools/build/shipped.mjs';
import { installTimeoutMs, npmInstallGlobally, packRoot, scratch } from '../support/installed-package.mjs';
import { Guest, hasGuests, unpackPrograms } from './guest.mjs';

jest.setTimeout(5 * 60_000);

const unit = 'synod-kv@S1';
const asAdmin = '--ca certs/ca.pem --cert certs/admin.pem --key certs/admin.key --connect localhost:2379';

/** Makes the least root on which systemd boots and runs the agent. /usr is mounted into it at the boot. */
const makeRoot = `
  mkfs.ext4 -q /dev/ubda
  mount /dev/ubda /mnt
  cd /mnt
  mkdir -p dev etc/pam.d etc/systemd/system/multi-user.target.wants host media proc run sys usr var/log/journal
  mkdir -m 700 root
  mkdir -m 1777 tmp var/tmp
  for folder in bin sbin lib lib64; do ln -s usr/$folder $folder; done
  echo 'root:x:0:0::/root:/bin/sh' > etc/passwd
  echo 'root:x:0:' > etc/group
  echo '127.0.0.1 localhost' > etc/hosts
  printf '%s sufficient pam_permit.so\\n' auth account session > etc/pam.d/runuser
  systemd-machine-id-setup --root=/mnt
  printf '[Service]\\nExecStart=/bin/sh /media/agent.sh\\n' > etc/systemd/system/agent.service
  ln -s ../agent.service etc/systemd/system/multi-user.target.wants
  # The guest has no terminal for logins.
  ln -s /dev/null etc/systemd/system/getty.target
  cd /
  umount /mnt`;

/** @type {Guest} */
let guest;

/**
 * The first block of a page that contains a text, without its indentation.
 *
 * @param {string} page in docs/operating
 * @param {string} text
 */
function blockOf(page, text) {
  const markdown = readFileSync(join(repository, 'docs', 'operating', page), 'utf8');
  const blocks = Array.from(markdown.matchAll(/```\w+\n(.*?)```/gs), ([, code = '']) => code);
  const block = blocks.find((code) => code.includes(text));
  if (block === undefined) throw new Error(`no block of ${page} contains "${text}"`);
  return block.replaceAll(/^ +/gm, '');
}

/** @param {string} script to run in the folder that `synod init` has made, which only root can enter */
const run = (script) => guest.run(`cd /root/store\n${script}`);
/** @param {string} name of a property of the unit */
const property = (name) => run(`systemctl show --value --property=${name} ${unit}`);
const journal = () => run(`journalctl --sync\njournalctl -u ${unit}`);

/** Waits until the server is ready, and fails with its journal if systemd has given up on it. */
async function untilReady() {
  const probe = 'busybox wget -q -O /dev/null http://127.0.0.1:8001/readyz && echo ready || true';
  await until(async () => {
    const state = await property('ActiveState');
    if (state === 'inactive' || state === 'failed') throw new Error(`the unit is ${state}:\n${await journal()}`);
    return (await run(probe)) === 'ready';
  }, 'the server is ready');
}

async function greeting() {
  await untilReady();
  return run(`synod kv get greeting ${asAdmin}`);
}

// The suite is skipped where Debian's packages cannot be had.
(hasGuests ? describe : describe.skip)('under systemd', () => {
  beforeAll(async () => {
    const programs = unpackPrograms(join(scratch, 'debian'));
    // The guest has no network, so the host does the manual's `npm install --global` for it.
    const prefix = dirname(await npmInstallGlobally(packRoot()));
    execFileSync('cp', ['--archive', join(prefix, 'bin'), join(prefix, 'lib'), programs]);
    guest = new Guest(programs, scratch);
    await guest.boot();
    await guest.run(makeRoot);
    await guest.cutPower();
    await guest.boot('systemd');
  }, installTimeoutMs);
  afterAll(() => guest?.cutPower());

  test("the manual's steps start a server with TLS, as the user synod", async () => {
    await guest.run('cd /root\nsynod init store --kv --server S1=localhost:7001');
    const steps = blockOf('deploying.md', 'useradd')
      .replace(/^npm install .*/m, '')
      .replace('$(npm root --global)', '/usr/lib/node_modules');
    await run(steps);
    await untilReady();
    await run(`synod kv put greeting hello ${asAdmin}`);
    expect(await greeting()).toBe('hello');
    expect(await run(`stat --format=%U /proc/${await property('MainPID')}`)).toBe('synod');
  });

  test.each(['SIGHUP', 'SIGKILL'])('the server is restarted after %s', async (signal) => {
    const stopped = await property('MainPID');
    await run(`systemctl kill --signal=${signal} ${unit}`);
    await until(async () => (await property('MainPID')) !== stopped, 'the server has ended');
    expect(await greeting()).toBe('hello');
  });

  test('the server starts again after a power cut, with its last write', async () => {
    // The files that the manual's steps have installed must be on the disk too.
    await run(`sync\nsynod kv put greeting hi ${asAdmin}`);
    await guest.cutPower();
    await guest.boot('systemd');
    expect(await greeting()).toBe('hi');
  });

  test("the manual's steps restore a backup as the server's user", async () => {
    await run(`synod backup --out settings.backup ${asAdmin}`);
    await run(`synod kv put greeting mistake ${asAdmin}`);
    await run(`systemctl stop ${unit}\nmv /var/lib/synod/S1 /var/lib/synod/S1.old`);
    await run(blockOf('backups.md', 'runuser'));
    await run(`systemctl start ${unit}`);
    expect(await greeting()).toBe('hi');
  });

  test("the manual's setting limits the server's heap", async () => {
    const setting = blockOf('deploying.md', 'NODE_OPTIONS');
    const heapMiB = /--max-old-space-size=(\d+)/.exec(setting)?.[1];
    const logged = `is limited to ${heapMiB} MiB`;
    expect(await journal()).not.toContain(logged);

    const folder = `/etc/systemd/system/${unit}.service.d`;
    await run(`mkdir ${folder}\necho '${setting}' > ${folder}/override.conf`);
    await run(`systemctl daemon-reload\nsystemctl restart ${unit}`);
    await untilReady();
    expect(await journal()).toContain(logged);
  });

  test('a server that needs an operator stays down', async () => {
    await run(`echo 'cluster: [' > /etc/synod/cluster.yaml\nsystemctl restart ${unit}`);
    // A unit that is restarted never reaches this state, because it has no limit on its starts.
    await until(async () => (await property('ActiveState')) === 'failed', 'systemd has given up');
    expect(await property('ExecMainStatus')).toBe('2');
  });
});
