import { realTime } from '@synod/kernel/internal/real-time';
import type { ReplicaOptions } from '../options.js';
import type { StateMachine } from '../ports/state-machine.js';

/**
 * Wraps the application's `restore` in the callback form that the applier uses. The restore begins in a later turn of
 * the event loop, so that a read after a `sync` that has just resolved still sees a complete state. The event loop also
 * gets a turn before each chunk.
 */
export function restoreFrom(restore: ReplicaOptions<never, never>['restore']): StateMachine<never>['restore'] {
  if (!restore) return undefined;
  return (chunks, done) => {
    let isReading = false;
    async function* data(): AsyncGenerator<Uint8Array> {
      for (const chunk of chunks) {
        isReading = true;
        await realTime.endOfTurn();
        isReading = false;
        yield chunk;
      }
    }
    realTime
      .endOfTurn()
      .then(async () => {
        await restore(data());
        // `restore` has returned but still reads in the background. If the replica went on, it would apply commands to
        // the old state, and the unfinished restore would then overwrite their effects.
        if (isReading) throw new Error('it returned while it was still reading: return or await its promise');
      })
      .then(
        () => done(),
        (error: unknown) => done({ error }),
      );
  };
}
