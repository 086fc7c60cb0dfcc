import { defaults } from '../options.js';
import { MiB, safeStoreBytes } from './heap-limit.js';
import type { HeapPoll } from './heap-poll.js';

const largerHeap = "a larger heap (Node's --max-old-space-size)";

export interface QuotaOptions {
  /** Default: what the smallest heap among the members can hold, up to `defaults.quotaBytes`. */
  readonly quotaBytes?: number | undefined;
  readonly keepRevisions: number;
}

/** The quota that this server gives its writes, and what to tell the user about it. */
export class Quota {
  readonly #options: QuotaOptions;
  readonly #heaps: HeapPoll;

  constructor(options: QuotaOptions, heaps: HeapPoll) {
    this.#options = options;
    this.#heaps = heaps;
  }

  get bytes(): number {
    return this.#options.quotaBytes ?? Math.min(defaults.quotaBytes, this.#safeBytes);
  }

  /** Whether a small heap has lowered the default. */
  get isLowered(): boolean {
    return this.#options.quotaBytes === undefined && this.#safeBytes < defaults.quotaBytes;
  }

  /** Why a lowered quota is what it is. */
  get reason(): string {
    return `the quota is ${inMiB(this.bytes)}, because ${this.#smallestHeap}`;
  }

  /** For a write that a lowered quota has refused. */
  get advice(): string {
    return `${this.reason}: delete keys and compact, or give that server ${largerHeap}`;
  }

  /** Undefined if the options suit the smallest heap. */
  get warning(): string | undefined {
    if (this.bytes > this.#safeBytes) {
      const problem = `quotaBytes is ${inMiB(this.bytes)}, but ${this.#smallestHeap}, which is safe for ${inMiB(this.#safeBytes)}`;
      return `${problem}. Its process may run out of memory: lower the quota, or give it ${largerHeap}`;
    }
    if (this.isLowered && this.#options.keepRevisions === Infinity) {
      const problem = `automatic compaction is off, and ${this.reason}`;
      return `${problem}. Writes are refused once the history fills it: compact in time, or give that server ${largerHeap}`;
    }
    return undefined;
  }

  get #safeBytes(): number {
    return safeStoreBytes(this.#heaps.smallest.bytes);
  }

  get #smallestHeap(): string {
    const { server, bytes } = this.#heaps.smallest;
    return `the heap of the server ${server} is limited to ${inMiB(bytes)}`;
  }
}

function inMiB(bytes: number): string {
  return `${Math.ceil(bytes / MiB)} MiB`;
}
