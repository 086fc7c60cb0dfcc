// A guest is Debian's user-mode-linux: a real kernel, with a page cache and file systems of its own, that runs as an
// ordinary process. It has one disk, /dev/ubda, and no network device. Everything is mounted inside the guest.
import { execFileSync, spawnSync } from 'node:child_process';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { until } from '@synod/kernel/testing';
import { Subprocess } from '@synod/server/internal/subprocess';
import { debianPackages, unpack } from '../support/debian.mjs';

const packages = debianPackages(['user-mode-linux', 'busybox-static', 'e2fsprogs', 'xfsprogs', 'systemd']);
const initScript = fileURLToPath(new URL('init.sh', import.meta.url));
const agentScript = fileURLToPath(new URL('agent.sh', import.meta.url));
/** The file is sparse. XFS refuses less than 300 MB. */
const diskBytes = 2 ** 30;
/** For a boot or a script. System calls are slow in a guest. */
const patienceMs = 120_000;

/** Whether the kernel and the programs of a guest are available from Debian's packages. */
export const hasGuests = packages !== undefined;

/**
 * Unpacks the kernel and the programs, and adds this Node.
 *
 * @param {string} root a new folder
 * @returns {string} the folder that a guest lays over its /usr
 */
export function unpackPrograms(root) {
  unpack(packages ?? [], root);
  const programs = join(root, 'usr');
  // Some packages have files in these folders, which an installed system links into /usr.
  const linked = ['bin', 'sbin', 'lib'].filter((folder) => existsSync(join(root, folder)));
  for (const folder of linked) execFileSync('cp', ['--archive', '--link', join(root, folder), programs]);
  addNode(programs);
  return programs;
}

/**
 * Copies this Node with its shared libraries, such as libnode.so. A link to it would not do, because a guest under
 * systemd sees only /usr of the host. The libraries get a folder of their own, so that they replace none of Debian's.
 *
 * @param {string} programs the folder that a guest lays over its /usr
 */
function addNode(programs) {
  const folder = 'lib/host-node';
  mkdirSync(join(programs, folder));
  copyFileSync(process.execPath, join(programs, folder, 'node'));

  // For a statically linked Node, ldd fails and lists nothing.
  const ldd = spawnSync('ldd', [process.execPath], { encoding: 'utf8' });
  if (ldd.error) throw ldd.error;
  const libraries = ldd.stdout.matchAll(/^\t([^\s/]+) => (\/.+) \(0x/gm);
  for (const [, name = '', path = ''] of libraries) copyFileSync(path, join(programs, folder, name));

  const launcher = `#!/bin/sh\nLD_LIBRARY_PATH=/usr/${folder} exec /usr/${folder}/node "$@"\n`;
  writeFileSync(join(programs, 'bin', 'node'), launcher, { mode: 0o755 });
}

export class Guest {
  /** The host's path of the guest's /media. Each boot gets a new one. A write there reaches the host at once. */
  shared = '';
  #programs;
  #folder;
  #disk;
  /** @type {Subprocess | undefined} Undefined while the guest has no power. */
  #kernel;
  #console = '';
  #scriptCount = 0;

  /**
   * Makes a guest with a blank disk.
   *
   * @param {string} programs from `unpackPrograms`
   * @param {string} parent the folder in which it keeps its files
   */
  constructor(programs, parent) {
    this.#programs = programs;
    this.#folder = mkdtempSync(join(parent, 'guest-'));
    this.#disk = join(this.#folder, 'disk.img');
    writeFileSync(this.#disk, '');
    truncateSync(this.#disk, diskBytes);
  }

  /**
   * Starts the guest, and waits until it takes scripts.
   *
   * @param {'shell' | 'systemd'} manager systemd needs a root on the disk, with a unit that runs /media/agent.sh
   */
  async boot(manager = 'shell') {
    this.shared = mkdtempSync(join(this.#folder, 'boot-'));
    this.#console = '';
    this.#scriptCount = 0;
    copyFileSync(agentScript, join(this.shared, 'agent.sh'));

    const machine = ['mem=1G', `ubd0=${this.#disk}`, `uml_dir=${this.#folder}`, 'con=null', 'con0=null,fd:1', 'quiet'];
    const root = ['root=/dev/root', 'rootfstype=hostfs', 'rootflags=/', 'ro'];
    const init = ['init=/bin/sh', '--', initScript, this.#programs, this.shared, manager];
    this.#kernel = new Subprocess(join(this.#programs, 'bin', 'linux.uml'), [...machine, ...root, ...init], {
      // The kernel keeps the guest's memory in a file in TMPDIR.
      env: { ...process.env, TMPDIR: this.#folder },
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: true,
    });
    this.#kernel.child.stdout?.on('data', (text) => (this.#console += text));
    this.#kernel.child.stderr?.on('data', (text) => (this.#console += text));
    await this.#untilShared('ready');
  }

  /**
   * Runs a shell script as root, and returns its output. Rejects at the first command that fails.
   *
   * @param {string} script
   */
  async run(script) {
    this.#scriptCount++;
    const number = this.#scriptCount;
    writeFileSync(join(this.shared, 'script'), script);
    renameSync(join(this.shared, 'script'), join(this.shared, `${number}.sh`));
    await this.#untilShared(`${number}.status`);

    const status = Number(this.read(`${number}.status`));
    const output = this.read(`${number}.out`);
    if (status !== 0) throw new Error(`${script}\nended with ${status}:\n${output}${this.read(`${number}.err`)}`);
    return output.trim();
  }

  /**
   * Reads a file of the shared folder. A missing one counts as empty.
   *
   * @param {string} name
   */
  read(name) {
    const path = join(this.shared, name);
    return existsSync(path) ? readFileSync(path, 'utf8') : '';
  }

  /** Kills the kernel and its helper processes. The disk keeps only what the guest has written out of its page cache. */
  async cutPower() {
    const kernel = this.#kernel;
    this.#kernel = undefined;
    if (kernel?.pid === undefined) return;
    try {
      process.kill(-kernel.pid, 'SIGKILL');
    } catch (error) {
      // A kernel that has panicked has left no process.
      if (/** @type {NodeJS.ErrnoException} */ (error).code !== 'ESRCH') throw error;
    }
    await kernel.exit;
  }

  /** @param {string} name of a file that the guest is about to create in the shared folder */
  async #untilShared(name) {
    const exists = () => existsSync(join(this.shared, name));
    const hasEnded = () => this.#kernel?.child.exitCode !== null || this.#kernel.child.signalCode !== null;
    // The error below says more than that of the timeout.
    await until(() => exists() || hasEnded(), name, { timeoutMs: patienceMs }).catch(() => {});
    if (!exists()) throw new Error(`the guest has not written ${name}. Its console:\n${this.#console}`);
  }
}
