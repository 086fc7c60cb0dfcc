import { createHash } from 'node:crypto';
import { readdir } from 'node:fs/promises';
import { Client, credentials, status } from '@grpc/grpc-js';
import { afterEach, expect, jest, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import { cleanup } from '@synod/rpc/testing';
import { TemporaryFile } from '@synod/server/internal/backup';
import { startServedStore } from '../../test/relayed-store.js';
import { pb } from '../protocol/protocol.js';

const opened = cleanup(afterEach);

test('each message of a snapshot says how many bytes follow, also while the store is written', async () => {
  const { kv, endpoint, dataDirectory } = opened(await startServedStore());
  for (const key of ['a', 'b', 'c']) await kv.put(key, 'x'.repeat(400_000));
  const filesBefore = await readdir(dataDirectory);
  const client = opened(new Client(endpoint, credentials.createInsecure()));
  const { path, requestSerialize, responseDeserialize } = pb.MaintenanceService.snapshot;
  const messages: pb.SnapshotResponse[] = [];
  for await (const message of client.makeServerStreamRequest(path, requestSerialize, responseDeserialize, {})) {
    messages.push(message as pb.SnapshotResponse);
    await kv.put(`later/${messages.length}`, 'x'.repeat(10_000));
  }

  const bytesFrom = (index: number) => Buffer.concat(messages.slice(index).map(({ blob }) => blob));
  expect(messages.length).toBeGreaterThan(4);
  expect(messages.map(({ remainingBytes }) => Number(remainingBytes ?? 0))).toEqual(
    messages.map((_, index) => bytesFrom(index + 1).length),
  );
  const file = bytesFrom(0);
  expect(messages.at(-1)!.blob).toEqual(createHash('sha256').update(file.subarray(0, -32)).digest());
  expect(await readdir(dataDirectory)).toEqual(filesBefore);
});

test('a snapshot that would fill the disk is refused with the reason, and leaves no file', async () => {
  const { endpoint, dataDirectory } = opened(await startServedStore());
  const filesBefore = await readdir(dataDirectory);
  const noRoom = new SynodError('resource_exhausted', 'the disk has no room');
  jest.spyOn(TemporaryFile.prototype, 'append').mockRejectedValueOnce(noRoom);
  const client = opened(new Client(endpoint, credentials.createInsecure()));
  const { path, requestSerialize, responseDeserialize } = pb.MaintenanceService.snapshot;
  const messages = client.makeServerStreamRequest(path, requestSerialize, responseDeserialize, {});
  await expect(messages.toArray()).rejects.toMatchObject({
    code: status.RESOURCE_EXHAUSTED,
    details: 'etcdserver: the disk has no room',
  });
  expect(await readdir(dataDirectory)).toEqual(filesBefore);
});
