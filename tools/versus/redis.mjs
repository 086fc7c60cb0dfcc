// Independent Redis servers, each of which syncs every write before it answers.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { freeAddresses } from '@synod/cluster';
import { Subprocess } from '@synod/server/internal/subprocess';
import { Redis } from 'ioredis';

/**
 * Runs `use` with a client of each server.
 *
 * @template T
 * @param {number} servers
 * @param {string} directory
 * @param {(clients: Redis[]) => Promise<T>} use
 */
export async function withRedis(servers, directory, use) {
  const ports = (await freeAddresses(servers)).map((address) => Number(address.split(':').at(-1)));
  const services = ports.map((port) => launchRedis(port, join(directory, String(port))));
  // A refused connection is tried again while the server starts. If it never does, the ping fails.
  const clients = ports.map((port) => new Redis(port, '127.0.0.1').on('error', () => {}));
  try {
    await Promise.all(clients.map((client) => client.ping()));
    return await use(clients);
  } finally {
    for (const client of clients) client.disconnect();
    await Promise.all(services.map((service) => service.kill()));
  }
}

/** @type {(port: number, directory: string) => Subprocess} */
function launchRedis(port, directory) {
  mkdirSync(directory);
  return new Subprocess('redis-server', [
    ...['--bind', '127.0.0.1', '--port', String(port), '--dir', directory, '--loglevel', 'warning'],
    ...['--appendonly', 'yes', '--appendfsync', 'always', '--save', ''],
  ]);
}
