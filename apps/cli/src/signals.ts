import { SynodError } from '@synod/kernel';
import { endAtOnce } from './files/undo.js';
import { onLauncher } from './shell/launch/launched.js';

/**
 * Rejects with `SynodError` `cancelled` at the first SIGINT, SIGTERM or SIGHUP, here or at the process that launched this
 * one, and with the system's error when nobody reads the output any more: whoever waits for it ends what it started. A
 * second signal ends the process at once; but SIGHUP, which comes from the shell and from the system when a terminal is closed.
 */
export function untilSignal(): Promise<never> {
  const interrupted = new Promise<never>((_, reject) => {
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
      let isSecond = false;
      // Not `once`: a library that finds nobody else listening takes it that the signal is to end the process.
      process.on(signal, () => {
        if (isSecond && signal !== 'SIGHUP') endAtOnce(signal);
        isSecond = true;
        reject(endedBy(signal));
      });
    }
    onLauncher((what) => reject(endedBy(what)));
    for (const output of [process.stdout, process.stderr]) output.on('error', reject);
  });
  interrupted.catch(() => {}); // a signal may come before anybody waits for it
  return interrupted;
}

/** Some of what was under way was done. */
function endedBy(what: string): SynodError {
  return new SynodError('cancelled', `terminated by ${what}`, { definite: false });
}
