// Synod across a network of three hosts. e2e/network/scenario.mjs has the steps.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from '@jest/globals';
import { findProgram } from '@synod/server/internal/subprocess';
import { env, inNamespaces, limitMs, obstacle, options } from '../network/namespaces.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));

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

function endsOfLogs(directory) {
  const logs = readdirSync(directory).filter((file) => file.endsWith('.log'));
  return logs.map((file) => `${file}:\n${readFileSync(join(directory, file), 'utf8').slice(-1000)}`);
}
