// What an import into Synod and one into etcd have in common.
import { fieldsOf, withoutOutcome } from '@synod/kernel/internal/error-fields';
import type { KeyValue } from './protocol.js';
import { overheadBytes } from './store/revisions.js';

/** The keys of one request take about this much. */
export const stepBytes: number = 512 << 10;

export interface Imported {
  readonly keys: number;
  readonly leases: number;
  readonly sourceRevision: number;
  readonly revision: number;
}

type Stage = 'revisions raised' | 'leases copied' | 'keys copied' | 'keys verified';

export type OnProgress = (what: Stage, done: number, total: number) => void;

export interface ImportListener {
  readonly progress: OnProgress;
  /** The import goes on, but there is a quicker way. */
  readonly advice: (text: string) => void;
}

/** Leaves out what the error says about the outcome of its one call. */
export function reasonOf(error: Error): string {
  return fieldsOf(error).problem ?? withoutOutcome(error);
}

export function bytesOf({ key, value }: KeyValue): number {
  return key.length + value.length + overheadBytes;
}
