import { EventEmitter } from 'node:events';
import { Metadata } from '@grpc/grpc-js';
import { afterEach, expect, test } from '@jest/globals';
import { cleanup } from '@synod/rpc/testing';
import { startCluster } from '../../test/cluster.js';
import { pb } from '../protocol/protocol.js';
import { keysOf } from '../protocol/requests.js';
import { watchOf } from '../protocol/scans.js';
import { EtcdServices } from './etcd-services.js';

const opened = cleanup(afterEach);

test('the call of a watcher that reads nothing holds its events as bytes, which are outside the heap', async () => {
  const { a } = await startCluster();
  await a.put('k1', 'v');
  await a.put('k2', 'v');
  const etcd = opened(new EtcdServices(a.node, 'http'));
  const watch = etcd.services.find(({ name }) => name.endsWith('Watch'))!.implementation['watch']!;
  const unread: Buffer[] = [];
  const call = Object.assign(new EventEmitter(), {
    metadata: new Metadata(),
    write: (response: Buffer) => unread.push(response),
  });
  call.on('error', () => {});

  watch(call as never, undefined as never);
  call.emit('data', { requestUnion: { $case: 'createRequest', value: watchOf(keysOf('k', true), 0) } });

  expect(unread).toEqual([expect.any(Buffer), expect.any(Buffer)]);
  const { events } = pb.WatchResponse.decode(unread[1]!);
  expect(events.map(({ kv }) => String(kv!.key))).toEqual(['k1', 'k2']);
});
