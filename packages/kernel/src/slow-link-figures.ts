// What the three protocols assume about slow links: which payloads are large, and how long they may take.
//
// The speeds differ because a wrong guess has different costs. A wait that every lost message must sit out assumes
// 8 Mbit/s, so that it stays short. A wait whose early end would stop all progress assumes 1 Mbit/s or less.
// docs/reference/limits.md says what holds at these two speeds.

/**
 * In both kinds of Paxos, a log, batch or block of this size is resent only on evidence that it was lost, because a
 * needless copy delays everything behind it. A copy of a smaller one costs about a quarter of a second at most, even at
 * 1 Mbit/s, so a plain timeout is enough.
 */
export const largePayloadBytes = 32 << 10;

/**
 * The same limit for a register's value. It is lower, and applies to each value, of which one message can carry many.
 */
export const largeValueBytes = 16 << 10;

const bytesPerMsOfOneMbit = 125;

/**
 * The whole milliseconds that so many bytes take at 8 Mbit/s. A timer that resends a message adds them to its wait,
 * because a copy of a message that is still in transit only delays everything behind it.
 */
export function transferMs(bytes: number): number {
  return Math.floor(bytes / (8 * bytesPerMsOfOneMbit));
}

/**
 * How long so many bytes take at 1 Mbit/s, the slowest link on which a cluster must make progress. A register's
 * operation allows this time for a large value before it fails.
 */
export function slowestTransferMs(bytes: number): number {
  return bytes / bytesPerMsOfOneMbit;
}

/**
 * The longest time between two parts of a long message. A link reports such a message in parts of 256 KiB, which take
 * 2.1 s at 1 Mbit/s. After a longer gap, the bank no longer waits for the sender, which may be frozen.
 */
export const longestPartMs = 2_200;

/**
 * After this time, the bank takes a large payload for delivered although no answer has confirmed it. Releases up to
 * 0.3.0 confirm none, nor does a replacement that waits for its admission. It is the time at 0.8 Mbit/s, which leaves
 * room for other messages on a link of 1 Mbit/s.
 */
export function unconfirmedTransferMs(bytes: number): number {
  return 10 * transferMs(bytes);
}

/**
 * How long a chunk of a Multi-Paxos snapshot may take on a link that has proved slow. It is the time at 0.5 Mbit/s, so
 * that on a link of 1 Mbit/s a chunk can still queue behind a needless copy of the one before it.
 */
export function slowChunkMs(bytes: number): number {
  return 16 * transferMs(bytes);
}

/**
 * How long a wait remembers the delay that has lengthened it. A peer that was paused looks like a slow link, and must
 * not slow every later failover: five minutes after the last fault, the waits are to be those of a new cluster. Two
 * minutes leave room for the rounds that follow the fault, and outlast the 100 s for which the bank skips a late peer.
 */
export const rememberedMs = 120_000;
