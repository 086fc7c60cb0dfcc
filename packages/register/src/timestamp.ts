import { compareNatural, type NodeId } from '@synod/kernel';
import type { Incarnation } from './membership/incarnation.js';

/**
 * Orders the values of one register: by counter, then by writer in natural order, then by incarnation, which is the
 * random id of the writer's process run. So two writers, or two runs of one writer, never use the same timestamp.
 * (Cachin, Guerraoui, Rodrigues, *Introduction to Reliable and Secure Distributed Programming*, section 4.4: the pair
 * of timestamp and rank.)
 */
export interface Timestamp {
  /**
   * At least 1, and above those of the register's earlier completed writes. Concurrent writes may share a counter.
   */
  readonly counter: number;
  readonly writer: NodeId;
  readonly incarnation: Incarnation;
}

/** The part of a timestamp that clients see. It leaves out the writer's incarnation. */
export type Tag = readonly [counter: number, writer: NodeId];

export function compareTimestamps(a: Timestamp, b: Timestamp): number {
  if (a.counter !== b.counter) return a.counter - b.counter;
  const order = compareNatural(a.writer, b.writer);
  if (order !== 0 || a.incarnation === b.incarnation) return order;
  return a.incarnation < b.incarnation ? -1 : 1;
}

/** Whether `timestamp` is greater than `other`; undefined, for a register that was never written, is below all. */
export function isNewer(timestamp: Timestamp, other: Timestamp | undefined): boolean {
  return other === undefined || compareTimestamps(timestamp, other) > 0;
}

/** Whether `tag` is of a later write than `than`; undefined, of a register that was never written, is before all. */
export function isLaterTag(tag: Tag | undefined, than: Tag | undefined): boolean {
  if (!tag || !than) return tag !== undefined;
  return tag[0] === than[0] ? compareNatural(tag[1], than[1]) > 0 : tag[0] > than[0];
}

export function tagOf({ counter, writer }: Timestamp): Tag {
  return [counter, writer];
}

/** The counter of a timestamp, or 0 for a register that was never written. */
export function counterOf(timestamp: Timestamp | undefined): number {
  return timestamp?.counter ?? 0;
}
