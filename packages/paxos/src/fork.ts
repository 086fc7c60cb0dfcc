import { invariant } from '@synod/kernel';

/**
 * Throws `InvariantError` unless `condition` holds, for a condition that a fork breaks. Paxos rules forks out, so the
 * cause is a bug, or a disk that has lost acknowledged writes. Every such stop has the same words, because the operator
 * must not treat it like other stops: the server that notices a fork may be the only one with the right data.
 */
export function assertNoFork(condition: unknown, finding: () => string): asserts condition {
  const advice =
    'This server may hold the only copy of acknowledged writes: see docs/operating/troubleshooting.md#a-fork';
  invariant(condition, () => `${finding()}. The logs have forked. ${advice}`);
}
