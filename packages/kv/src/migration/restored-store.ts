// The state of a store in a backup, for a restore that changes it.
import { SynodError } from '@synod/kernel';
import { replayInto, replica, versionIn, type Snapshot } from '@synod/replica/internal/backup';
import type { Image } from '@synod/server/internal/backup';
import { commandCodec, format } from '../store/commands.js';
import { KvMachine } from '../store/kv-machine.js';

/** Revisions are numbers here, and must have room to grow. */
const maxRevision = 2 ** 52;

export interface RestoredStore extends Snapshot {
  readonly revision: number;
}

/** Whether these are the stores of a key-value store, and not of another application. */
export async function isKeyValueStore(images: readonly Image[]): Promise<boolean> {
  if (images[0]!.format !== replica.format) return false;
  const version = await versionIn(images);
  if (version !== undefined) return version === format;
  // A store of 0.2.0 does not name its application.
  return replayInto(images, new KvMachine(), commandCodec).then(
    () => true,
    () => false,
  );
}

/**
 * The state at the end of the backup, without the client addresses of the old servers: clients that learn their endpoints
 * would be led there. With a `bump` above 0, the revision is that much higher, and all earlier ones are compacted. Rejects
 * with `SynodError`.
 */
export async function restoredStore(images: readonly Image[], bump: number): Promise<RestoredStore> {
  const machine = new KvMachine();
  await replayInto(images, machine, commandCodec);
  const { store, clientUrls } = machine.state;
  clientUrls.clear();
  if (bump > 0) {
    if (machine.state.import?.copy) throw cannotBump('the backup holds an import that had not finished');
    if (store.revision + bump > maxRevision) throw cannotBump(`a revision must not exceed ${maxRevision}`);
    store.revision += bump;
    store.compact(store.revision);
  }
  return { revision: store.revision, version: format, write: () => machine.snapshot() };
}

function cannotBump(reason: string): SynodError {
  return new SynodError('config', `the revision cannot be raised: ${reason}`);
}
