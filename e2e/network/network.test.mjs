// Synod across a network of three hosts. e2e/network/scenario.mjs has the steps.
import { execFile, spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from '@jest/globals';
import { findProgram } from '@synod/server/internal/subprocess';
import { isolated } from '../network/hosts.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));
const limitMs = 600_000;
const options = { encoding: 'utf8', timeout: limitMs, killSignal: 'SIGKILL' };
const env = { ...process.env, PATH: `${process.env.PATH}:/usr/sbin:/sbin` };
const inNamespaces = (...command) => spawnSync(isolated[0], [...isolated.slice(1), ...command], { ...options, env });

/** Why the test cannot run here; undefined if it can. */
function obstacle() {
  const { status, stderr, error } = inNamespaces(
    'sh',
    '-ec',
    `mount --no-mtab -t tmpfs tmpfs /run; ip netns add a; ip link add hub type bridge; ip link add port type veth
     nft 'table ip t { chain c { type filter hook input priority 0; ip saddr { 10.0.0.1, 10.0.0.2 } drop; }; }'`,
  );
  if (status === 0) return undefined;
  return `needs network namespaces, util-linux, iproute2 and nftables (${error?.message ?? stderr.split('\n')[0]})`;
}

const name = 'registers, replica and ledger stay correct over mutual TLS through partitions and a rolling restart';
const missing = obstacle();

(missing ? test.skip : test)(
  missing ? `${name}: ${missing}` : name,
  () => {
    const directory = mkdtempSync(join(tmpdir(), 'synod-network-'));
    try {
      const { status, stdout, stderr } = inNamespaces(
        process.execPath,
        join(root, 'e2e/network/scenario.mjs'),
        directory,
      );
      if (status !== 0) throw new Error([stdout, stderr, ...endsOfLogs(directory)].join('\n'));
      const histories = ['registers', 'replica'].map((system) => join(directory, `${system}.jsonl`));
      const check = spawnSync(process.execPath, [join(root, 'bin/synod.js'), 'check', ...histories], options);
      expect(check).toMatchObject({ status: 0, stdout: expect.stringMatching(/linearizable.*linearizable/s) });
    } finally {
      rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
    }
  },
  2 * limitMs,
);

const instances = 'identical instances that dnsmasq lists are replaced, scaled and moved, and lose nothing';
const lacking = missing ?? (findProgram('dnsmasq', env.PATH) ? undefined : 'needs dnsmasq');

(lacking ? test.skip : test)(
  lacking ? `${instances}: ${lacking}` : instances,
  () => {
    const { status, stdout, stderr } = inNamespaces(process.execPath, join(root, 'e2e/network/instances.mjs'), '--dns');
    if (status !== 0) throw new Error(stdout + stderr);
    expect(stdout).toContain('linearizable');
  },
  2 * limitMs,
);

const testInNamespaces = missing ? test.skip : test;

testInNamespaces.each([
  ['clients soon pay again at a host that had vanished for 80 s, and `synod status` ends meanwhile', 'vanished-host'],
  ['a long-lived client follows two servers that have swapped their IP addresses', 'swapped-addresses'],
])(
  missing ? `%s: ${missing}` : '%s',
  (_name, scenario) => {
    const directory = mkdtempSync(join(tmpdir(), 'synod-network-'));
    try {
      const script = join(root, 'e2e/network', `${scenario}.mjs`);
      const { status, stdout, stderr } = inNamespaces(process.execPath, script, directory);
      if (status !== 0) throw new Error([stdout, stderr, ...endsOfLogs(directory)].join('\n'));
      expect(stdout).toMatch(/has (paid|followed)/);
    } finally {
      rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
    }
  },
  2 * limitMs,
);

/** Without receipts on the links, a run loses about four locks. With them, a rare run still loses its three. */
const lossRuns = 4;
const mostLostLocks = 3;
const loss = `${lossRuns} stores lose at most ${mostLostLocks} locks in all, while a fifth of their peers' packets is lost`;

testInNamespaces(
  missing ? `${loss}: ${missing}` : loss,
  async () => {
    const lost = await Promise.all(Array.from({ length: lossRuns }, locksLostInOneRun));
    expect(lost.reduce((sum, count) => sum + count)).toBeLessThanOrEqual(mostLostLocks);
  },
  2 * limitMs,
);

/** The runs mostly wait, so they can run side by side. */
async function locksLostInOneRun() {
  const directory = mkdtempSync(join(tmpdir(), 'synod-network-'));
  try {
    const args = [...isolated.slice(1), process.execPath, join(root, 'e2e/network/packet-loss.mjs'), directory];
    const { stdout } = await promisify(execFile)(isolated[0], args, { ...options, env });
    return JSON.parse(stdout).lostLocks;
  } finally {
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  }
}

function endsOfLogs(directory) {
  const logs = readdirSync(directory).filter((file) => file.endsWith('.log'));
  return logs.map((file) => `${file}:\n${readFileSync(join(directory, file), 'utf8').slice(-1000)}`);
}
