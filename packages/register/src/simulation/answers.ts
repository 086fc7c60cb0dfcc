// How a simulated run counts and records the results of requests.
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
 * What only some runs count. `readded`: a node that was replaced and removed has come back on an empty disk. `excused`: the
 * faults have destroyed so many disks that some of the final checks were left out.
 */
export type RareAnswer = 'readded' | 'excused';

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
