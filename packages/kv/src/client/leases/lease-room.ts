// Bounds the leases from `kv.lease()` that this process renews; those of locks and registrations are not counted. Each
// takes far more of the heap in its client than in the store.
import { nothingDone } from '@synod/kernel/internal/error-fields';
import { ownHeapLimit } from '@synod/kernel/internal/own-heap';
import { MiB, reservedBytes } from '../../common/heap-limit.js';

/**
 * The heap budget for one lease. A lease takes about 5 KiB with its signal and its timer. The rest is for a store in
 * the same process.
 */
const bytesPerLease = 10 << 10;
const leastLeases = 1_000;

let heapBytes: number | undefined;
let held = 0;

/**
 * Reserves heap for one lease, and returns the function that frees the reservation. Throws `SynodError`
 * `resource_exhausted` if the heap has no room for another lease.
 */
export function takeRoomForLease(): () => void {
  heapBytes ??= ownHeapLimit();
  const most = Math.max(leastLeases, (heapBytes - reservedBytes) / bytesPerLease);
  if (held >= most) {
    const problem = `this process renews ${held} leases, and its heap is limited to ${Math.ceil(heapBytes / MiB)} MiB`;
    const advice = "revoke some, use `ttl` for keys that only expire, or raise Node's --max-old-space-size";
    throw nothingDone('resource_exhausted', `${problem}: ${advice}`);
  }
  held++;
  return () => void held--;
}
