import { stat } from 'node:fs/promises';
import { Option, type Command } from 'commander';

/** These start servers of their own, unless they are given `--connect`. */
const startsServers = ['up', 'run', 'record', 'bench'];

/** Gives every command that connects the flags `--ca`, `--cert` and `--key`, and applies them before its action. */
export function addTlsFlags(command: Command): void {
  for (const subcommand of command.commands) addTlsFlags(subcommand);
  const has = (flag: string): boolean => command.options.some(({ long }) => long === flag);
  const isLocal = startsServers.includes(command.name());
  if (!isLocal && !has('--connect') && !has('--port')) return;
  // `silence` has a `--key` of its own.
  const key = new Option(`${has('--key') ? '--tls-key' : '--key'} <file>`, 'private key of the certificate (PEM)');
  if (has('--connect') || has('--port')) {
    command.addOption(new Option('--ca <file>', 'connect with TLS and trust this CA (PEM)').env('SYNOD_CA'));
  }
  command
    .addOption(new Option('--cert <file>', 'client certificate for TLS (PEM)').env('SYNOD_CERT'))
    .addOption(key.env('SYNOD_KEY'))
    .hook('preAction', async () => {
      const text = (name: string) => (command.getOptionValue(name) as string | undefined) || undefined;
      const isRemote = !isLocal || command.getOptionValue('connect') !== undefined;
      const isCaGiven = command.getOptionValueSource('ca') === 'cli';
      const ca = (isRemote && !isCaGiven ? await caIn(text('config')) : undefined) ?? text('ca');
      const { useTls } = await import('@synod/transport/internal/client-tls');
      useTls({ ca, cert: text('cert'), key: text(key.attributeName()) }, isRemote);
    });
}

/** The command itself reports a bad file. A pipe is left to it, because it can be read only once. */
async function caIn(config: string | undefined): Promise<string | undefined> {
  try {
    if (config === undefined || !(await stat(config)).isFile()) return undefined;
    const { loadCluster } = await import('@synod/cluster');
    return (await loadCluster(config)).tls?.ca;
  } catch {
    return undefined;
  }
}
