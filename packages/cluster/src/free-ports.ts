import { randomInt } from 'node:crypto';
import { createServer } from 'node:net';
import { setTimeout } from 'node:timers';

/** Above every port that `fetch` and browsers refuse to connect to. The highest of those is 10,080. */
const lowest = 10_081;
/**
 * Below those that systems give to outgoing connections (32,768 to 60,999 on Linux, 49,152 and above elsewhere): one of
 * these could be gone before a server listens there, or while it is down.
 */
const highest = 32_767;

const reservationMs = 120_000;

/**
 * Finds TCP ports on the loopback interface that nobody listens on right now. On Linux, no other call in any process
 * returns them for two minutes, or until this process ends, so that a server has time to start.
 */
export async function freePorts(count: number): Promise<number[]> {
  const ports = new Set<number>();
  while (ports.size < count) {
    const port = randomInt(lowest, highest + 1);
    if ((await reserve(port)) && (await isFree(port))) ports.add(port);
  }
  return [...ports];
}

/** The same as addresses: the servers of a cluster must know one another's beforehand. */
export async function freeAddresses(count: number): Promise<string[]> {
  return (await freePorts(count)).map((port) => `127.0.0.1:${port}`);
}

/** Listens on an abstract socket named after the port, which leaves no file behind. False if somebody else does. */
function reserve(port: number): Promise<boolean> {
  if (process.platform !== 'linux') return Promise.resolve(true);
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy()).unref();
    server.on('error', ({ code }: NodeJS.ErrnoException) => resolve(code !== 'EADDRINUSE'));
    server.listen({ path: `\0synod-port-${port}`, exclusive: true }, () => {
      setTimeout(() => server.close(), reservationMs).unref();
      resolve(true);
    });
  });
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
}
