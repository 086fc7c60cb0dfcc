/**
 * Tells which link version a peer must speak to understand the log of a replica's state machine. The key is the replica,
 * which outlasts its servers.
 */
export const oldestLinkVersions: WeakMap<object, () => number | undefined> = new WeakMap();
