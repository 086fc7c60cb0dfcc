/**
 * Durable key-value storage. Writes are synced to a checksummed journal, and checkpoints later move them into LevelDB.
 *
 * ```ts
 * const storage = await LevelStorage.open({ directory, identity: { cluster: 'demo', node: 'S1', format: 'paxos-1' } });
 * ```
 *
 * @packageDocumentation
 */

// The API for applications.
export type { StoreIdentity } from './identity.js';
export { LevelStorage, type DiskIo, type LevelStorageOptions } from './level-storage.js';

// Building blocks for other Synod packages.
export { tablesInUse } from './files/check-files.js';
export { Inspection } from './inspection.js';
export { isLocked } from './lock.js';
export { syncPath } from './sync-path.js';
export { diskIoModes, type CheckpointLimits } from './level-storage.js';
/** @internal */
export { spoolName, TemporaryRoom } from './temporary-room.js';
