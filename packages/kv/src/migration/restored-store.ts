// Rebuilds the state of a key-value store from a backup, so that a restore can drop old addresses and raise the
// revision.
import { SynodError } from '@synod/kernel';
import { replayInto, replica, versionIn, type Snapshot } from '@synod/replica/internal/backup';
import type { Image } from '@synod/server/internal/backup';
import { commandCodec, format } from '../store/commands.js';
import { KvMachine } from '../store/kv-machine.js';

/** The highest revision after a restore. Revisions are JavaScript numbers, so they need room to grow below 2 ** 53. */
const maxRevision = 2 ** 52;

export interface RestoredStore extends Snapshot {
  readonly revision: number;
}

/** Whether a backup's images hold the data of a key-value store, and not that of another application. */
export async function isKeyValueStore(images: readonly Image[]): Promise<boolean> {
  if (images[0]!.format !== replica.format) return false;
  const version = await versionIn(images);
  if (version !== undefined) return version === format;
  // Release 0.2.0 did not record which application wrote the data, so test whether the log replays as a key-value
  // store.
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
