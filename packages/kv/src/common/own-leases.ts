/**
 * The ids of the leases that clients in this thread renew, or are revoking. After its event loop was blocked, a
 * single-node store extends other leases, whose renewals may still wait in its sockets (`node/upkeep.ts`). The leases
 * in this set get no extension, because their holders were blocked too.
 */
export const ownLeases: Set<bigint> = new Set();
