import { realTime } from '@synod/kernel/internal/real-time';
import type { ReplicaOptions } from '../options.js';
import type { StateMachine } from '../ports/state-machine.js';

/**
 * Adapts an application's `restore` to the applier. It begins in a later turn, so that a read after a `sync` that
 * has just resolved sees a whole state. The event loop also gets a turn before each chunk.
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
        // Commands would be applied to the old state, and then be overwritten.
        if (isReading) throw new Error('it returned while it was still reading: return or await its promise');
      })
      .then(
        () => done(),
        (error: unknown) => done({ error }),
      );
  };
}
