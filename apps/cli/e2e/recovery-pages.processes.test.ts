// Runs the commands of the pages on backups and lost disks, in one folder, as an operator would.
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, expect, test } from '@jest/globals';
import { freeAddresses } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { ServerConnection } from '@synod/transport/client';
import { temporaryDirectory } from '../../../packages/kernel/test/temporary-directory.js';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const folder = temporaryDirectory();
const servers = new Map<string, { child: ChildProcess; closed: Promise<unknown>; address: string; waits: boolean }>();

afterEach(() => Promise.all([...servers.keys()].map(kill)));

test('the commands of the pages on backups, a damaged store, a lost server and a lost majority work', async () => {
  const addresses = await freeAddresses(6);
  const read = (name: string) => readFileSync(join(root, `docs/operating/${name}.md`), 'utf8');
  const [backups, lostMajority] = read('backups').split('## A lost majority');
  const pages = [backups, read('replacing'), lostMajority]
    .join('')
    .replace(/127\.0\.0\.1:700(\d)/g, (_, n: string) => addresses[Number(n) - 1]!)
    .replace(/127\.0\.0\.1:(23\d\d)\b/g, (_, port: string) => addresses[3 + Number(port) - 2379]!);
  writeFileSync(join(folder, 'cluster.yaml'), /^```yaml\n(.*?)^```/ms.exec(pages)![1]!);
  const steps = [...pages.matchAll(/^\$ (.*)\n((?:[^$`].*\n)*)/gm)];
  expect(steps.length).toBeGreaterThan(30);
  const withoutIds = (text: string) => text.replace(/[0-9a-f]{16}|\d+ commands?/g, '');
  for (const [, command = '', shown = ''] of steps) {
    const start = /^synod-kv-server (.*) & S(\d)=\$!$/.exec(command);
    if (start) {
      const args = [join(root, 'apps/kv-server/bin/synod-kv-server.js'), ...start[1]!.split(' ')];
      const child = spawn(process.execPath, args, { cwd: folder, stdio: ['ignore', 'ignore', 'inherit'] });
      const [address, waits] = [addresses[Number(start[2]) - 1]!, args.includes('--replacement')];
      servers.set(`$S${start[2]}`, { child, closed: once(child, 'close'), address, waits });
      continue;
    }
    await Promise.all([...servers.values()].map(untilUp));
    if (command.startsWith('kill ')) {
      await Promise.all(command.split(' ').slice(1).map(kill));
      continue;
    }
    const line = command.replace(/^synod /, '"$NODE" "$SYNOD" ');
    const env = { ...process.env, NODE: process.execPath, SYNOD: join(root, 'apps/cli/bin/synod.js') };
    const { status, stdout, stderr } = spawnSync('sh', ['-c', line], { cwd: folder, env, encoding: 'utf8' });
    expect({ command, status, stderr }).toMatchObject({ status: shown.startsWith('synod: ') ? 1 : 0 });
    if (shown !== '') expect(withoutIds(stdout || stderr).trimEnd()).toBe(withoutIds(shown).trimEnd());
  }
}, 300_000);

/** Until the server is ready; a replacement, until it answers. */
async function untilUp({ child, address, waits }: { child: ChildProcess; address: string; waits: boolean }) {
  const connection = new ServerConnection(address);
  try {
    await until(
      async () => {
        if (child.exitCode !== null || child.killed)
          throw new Error(`the server at ${address} exited with ${child.exitCode}`);
        const report = await connection.node.status().catch(() => undefined);
        return report && (report.problem === undefined || waits);
      },
      `the server at ${address} is up`,
      { timeoutMs: 300_000 },
    );
  } finally {
    connection.close();
  }
}

async function kill(variable: string) {
  const { child, closed } = servers.get(variable)!;
  servers.delete(variable);
  child.kill('SIGKILL');
  await closed;
}
