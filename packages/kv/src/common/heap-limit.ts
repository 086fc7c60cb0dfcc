// How much a heap may hold. Only limits count here, and never what is in use, so the results do not change while a process runs.
import { totalmem } from 'node:os';

export const MiB: number = 1 << 20;
/** The heap that a server needs beside its store: its code, and the requests in flight. */
export const reservedBytes: number = 48 * MiB;
/**
 * The most bytes of heap per byte that the quota counts. A store full of leases is the worst case; keys and history
 * take 0.7 to 1.2.
 */
const heapPerCountedByte = 1.9;

/** The memory of the container, or else of the machine. */
export function ownMemoryLimit(): number {
  // Without a container, Node gives 0, undefined or a huge number, depending on its version.
  const containerBytes = process.constrainedMemory?.() || Infinity;
  return Math.min(containerBytes, totalmem());
}

/** The largest store that fits into a heap, as the quota counts it. */
export function largestStoreBytes(heapBytes: number): number {
  return inWholeMiB((heapBytes - reservedBytes) / heapPerCountedByte);
}

/** The smallest heap that holds a store. It is the inverse of `largestStoreBytes`. */
export function heapForStore(storeBytes: number): number {
  return reservedBytes + heapPerCountedByte * Math.ceil(storeBytes / MiB) * MiB;
}

/** Half of `largestStoreBytes`, which leaves room in the heap for the garbage that rewriting the store makes. */
export function comfortableStoreBytes(heapBytes: number): number {
  return inWholeMiB((heapBytes - reservedBytes) / heapPerCountedByte / 2);
}

/** Rounds down, but not below one MiB. */
function inWholeMiB(bytes: number): number {
  return Math.max(1, Math.floor(bytes / MiB)) * MiB;
}
