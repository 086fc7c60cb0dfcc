// Programs from Debian for the long tier. They are unpacked instead of installed, so no service starts.
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * The packages to unpack: the given ones, and those of their dependencies that the machine lacks.
 *
 * @param {string[]} names
 * @returns {string[] | undefined} undefined without apt-get, or if its lists lack one
 */
export function debianPackages(names) {
  const args = ['install', '--simulate', '--reinstall', '--no-install-recommends', ...names];
  const { status, stdout } = spawnSync('apt-get', args, { encoding: 'utf8' });
  return status === 0 ? [...(stdout.match(/(?<=^Inst )\S+/gm) ?? [])] : undefined;
}

/**
 * @param {string[]} packages
 * @param {string} root a new folder
 * @param {string[]} options of apt-get
 */
export function unpack(packages, root, options = []) {
  mkdirSync(root);
  execFileSync('apt-get', [...options, 'download', ...packages], { cwd: root, stdio: 'pipe' });
  for (const file of readdirSync(root)) execFileSync('dpkg', ['-x', file, '.'], { cwd: root });
}

/**
 * Fetches the lists of another Debian release from the machine's mirror, without changing the machine's own.
 *
 * @param {string} suite such as `sid`
 * @param {string} folder where the lists go
 * @returns {string[]} the options with which apt-get uses them
 */
export function otherRelease(suite, folder) {
  const [source = ''] = readFileSync('/etc/apt/sources.list.d/debian.sources', 'utf8').split('\n\n');
  mkdirSync(join(folder, 'lists', 'partial'), { recursive: true });
  writeFileSync(join(folder, 'other.sources'), source.replace(/^Suites:.*/m, `Suites: ${suite}`));
  const options = [
    `Etc::SourceParts=${folder}`,
    'Etc::SourceList=/dev/null',
    `State::Lists=${folder}/lists`,
    'State::status=/dev/null',
    `Cache=${folder}`,
  ].flatMap((setting) => ['-o', `Dir::${setting}`]);
  execFileSync('apt-get', [...options, 'update'], { stdio: 'pipe' });
  return options;
}
