// How a simulated run counts and records the results of requests.
import type { Ceiling } from '@synod/simulator/internal/excuses';
import type { ReadResult, RegisterResult } from '../protocol.js';
import { unpadded } from './traffic.js';

/**
 * The outcomes that a run counts. The less obvious ones are:
 *
 * - `agreed`: a client read from the replicas directly, and their replies matched.
 * - `failed`: the request certainly had no effect. `unknown`: it failed, but may have had an effect.
 * - `applied`: a change of layout succeeded. `outvoted`: another change was chosen in its place.
 * - `finished`: a server got past an unfinished change of layout by polling the nodes itself (see
 *   `LayoutOperator.finishAt`).
 */
export const registerAnswers = [
  'read',
  'agreed',
  'written',
  'failed',
  'unknown',
  'replaced',
  'applied',
  'outvoted',
  'finished',
] as const;

/**
 * Events that occur only in some runs.
 *
 * - `readded`: a layout has given a role to a node that was replaced, left without keys, and added again on another
 *   disk (see `LayoutNode.version` and `LayoutNode.gainsRole`).
 * - `abandoned`: a node has stopped permanently, and was replaced.
 * - `overlapping`: a fault that can lose data hit a node's disk while another node was still recovering.
 */
export type RareAnswer = 'readded' | 'abandoned' | 'overlapping';

/**
 * The reasons for which a run may skip a fault or a check, each with a limit on how often that may happen per seed on
 * average.
 */
export const registerCeilings = {
  'too few disks are left to refill the others': { atMost: 0.15, per: 'seed' },
  'two disks wait for each other until the operator replaces one': { atMost: 0.15, per: 'seed' },
  'an empty disk with an outdated file waits until the operator restarts it': { atMost: 0.03, per: 'seed' },
  'a fault would take the last disk of a replica set': { atMost: 0.6, per: 'seed' },
  'a fault would take a disk that only the operator can renew': { atMost: 2, per: 'seed' },
  'peers could not detect an outdated disk': { atMost: 1.5, per: 'seed' },
} as const satisfies Record<string, Ceiling>;

export type Excuse = keyof typeof registerCeilings;

/**
 * The value that the history records for a read. A deletion is named after its node, so that deletions can be told
 * apart.
 */
export function valueOf({ value, tag }: Omit<ReadResult, 'type'>): string | null {
  if (value) return unpadded(value).toString();
  return tag ? `deleted by ${tag[1]}` : null;
}

export function answerOf(result: RegisterResult | { readonly type: 'replaced' }): (typeof registerAnswers)[number] {
  if (result.type === 'error') return result.error.definite ? 'failed' : 'unknown';
  if (result.type === 'replaced') return 'replaced';
  return result.type === 'value' ? 'read' : 'written';
}

export function show(result: RegisterResult): string {
  return result.type === 'error' ? result.error.message : JSON.stringify(result);
}
