// How much a heap may hold. Only limits count here, and never what is in use, so the results do not change while a process runs.
import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import { resourceLimits } from 'node:worker_threads';

export const MiB: number = 1 << 20;
/** What a server needs beside its store: its code, and the requests in flight. */
export const reservedBytes: number = 48 * MiB;
/** The heap that a counted byte takes at worst, which is in a store of leases. Keys and history take 0.7 to 1.2. */
const heapPerCountedByte = 1.9;
/** V8's young generation is so many times `--max-semi-space-size`. */
const semiSpaces = 3;

/** What a process knows about the size of its heap. */
export interface HeapSettings {
  /** V8's `heap_size_limit`. It includes the young generation, which holds nothing for long. */
  readonly heapBytes: number;
  /** Node's flags. Of two with the same name, the later one counts. */
  readonly flags: string;
  /** In a worker thread, the size of its young generation. */
  readonly workerYoungMiB?: number | undefined;
}

/** The bytes that lasting objects may take in this thread. */
export function ownHeapLimit(): number {
  // Bun has no such limit, and gives a figure that follows its use of memory.
  if (process.versions['bun'] !== undefined) return Infinity;
  return heapLimitWithin({
    heapBytes: getHeapStatistics().heap_size_limit,
    flags: [process.env['NODE_OPTIONS'], ...process.execArgv].join(' '),
    workerYoungMiB: resourceLimits?.maxYoungGenerationSizeMb,
  });
}

/** The memory of the container, or else of the machine. */
export function ownMemoryLimit(): number {
  // Without a container, Node gives 0, undefined or a huge number, depending on its version.
  const containerBytes = process.constrainedMemory?.() || Infinity;
  return Math.min(containerBytes, totalmem());
}

/** V8 does not tell the size of its old generation, so this goes by the settings. Without any, the young one is small. */
export function heapLimitWithin({ heapBytes, flags, workerYoungMiB = 0 }: HeapSettings): number {
  const oldMiB = flagValue(flags, 'max-old-space-size');
  if (oldMiB !== undefined) return Math.min(oldMiB * MiB, heapBytes);
  const semiSpaceMiB = flagValue(flags, 'max-semi-space-size');
  const youngMiB = semiSpaceMiB === undefined ? workerYoungMiB : semiSpaces * semiSpaceMiB;
  const oldBytes = heapBytes - youngMiB * MiB;
  // A program may have changed NODE_OPTIONS for its children, so that the flags do not describe this heap.
  const isPlausible = oldBytes > 0;
  return isPlausible ? oldBytes : heapBytes;
}

/** The largest store that fits into a heap, as the quota counts it. */
export function largestStoreBytes(heapBytes: number): number {
  return inWholeMiB((heapBytes - reservedBytes) / heapPerCountedByte);
}

/** A store of this size leaves half of its room free, for the garbage that rewriting it makes. */
export function comfortableStoreBytes(heapBytes: number): number {
  return inWholeMiB((heapBytes - reservedBytes) / heapPerCountedByte / 2);
}

/** Rounds down, but not below one MiB. */
function inWholeMiB(bytes: number): number {
  return Math.max(1, Math.floor(bytes / MiB)) * MiB;
}

/** Undefined if the flag is absent or 0, which V8 treats alike. */
function flagValue(flags: string, name: string): number | undefined {
  const matches = [...flags.replaceAll('_', '-').matchAll(new RegExp(`-${name}=(\\d+)`, 'g'))];
  return Number(matches.at(-1)?.[1]) || undefined;
}
