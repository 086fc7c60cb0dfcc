// Tells the user in time that a store outgrows its quota, its heap or its container, and what to do about that.
import type { Clock } from '@synod/kernel';
import { WarningThrottle } from '../common/warning-throttle.js';
import { MiB } from '../common/heap-limit.js';
import { inMiB, largerHeap, whyLowered, type Quota } from './quota.js';

/** The share of the quota from which a store counts as nearly full. */
const nearlyFull = 0.75;
/** A warning about the store's size is repeated after this time, if its cause remains or returns. */
const repeatMs = 60 * 60_000;
/**
 * The memory that a process needs outside its heap: the runtime, LevelDB's buffers, and blocks and snapshots in flight.
 */
const outsideHeapBytes = 160 * MiB;
/** V8 lets a heap grow to about so many times the store's size before it collects, unless it comes near its limit. */
const heapGrowth = 5;
/** The smallest heap limit that the warning `container-too-small` recommends. */
const leastHeapBytes = 96 * MiB;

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
      const advice = `lower the quota, or give it ${largerHeap}`;
      this.#warn('heap-too-small', `${problem}. Its process may run out of memory: ${advice}`);
    } else if (isLowered && keepRevisions === Infinity) {
      const problem = `automatic compaction is off, and ${whyLowered(this.#quota, this.#server)}`;
      const advice = `compact in time, or give that server ${largerHeap}`;
      this.#warn('heap-too-small', `${problem}. Writes are refused once the history fills it: ${advice}`);
    }
  }

  /**
   * Warns if the store is getting too large for the heap, the quota or the container. Cheap enough to call for each
   * write.
   */
  checkSize({ bytes, lastingBytes }: StoreSize): void {
    if (lastingBytes > this.#quota.capacityBytes) {
      this.#warnIfDue('heap-too-small', () => this.#heapTooSmall(lastingBytes));
    } else if (lastingBytes > nearlyFull * this.#quota.bytes) {
      this.#warnIfDue('quota-near', () => this.#quotaNear(lastingBytes));
    }
    if (this.#mayOutgrowContainer(bytes)) this.#warnIfDue('container-too-small', () => this.#containerTooSmall(bytes));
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
    return `${problem}. ${effect}: give it ${largerHeap}, or delete keys and compact`;
  }

  #quotaNear(storeBytes: number): string {
    const { bytes, isLowered } = this.#quota;
    const quota = isLowered
      ? whyLowered(this.#quota, this.#server)
      : `the quota of the server ${this.#server} is ${inMiB(bytes)}`;
    const advice = isLowered ? `give that server ${largerHeap}` : 'raise quotaBytes';
    const effect = 'Puts, leases, locks and jobs fail at the quota';
    return `the store holds ${inMiB(storeBytes)}, and ${quota}. ${effect}: delete keys and compact, or ${advice}`;
  }

  #containerTooSmall(storeBytes: number): string {
    const { memoryBytes } = this.#quota;
    const problem = `the store holds ${inMiB(storeBytes)}, and its container or machine has only ${inMiB(memoryBytes)}`;
    const effect = 'The process may be killed for lack of memory before it collects its garbage';
    const fittingHeapBytes = Math.max(leastHeapBytes, memoryBytes - outsideHeapBytes);
    const flag = `--max-old-space-size=${Math.floor(fittingHeapBytes / MiB)}`;
    return `${problem}. ${effect}: give it more memory, or start Node with ${flag}, which also lowers the default quota`;
  }
}
