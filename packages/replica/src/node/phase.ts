// The life cycle of a `ReplicaNode`, which is one run of a server on one disk. `ReplicaDriver` takes it through these
// phases. An *instance* is a server with the option `discover`.

/**
 * - `recovered`: the log has been read from the disk, and the server is about to run. Calls are taken, and wait.
 * - `replaying`: the snapshot is restored, and the blocks that were on disk are applied. The program waits for that.
 * - `live`: the program has the replica, and new blocks are applied.
 * - `stopping`: new calls are refused, open ones get some time to finish, and the vote and the leadership are handed over.
 * - `rejoining`: the server of an instance has ended because it was removed, and another will follow on an empty disk. This node
 *   keeps the calls that it has not sent, and takes new ones, until the next node takes them over.
 * - `stopped`: the node has ended after a stop.
 * - `ended`: the node has ended without a stop. It has failed, or the next node has taken its place.
 */
export type Phase = 'recovered' | 'replaying' | 'live' | 'stopping' | 'rejoining' | 'stopped' | 'ended';

/**
 * The phases that a running server may enter at any time: its program stops it, its cluster removes it, or it fails.
 */
const ends: readonly Phase[] = ['stopping', 'rejoining', 'ended'];

/** The phases that may follow each one. A stop is never revoked, so a server that is removed while it stops does not rejoin. */
export const successors: Readonly<Record<Phase, readonly Phase[]>> = {
  recovered: ['replaying', ...ends],
  replaying: ['live', ...ends],
  live: ends,
  stopping: ['stopped'],
  rejoining: ['stopped', 'ended'],
  stopped: [],
  ended: [],
};

/** Whether the loop that runs the Multi-Paxos state machine has stopped in this phase. */
export function hasLoopEnded(phase: Phase): boolean {
  return phase === 'rejoining' || phase === 'stopped' || phase === 'ended';
}

/** Whether new calls are refused in this phase. */
export function refusesCalls(phase: Phase): boolean {
  return phase === 'stopping' || phase === 'stopped' || phase === 'ended';
}
