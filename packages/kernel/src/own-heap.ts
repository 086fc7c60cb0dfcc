// The size of this thread's heap, without the young generation, which differs widely between versions of Node.
import { getHeapStatistics } from 'node:v8';
import { resourceLimits } from 'node:worker_threads';

const MiB = 1 << 20;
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

/** Undefined if the flag is absent or 0, which V8 treats alike. */
function flagValue(flags: string, name: string): number | undefined {
  const matches = [...flags.replaceAll('_', '-').matchAll(new RegExp(`-${name}=(\\d+)`, 'g'))];
  return Number(matches.at(-1)?.[1]) || undefined;
}
