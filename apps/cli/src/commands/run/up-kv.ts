import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { defaultCluster, freeAddresses, loadCluster, maxServers, type Cluster } from '@synod/cluster';
import { escapeLine, SynodError } from '@synod/kernel';
import { ensureWritable } from '@synod/server/writable';
import { isTerminal } from '@synod/tui';
import { startKv, type LocalKv } from '@synod/lab/internal/cluster';
import { counted } from '@synod/kernel/internal/narrator';
import { Screen } from '../../shell/screen.js';
import { showKv } from '../../shell/terminal/show-kv.js';
import type { UpChoices } from './up-setup.js';
import { withServers } from './with-servers.js';

const defaultServers = 3;
/** Below the data directory, where a ledger may have servers of the same names. */
const folder = 'kv';

/** `synod up --kv`. Rejects with `SynodError` `config` before anything is started. */
export async function upKv(file: string | undefined, choices: UpChoices): Promise<void> {
  if (file !== undefined) {
    throw new SynodError('config', `cannot play ${escapeLine(file)} with --kv; omit the file or the flag`);
  }
  const data = choices.data === undefined ? undefined : resolve(choices.data);
  const cluster = await chooseCluster(choices, data && join(data, folder, 'cluster.yaml'));
  if (data !== undefined) await ensureWritable('--data', data);
  const hasTerminal = isTerminal(process.stdin, process.stdout) && !choices.plain;
  const screen = new Screen(process.cwd(), { toStderr: false });
  await withServers(
    { data, screen },
    async ({ directory: parent, interrupted }) => {
      const directory = join(parent, folder);
      await mkdir(directory, { recursive: true });
      return startKv(cluster, choices.clientPort, { directory, interrupted });
    },
    async (local, { directory, interrupted }) => {
      const kept = data === undefined ? ' (removed at the end; --data DIR keeps it)' : '';
      const notes = [...connectLines(local), `Data: ${directory}${kept}`, `Output: ${screen.path}`].map(escapeLine);
      screen.print(...notes, ...(hasTerminal ? [] : ['The servers keep running until SIGINT or SIGTERM.']));
      await showKv(local, { screen, notes, hasTerminal, interrupted });
    },
  )
    .catch((error: unknown) => {
      // Without a terminal, a signal is the normal way to quit.
      if (hasTerminal || !(error instanceof SynodError) || error.code !== 'cancelled') throw error;
    })
    .finally(() => process.stdin.destroy());
}

/** A kept cluster keeps its peer addresses too, because they are part of its membership. */
async function chooseCluster({ config, servers, data }: UpChoices, kept: string | undefined): Promise<Cluster> {
  if (config !== undefined) {
    if (servers !== undefined) throw new SynodError('config', '--config already defines the servers; omit --servers');
    return loadCluster(config);
  }
  if (kept === undefined || !existsSync(kept)) {
    const size = servers ?? defaultServers;
    return defaultCluster(size, { id: 'kv', addresses: size <= maxServers ? await freeAddresses(size) : [] });
  }
  const cluster = await loadCluster(kept);
  if (servers === undefined || servers === cluster.servers.length) return cluster;
  throw new SynodError(
    'config',
    `--servers ${servers}: ${data} holds a store of ${counted(cluster.servers.length, 'server')}`,
  );
}

/** Commands to paste, one for each kind of client. */
function connectLines({ servers, configFile, tls }: LocalKv): string[] {
  const endpoints = servers.map(({ address }) => address).join(',');
  const quote = (word: string): string => (/^[\w/.,:-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`);
  const files = tls ? (['ca', 'cert', 'key'] as const).map((name) => ({ name, path: resolve(tls[name]!) })) : [];
  const flags = files.map(({ name, path }) => `--${name === 'ca' ? 'cacert' : name} ${quote(path)}`);
  const pems = files.map(({ name, path }) => `    ${name}: readFileSync(${JSON.stringify(path)}),`);
  // Paths get lines of their own, because the terminal UI would break a long line where a shell cannot join it.
  const command = (...parts: string[]): string[] => parts.join(tls ? ' \\\n  ' : ' ').split('\n');
  return [
    `${counted(servers.length, 'key-value server')} running. To connect:`,
    ...command(
      'synod kv put greeting hello',
      `--connect ${quote(endpoints)}`,
      ...files.map(({ name, path }) => `--${name} ${quote(path)}`),
    ),
    ...command('etcdctl member list', `--endpoints ${quote(endpoints)}`, ...flags),
    ...command('synod status', `--config ${quote(configFile)}`, ...flags.slice(1)),
    ...(tls
      ? ['await openKv({', `  endpoints: '${endpoints}',`, '  tls: {', ...pems, '  },', '})']
      : [`await openKv({ endpoints: '${endpoints}' })`]),
  ];
}
