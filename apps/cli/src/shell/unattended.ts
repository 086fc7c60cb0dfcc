import { fstatSync } from 'node:fs';
import { SynodError } from '@synod/kernel';
import type { Started } from '@synod/lab/internal/cluster';
import type { Screen } from './screen.js';

/**
 * Whether stdin is `/dev/null`, as for a service or a script's `&`, so that nobody will ever type. Under `nohup` it is
 * not even readable. A pipe does not count, because its end means that the user has left.
 */
export function isUnattended(): boolean {
  return !process.stdin.isTTY && fstatSync(0).isCharacterDevice();
}

/** Keeps unattended servers running, and prints each exit. Rejects with `SynodError` `unavailable` after the last. */
export function letRun({ ledger, registers }: Started, screen: Screen): Promise<never> {
  screen.print('No input and no sets to play; the servers keep running until SIGINT or SIGTERM.');
  const clusters = [ledger, registers].filter((one) => one !== undefined);
  return new Promise((_, reject) => {
    for (const cluster of clusters) {
      cluster.onEnd(({ server, reason }) => {
        screen.print(`${server} exited: ${reason}`);
        if (clusters.every((one) => one.running().length === 0)) {
          reject(new SynodError('unavailable', 'all servers have exited'));
        }
      });
    }
  });
}
