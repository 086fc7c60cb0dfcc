import { once } from 'node:events';
import type { handleServerStreamingCall } from '@grpc/grpc-js';
import { TemporaryFile } from '@synod/server/internal/backup';
import { status } from '@synod/rpc/internal/grpc/status';
import { backupOf } from './own-backup.js';
import { unsizedKey } from '../protocol/unsized.js';
import { EtcdError, hasCode, statusOf } from '../protocol/errors.js';
import type { KvNode } from '../node/kv-node.js';
import type { pb } from '../protocol/protocol.js';
import type { Port } from './serve-request.js';
import { lacksLeader } from './unary-call.js';

const checksumBytes = 32;
const messageBytes = 256 << 10;

/** Serves `etcdctl snapshot save` and `kv.backup` with a backup file, as fast as the client reads it. */
export function snapshotCall(port: Port): handleServerStreamingCall<object, pb.SnapshotResponse> {
  return (call) => {
    const cancelled = new AbortController();
    const { signal } = cancelled;
    call.once('cancelled', () => cancelled.abort());
    const isUnsized = call.metadata.get(unsizedKey).length > 0;
    const send = async (): Promise<void> => {
      if (lacksLeader(port, call)) throw new EtcdError('noLeader');
      const messages = isUnsized ? unsizedMessages(port.node) : sizedMessages(port.node, signal);
      for await (const message of messages) {
        signal.throwIfAborted();
        if (!call.write(message)) await once(call, 'drain', { signal });
      }
      call.end();
    };
    send().catch((error: unknown) => {
      if (!call.cancelled) call.emit('error', statusOfFailure(error));
    });
  };
}

/**
 * Returns the gRPC status of a failed backup. A full disk and a damaged store get their own, because etcd has no error
 * for them, and the usual mapping would report a missing leader.
 */
function statusOfFailure(error: unknown): ReturnType<typeof statusOf> {
  const details = `etcdserver: ${(error as Error).message}`;
  if (hasCode(error, 'resource_exhausted')) return { code: status.RESOURCE_EXHAUSTED, details };
  if (hasCode(error, 'corrupt')) return { code: status.DATA_LOSS, details };
  return statusOf(error);
}

async function* unsizedMessages(node: KvNode): AsyncGenerator<pb.SnapshotResponse> {
  for await (const part of backupOf(node)) {
    for (let at = 0; at < part.length; at += messageBytes) yield { blob: part.subarray(at, at + messageBytes) };
  }
}

/**
 * Streams a backup with `remainingBytes` in its messages. That needs the total size, so the backup first goes to a
 * temporary file.
 */
async function* sizedMessages(node: KvNode, signal: AbortSignal): AsyncGenerator<pb.SnapshotResponse> {
  const file = await TemporaryFile.create(node.dataDirectory!);
  try {
    for await (const part of backupOf(node)) {
      signal.throwIfAborted();
      await file.append(part);
    }
    yield* messagesOf(file);
  } finally {
    await file.close();
  }
}

/**
 * Streams a backup file. Unlike in etcd, `remainingBytes` includes the trailing checksum, so a client that stops
 * reading when it reaches 0 has a complete file.
 */
async function* messagesOf(file: TemporaryFile): AsyncGenerator<pb.SnapshotResponse> {
  while (file.unreadBytes > checksumBytes) {
    const blob = await file.read(Math.min(messageBytes, file.unreadBytes - checksumBytes));
    yield { blob, remainingBytes: BigInt(file.unreadBytes) };
  }
  // As in etcd, the checksum has a message of its own.
  yield { blob: await file.read(checksumBytes) };
}
