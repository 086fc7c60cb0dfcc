import { rm } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { SynodError, type NodeId } from '@synod/kernel';
import type { LocalServers } from '../local/local-servers.js';

/** How long the first handshakes may take on a busy machine. */
const timeoutMs = 120_000;

/**
 * Kills servers during their first handshakes, each at a different failpoint, and restarts them. Repeats on fresh disks
 * until every failpoint was hit. The last round leaves valid data for a new cluster. Rejects with `SynodError` if a
 * server exits in another way, or never reaches its failpoint.
 */
export async function killAtFirstMeetings(
  names: readonly string[],
  processes: () => LocalServers,
  { onCaught, interrupted }: { onCaught: (server: NodeId, name: string) => void; interrupted: Promise<never> },
): Promise<void> {
  const left = [...names];
  while (left.length > 0) {
    const local = processes();
    const points = new Map(local.servers.flatMap((server) => left.splice(0, 1).map((name) => [server, name])));
    try {
      for (const server of local.servers) await rm(local.directoryOf(server), { recursive: true, force: true });
      for (const server of local.servers) local.start(server, flagsFor(points.get(server)));
      const late = new AbortController();
      const caught = [...points].map(async ([server, name]) => {
        const how = await local.ended(server);
        if (how !== 'signal SIGKILL') throw new SynodError('internal', `server ${server} exited: ${how}`);
        onCaught(server, name);
        local.start(server);
      });
      const tooSlow = tooLate([...points.values()], late.signal);
      await Promise.race([Promise.all(caught), tooSlow, interrupted]).finally(() => late.abort());
    } finally {
      await Promise.all(local.running().map((server) => local.crash(server)));
      await local.stop();
    }
  }
}

function flagsFor(name: string | undefined): string[] {
  return name === undefined ? [] : ['--failpoint', name];
}

async function tooLate(names: readonly string[], signal: AbortSignal): Promise<never> {
  await sleep(timeoutMs, undefined, { signal });
  throw new SynodError(
    'internal',
    `not all of the failpoints ${names.join(', ')} were reached during the first handshakes`,
  );
}
