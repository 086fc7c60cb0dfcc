// The backup of a store that runs in this process.
import { writeFile } from 'node:fs/promises';
import type { CallOptions } from '@synod/replica';
import { BackupEncoder } from '@synod/server/internal/backup';
import type { KvNode } from '../node/kv-node.js';

/** etcdctl accepts a snapshot only if its length is a multiple of this size, plus a trailing SHA-256 checksum. */
const blockBytes = 512;

/** The bytes of a backup file. The last part is the checksum. */
export async function* backupOf({ replica }: KvNode): AsyncGenerator<Buffer> {
  const encoder = new BackupEncoder();
  for await (const { store, records } of replica.backupPages()) {
    if (store) yield* [encoder.start(), encoder.store(store)];
    else yield encoder.records(records);
  }
  yield* [encoder.padding(blockBytes), encoder.checksum()];
}

/** Fills a file with a backup. `timeoutMs` limits the wait for a majority. */
export async function writeOwnBackup(node: KvNode, file: string, options: CallOptions): Promise<void> {
  // Wait for a majority first. The wait in `backupPages` ignores the caller's timeout and signal, and fails on a server
  // that has only just started.
  await node.replica.sync(options);
  await writeFile(file, backupOf(node), { signal: options.signal });
}
