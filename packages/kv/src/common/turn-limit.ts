// Keeps a program that works between its calls of the store from starving its own event loop.
//
// Some results need no turn of the loop: a read from memory, the next event of a batch, or a write on a busy loop (see
// `Clock.hurry`). A task that works for a second, awaits such a call and repeats would never let a timer run, and so
// lose its lock. Hence a result waits for the timers if they have not run for `longestMs` since an earlier result.
import type { Time } from '@synod/kernel';
import { hasOriginalTimers, realTime } from '@synod/kernel/internal/real-time';

/** Far more than the store's own work in a turn takes, so that only a program's work makes a result wait. */
const longestMs = 50;

/** When the first result was delivered since timers last ran. Undefined if none was. */
let firstResultAt: Time | undefined;

/** Returns undefined if a result may reach its caller now, and otherwise a promise that resolves when it may. */
export function turnForResult(): Promise<void> | undefined {
  // A fake timer may never run.
  if (!hasOriginalTimers) return undefined;
  const now = realTime.now();
  if (firstResultAt === undefined) {
    firstResultAt = now;
    realTime.setTimeout(timersRan, 0).unref();
  }
  if (now - firstResultAt < longestMs) return undefined;
  // Waiting for the timer itself would not do, because sockets are not read between one timer and the next.
  return realTime.endOfTurn().then(turnForResult);
}

function timersRan(): void {
  firstResultAt = undefined;
}
