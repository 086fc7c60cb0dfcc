// The token servers of `synod up --tokens`. Nobody has configured them, so their files are written here. They have a
// folder of their own, because the data directory may also hold the servers of an earlier `--registers`.
import { existsSync } from 'node:fs';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { freeAddresses, loadCluster, type Cluster } from '@synod/cluster';
import { SynodError } from '@synod/kernel';
import { loadRegisterConfig } from '@synod/tokens';
import { LocalRegisters } from './local-registers.js';
import { onFreePorts } from './refuse-taken.js';
import { startLedger, type Place, type QueueRounds, type Started } from './start-servers.js';

const folder = 'tokens';
const servers = ['T1', 'T2', 'T3'];

/** How long a bank that is ready waits for the token servers, before it goes on without them. */
const graceMs = 15_000;

/** Whether the token servers can run beside this bank. They have no certificates, and need their names for themselves. */
export function hasRoomForTokens(bank: Cluster): boolean {
  const neededNames = [folder, ...servers].map((name) => name.toLowerCase());
  return bank.tls === undefined && !bank.servers.some(({ id }) => neededNames.includes(id.toLowerCase()));
}

/**
 * Starts the token servers, and at the same time the bank if there is one. If only the token servers fail to start, the
 * bank runs alone, and `whyNoTokens` has the reason.
 */
export async function startWithTokens(
  bank: Cluster | undefined,
  place: Place,
  queueRounds: QueueRounds,
): Promise<Started> {
  const directory = join(place.directory, folder);
  if (!bank) {
    const registers = await startTokens({ ...place, directory });
    return { ledger: undefined, registers, stop: () => registers.stop() };
  }

  let abandonTokens!: (reason: unknown) => void;
  const interrupted = new Promise<never>((_, reject) => (abandonTokens = reject));
  interrupted.catch(() => {}); // it may reject before the start listens
  place.interrupted.catch(abandonTokens);
  const startingTokens = startTokens({ directory, interrupted }).catch((error: unknown) => error as Error);

  const ledger = await startLedger(bank, place, queueRounds).catch(async (error: unknown) => {
    abandonTokens(error);
    const tokens = await startingTokens;
    if (tokens instanceof LocalRegisters) await tokens.stop();
    throw error;
  });

  const tooLate = new SynodError('unavailable', `they were not ready ${graceMs / 1000} s after the bank`);
  const timer = setTimeout(abandonTokens, graceMs, tooLate);
  const tokens = await startingTokens;
  clearTimeout(timer);
  if (!(tokens instanceof LocalRegisters)) {
    const advice = `Each has a folder in ${directory}. If one is damaged, move only that one aside and start again: the others refill it.`;
    const whyNoTokens = [`The bank runs without the token servers: ${tokens.message}`, advice];
    return { ledger, registers: undefined, whyNoTokens, stop: () => ledger.stop() };
  }
  const stop = async (): Promise<void> => {
    await Promise.all([ledger.stop(), tokens.stop()]);
  };
  return { ledger, registers: tokens, stop };
}

/** Keeps the files of an earlier run, because the user may have added tokens to them. */
async function startTokens({ directory, interrupted }: Place): Promise<LocalRegisters> {
  const configFile = join(directory, 'cluster.yaml');
  const schemeFile = join(directory, 'tokens.yaml');
  await mkdir(directory, { recursive: true });
  if (!existsSync(configFile)) await writeNewFiles(configFile, schemeFile);

  const files = [configFile, schemeFile];
  const remembered = await loadCluster(configFile);
  const cluster = await onFreePorts(remembered);
  await replaceAddresses(files, remembered, cluster);
  try {
    const config = await loadRegisterConfig(configFile);
    return await LocalRegisters.start({ config, configFile, directory, interrupted });
  } catch (error) {
    // The old ports may be in use by another run on this directory, which still needs its files.
    await replaceAddresses(files, cluster, remembered);
    throw error;
  }
}

async function writeNewFiles(configFile: string, schemeFile: string): Promise<void> {
  const addresses = await freeAddresses(servers.length);
  const [writer, ...readers] = addresses;
  await writeFile(schemeFile, `- token: 101\n  writer: ${writer}\n  readers: [${readers.join(', ')}]\n`);
  const members = servers.map((id, i) => `  - { id: ${id}, address: ${addresses[i]} }\n`);
  await writeFile(configFile, `cluster: tokens\nservers:\n${members.join('')}tokens: tokens.yaml\n`);
}

/** Gives each server of `from` its address in `to`, and leaves the rest of the files as it is. */
async function replaceAddresses(files: readonly string[], from: Cluster, to: Cluster): Promise<void> {
  if (from === to) return;
  const moves = new Map(from.servers.map(({ address }, i) => [address, to.servers[i]!.address]));
  for (const file of files) {
    const text = await readFile(file, 'utf8');
    const moved = text.replaceAll(/[\w.]+:\d+/g, (address) => moves.get(address) ?? address);
    await writeFile(file, moved);
  }
}
