import { once } from 'node:events';
import { status, type handleServerStreamingCall } from '@grpc/grpc-js';
import { BackupEncoder, backupSources, TemporaryFile } from '@synod/server/internal/backup';
import { hasCode, statusOf } from '../errors.js';
import type { KvNode } from '../node/kv-node.js';
import type { pb } from '../protocol.js';

/** etcdctl keeps a file only if it consists of blocks of this size and a SHA-256. */
const blockBytes = 512;
const checksumBytes = 32;
const messageBytes = 256 << 10;

/**
 * Serves `etcdctl snapshot save` with a backup file, as fast as the client reads it. Each message says how much follows, so
 * the file is first written to disk.
 */
export function snapshotCall(node: KvNode): handleServerStreamingCall<object, pb.SnapshotResponse> {
  return (call) => {
    const cancelled = new AbortController();
    const { signal } = cancelled;
    call.once('cancelled', () => cancelled.abort());
    const send = async (): Promise<void> => {
      const file = await TemporaryFile.create(node.dataDirectory!);
      try {
        for await (const part of backupOf(node)) {
          signal.throwIfAborted();
          await file.append(part);
        }
        for await (const message of messagesOf(file)) {
          signal.throwIfAborted();
          if (!call.write(message)) await once(call, 'drain', { signal });
        }
      } finally {
        await file.close();
      }
      call.end();
    };
    send().catch((error: unknown) => {
      if (!call.cancelled) call.emit('error', statusOfFailure(error));
    });
  };
}

/** etcd has no text for a disk without room, and the nearest one would blame the lack of a leader. */
function statusOfFailure(error: unknown): ReturnType<typeof statusOf> {
  if (!hasCode(error, 'resource_exhausted')) return statusOf(error);
  return { code: status.RESOURCE_EXHAUSTED, details: `etcdserver: ${(error as Error).message}` };
}

/** Unlike etcd's, the count includes the checksum. A program that stops reading at 0 then has a file that can be restored. */
async function* messagesOf(file: TemporaryFile): AsyncGenerator<pb.SnapshotResponse> {
  while (file.unreadBytes > checksumBytes) {
    const blob = await file.read(Math.min(messageBytes, file.unreadBytes - checksumBytes));
    yield { blob, remainingBytes: BigInt(file.unreadBytes) };
  }
  // As in etcd, the checksum has a message of its own.
  yield { blob: await file.read(checksumBytes) };
}

async function* backupOf({ replica }: KvNode): AsyncGenerator<Buffer> {
  const encoder = new BackupEncoder();
  for await (const { store, records } of backupSources.get(replica)!.pages('')) {
    if (store) yield* [encoder.start(), encoder.store(store)];
    else yield encoder.records(records);
  }
  yield* [encoder.padding(blockBytes), encoder.checksum()];
}
