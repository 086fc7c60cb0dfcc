// Tells the user in time that a store outgrows its quota, its heap or its container, and what to do about that.
import type { Clock } from '@synod/kernel';
import { WarningThrottle } from '../common/warning-throttle.js';
import { adviceToGrow, adviceToHold, outsideHeapBytes } from './memory-advice.js';
import { inMiB, whyLowered, type Quota } from './quota.js';

/** The share of the quota from which a store counts as nearly full. */
const nearlyFull = 0.75;
/** A warning about the store's size is repeated after this time, if its cause remains or returns. */
const repeatMs = 60 * 60_000;
/** V8 lets a heap grow to about so many times the store's size before it collects, unless it comes near its limit. */
const heapGrowth = 5;

export type MemoryWarningKind = 'heap-too-small' | 'quota-near' | 'container-too-small';

/** The size of a store, as the quota counts it. */
export interface StoreSize {
  readonly bytes: number;
  /** The part of `bytes` that this server's automatic compactions cannot free. */
  readonly lastingBytes: number;
}

export class MemoryWarnings {
  readonly #server: string;
  readonly #quota: Quota;
  readonly #warn: (kind: MemoryWarningKind, message: string) => void;
  readonly #throttle: WarningThrottle<MemoryWarningKind>;

  constructor(server: string, quota: Quota, clock: Clock, warn: (kind: MemoryWarningKind, message: string) => void) {
    this.#server = server;
    this.#quota = quota;
    this.#throttle = new WarningThrottle(clock, repeatMs);
    this.#warn = warn;
  }

  /**
   * Warns if `quotaBytes` or `keepRevisions` does not suit the size of the heap. The options stay in effect regardless.
   */
  checkOptions(keepRevisions: number): void {
    const { bytes, capacityBytes, isLowered } = this.#quota;
    if (bytes > capacityBytes) {
      const problem = `quotaBytes is ${inMiB(bytes)}, but ${this.#heap}`;
      const advice = `lower the quota, or ${adviceToHold(this.#quota, bytes)}`;
      this.#warn('heap-too-small', `${problem}. Its process may run out of memory: ${advice}`);
    } else if (isLowered && keepRevisions === Infinity) {
      const problem = `automatic compaction is off, and ${whyLowered(this.#quota, this.#server)}`;
      const advice = `compact in time, or ${adviceToGrow(this.#quota, bytes)}`;
      this.#warn('heap-too-small', `${problem}. Writes are refused once the history fills it: ${advice}`);
    }
  }

  /**
   * Warns if the store is getting too large for the heap, the quota or the container. Cheap enough to call for each
   * write.
   */
  checkSize(size: StoreSize): void {
    const { bytes, lastingBytes } = size;
    if (lastingBytes > this.#quota.capacityBytes) {
      this.#warnIfDue('heap-too-small', () => this.#heapTooSmall(lastingBytes));
    } else if (lastingBytes > nearlyFull * this.#quota.bytes) {
      this.#warnIfDue('quota-near', () => this.#quotaNear(lastingBytes));
    }
    if (this.#mayOutgrowContainer(bytes)) this.#warnIfDue('container-too-small', () => this.#containerTooSmall(size));
  }

  /**
   * Whether the process may exceed its container's memory, and so be killed, before V8 sees a reason to collect
   * garbage.
   */
  #mayOutgrowContainer(storeBytes: number): boolean {
    const { heapBytes, memoryBytes } = this.#quota;
    const grownHeapBytes = Math.min(heapGrowth * storeBytes, heapBytes);
    return outsideHeapBytes + grownHeapBytes > memoryBytes;
  }

  #warnIfDue(kind: MemoryWarningKind, describe: () => string): void {
    if (this.#throttle.tryPass(kind)) this.#warn(kind, describe());
  }

  get #heap(): string {
    const { heapBytes, capacityBytes } = this.#quota;
    return `the heap of the server ${this.#server} is limited to ${inMiB(heapBytes)}, which is safe for ${inMiB(capacityBytes)}`;
  }

  #heapTooSmall(storeBytes: number): string {
    const problem = `the store holds ${inMiB(storeBytes)}, but ${this.#heap}`;
    const isRefusing = storeBytes > this.#quota.bytes;
    const effect = isRefusing
      ? 'That server refuses puts, leases and locks, and its process may run out of memory'
      : 'Its process may run out of memory';
    return `${problem}. ${effect}: delete keys and compact, or ${adviceToGrow(this.#quota, storeBytes)}`;
  }

  #quotaNear(storeBytes: number): string {
    const { bytes, isLowered } = this.#quota;
    const quota = isLowered
      ? whyLowered(this.#quota, this.#server)
      : `the quota of the server ${this.#server} is ${inMiB(bytes)}`;
    const advice = isLowered ? adviceToGrow(this.#quota, storeBytes) : 'raise quotaBytes';
    const effect = 'Puts, leases, locks and jobs fail at the quota';
    return `the store holds ${inMiB(storeBytes)}, and ${quota}. ${effect}: delete keys and compact, or ${advice}`;
  }

  #containerTooSmall({ bytes, lastingBytes }: StoreSize): string {
    const memory = `the container or machine of the server ${this.#server} has only ${inMiB(this.#quota.memoryBytes)}`;
    const effect = 'Its process may be killed for lack of memory before it collects its garbage';
    // The advice leaves out the history, which the server compacts to suit its heap.
    return `the store holds ${inMiB(bytes)}, and ${memory}. ${effect}: ${adviceToGrow(this.#quota, lastingBytes)}`;
  }
}
