// How a simulated run counts and records the results of requests.
import type { Ceiling } from '@synod/simulator/internal/excuses';
import type { ReadResult, RegisterResult } from '../protocol.js';

/** How requests can end. `agreed`: read from the replicas. `failed`: it did not happen. `unknown`: it may have happened. `finished`: a server has opened a layout. */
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
 * What only some runs count. `readded`: a node that was replaced and removed has come back on an empty disk. `abandoned`: a
 * node has stopped for good, and was replaced. `overlapping`: a disk was lost while another node had none.
 */
export type RareAnswer = 'readded' | 'abandoned' | 'overlapping';

/** The faults and checks that a run may leave out, and how often. */
export const registerCeilings = {
  'too few disks are left to refill the others': { atMost: 0.15, per: 'seed' },
  'two disks wait for each other until the operator replaces one': { atMost: 0.15, per: 'seed' },
  'a fault would take the last disk of a replica set': { atMost: 0.6, per: 'seed' },
  'a fault would take a disk that only the operator can renew': { atMost: 2, per: 'seed' },
  'peers could not detect an outdated disk': { atMost: 1.5, per: 'seed' },
} as const satisfies Record<string, Ceiling>;

export type Excuse = keyof typeof registerCeilings;

/** Unique for each state of a register, deleted ones included. */
export function valueOf({ value, tag }: Omit<ReadResult, 'type'>): string | null {
  if (value) return Buffer.from(value).toString();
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
