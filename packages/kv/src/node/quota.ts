// The sizes that a server derives from its options and its own memory.
//
// No server knows another's heap. Each puts its own quota into the commands that it submits, and `apply` judges a
// command by the quota in it. So all servers judge a write alike, and a small quota refuses only the writes of that
// server's clients. The compactions that it causes apply to all servers.
import { defaults } from '../protocol/options.js';
import { comfortableStoreBytes, largestStoreBytes, MiB } from '../common/heap-limit.js';

export interface QuotaOptions {
  /** Default: what this server's heap can hold, up to `defaults.quotaBytes`. */
  readonly quotaBytes?: number | undefined;
  /** The limit of this server's heap. Default: none. */
  readonly heapBytes?: number | undefined;
  /** The memory limit of this server's container, or else the memory of its machine. Default: no limit. */
  readonly memoryBytes?: number | undefined;
}

export interface Quota {
  /**
   * Puts, leases and locks through this server are refused if the store would exceed this size. Deletes are not, and
   * the workers of queued jobs get some extra room (see backlog-room.ts).
   */
  readonly bytes: number;
  /** Automatic compactions aim to keep the store within this size. It is a target, and not a limit. */
  readonly preferredBytes: number;
  /** Whether the quota is below the usual default because the heap is too small for that. */
  readonly isLowered: boolean;
  readonly heapBytes: number;
  readonly memoryBytes: number;
  /** The largest store that the heap can hold. */
  readonly capacityBytes: number;
}

export function quotaOf({ quotaBytes, heapBytes = Infinity, memoryBytes = Infinity }: QuotaOptions): Quota {
  const capacityBytes = largestStoreBytes(heapBytes);
  // A small container makes the server keep less history. It does not lower the quota, because the server cannot know
  // what else uses the container's memory.
  const comfortableBytes = comfortableStoreBytes(Math.min(heapBytes, memoryBytes));
  return {
    bytes: quotaBytes ?? Math.min(defaults.quotaBytes, capacityBytes),
    preferredBytes: quotaBytes ?? Math.min(defaults.quotaBytes, comfortableBytes),
    isLowered: quotaBytes === undefined && capacityBytes < defaults.quotaBytes,
    heapBytes,
    memoryBytes,
    capacityBytes,
  };
}

/** Explains, for use in a message, that a small heap has lowered the server's quota. */
export function whyLowered({ bytes, heapBytes }: Quota, server: string): string {
  return `the quota is ${inMiB(bytes)}, because the heap of the server ${server} is limited to ${inMiB(heapBytes)}`;
}

export function inMiB(bytes: number): string {
  return `${Math.ceil(bytes / MiB)} MiB`;
}
