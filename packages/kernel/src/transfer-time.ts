/** The slowest link that timers allow for: 8 Mbit/s. */
const bytesPerMs = 1_000;

/**
 * The whole milliseconds that so many bytes may take to cross a slow link. A timer that resends a message adds them to its
 * wait, because a copy of a message that is still in transit only delays everything behind it.
 */
export function transferMs(bytes: number): number {
  return Math.floor(bytes / bytesPerMs);
}
