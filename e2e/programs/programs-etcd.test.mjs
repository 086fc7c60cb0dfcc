// Runs the random comparison with etcd 3.5, whose protocol the servers announce. The suite `large` compares with 3.4.
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { expect, test } from '@jest/globals';
import { otherRelease, unpack } from '../support/debian.mjs';
import { repository } from '../../tools/build/shipped.mjs';

const timeoutMs = 10 * 60_000;
const cache = join(repository, '.nx', 'debian');
const bin = join(cache, 'etcd', 'usr', 'bin');

/** Returns the version of Debian unstable's etcd, or why there is none. */
function fetchEtcd() {
  mkdirSync(cache, { recursive: true });
  const folder = mkdtempSync(join(cache, 'download-'));
  try {
    if (!existsSync(bin)) {
      unpack(['etcd-server', 'etcd-client'], join(folder, 'root'), otherRelease('sid', folder));
      renameSync(join(folder, 'root'), join(cache, 'etcd'));
    }
    return execFileSync(join(bin, 'etcd'), ['--version'], { encoding: 'utf8' }).split(/\s/)[2] ?? '';
  } catch (error) {
    return String(error);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

const found = fetchEtcd();
const isUsable = found.startsWith('3.5.');
if (!isUsable) process.stderr.write(`the comparison is skipped: wanted etcd 3.5 from Debian unstable, got ${found}\n`);

(isUsable ? test : test.skip)(
  'Synod answers as etcd 3.5 does (needs Debian)',
  () => {
    const { status, stderr } = spawnSync(process.execPath, [join(repository, 'tools/jest/run.mjs'), 'same-answers'], {
      cwd: join(repository, 'apps', 'kv-server'),
      env: { ...process.env, PATH: `${bin}${delimiter}${process.env.PATH}`, COMPARED_ETCD: found, SEEDS: '20' },
      encoding: 'utf8',
      timeout: timeoutMs,
    });
    if (status !== 0) throw new Error(stderr);
    expect(stderr).toContain('compared: ');
  },
  timeoutMs,
);
