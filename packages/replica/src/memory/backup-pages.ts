import type { NodeId, Storage } from '@synod/kernel';
import { alone } from '@synod/server/internal/alone';
import { allKeys, pagesOf, type BackupPage } from '@synod/server/internal/backup';
import { format } from '../encoding/format.js';

/** Yields the records of an in-memory server as backup pages, labelled as the backup of a single-node store. */
export async function* backupPagesOf(storage: Storage, server: NodeId): AsyncGenerator<BackupPage> {
  const store = { cluster: alone.cluster, server, format, fingerprint: '', replicaSets: [], founding: '' };
  yield { store, records: [] };
  yield* pagesOf(storage.scan(allKeys));
}
