/**
 * The ids of the leases that clients in this thread hold. A store in the same thread cannot stall without stalling them, so it
 * knows that they have missed their renewals by their own fault.
 */
export const ownLeases: Set<bigint> = new Set();
