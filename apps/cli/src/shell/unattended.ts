import { fstatSync } from 'node:fs';
import { SynodError } from '@synod/kernel';
import type { Started } from '@synod/lab/internal/cluster';
import type { Screen } from './screen.js';

/**
 * Whether the input is `/dev/null`, as a service or a script's `&` has it: nobody will ever type. `nohup` leaves one
 * that can not even be read. A pipe that ends is another matter: whoever held it has left.
 */
export function isUnattended(): boolean {
  return !process.stdin.isTTY && fstatSync(0).isCharacterDevice();
}

/** Lets servers run that nobody commands, and tells who ends. Rejects with `SynodError` `unavailable` when all have. */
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
