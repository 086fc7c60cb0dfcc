// A watch has two streams while its client moves to another server. The test decides in which turn each of them answers.
import { EventEmitter, on } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from '@jest/globals';
import { TestClock } from '@synod/kernel/testing';
import { headerAt, pb } from '../../protocol/protocol.js';
import { RemoteWatch } from './remote-watch.js';

function scriptedServer() {
  const wire = new EventEmitter();
  const watch = () => ({ responses: responsesOf(on(wire, 'response')), requestProgress() {} });
  const send = (fields: object) => wire.emit('response', pb.WatchResponse.create({ header: headerAt(9), ...fields }));
  return { link: { users: 0, channel: { hasBatches: true, watch } }, send };
}

async function* responsesOf(emitted: AsyncIterable<unknown[]>) {
  for await (const [response] of emitted) yield response;
}

/** A watch from revision 2. `seen` gets the revisions of its events, and the code of its error. */
async function watchOnTwoServers() {
  const earlier = scriptedServer();
  const later = scriptedServer();
  const listeners = new Set<() => void>();
  const endpoints = { current: earlier.link, listeners, responded() {}, release() {}, pause: async () => {} };
  const context = { endpoints, clock: new TestClock(), latest: new Map() };
  const request = pb.WatchCreateRequest.create({ key: Buffer.from('k'), startRevision: 2n });
  const seen: unknown[] = [];
  const reader = {
    take: ({ events }: { events: pb.WatchResponse['events'] }) => seen.push(...events.map(({ kv }) => kv!.modRevision)),
    fail: ({ code }: { code: string }) => seen.push(code),
  };
  new RemoteWatch(context as never, request, 1).add(reader as never);
  endpoints.current = later.link;
  for (const moved of listeners) moved();
  await nextTurn();
  return { earlier, later, seen };
}

const eventAt = (modRevision: bigint) => ({ events: [{ kv: { key: Buffer.from('k'), modRevision } }] });

test('the earlier stream delivers for as long as the later one is silent', async () => {
  const { earlier, seen } = await watchOnTwoServers();
  earlier.send(eventAt(7n));
  await nextTurn();
  expect(seen).toEqual([7n]);
});

test('a watch that is compacted on one of two streams yields nothing more from the other', async () => {
  const { earlier, later, seen } = await watchOnTwoServers();
  later.send({ canceled: true, compactRevision: 5n });
  earlier.send(eventAt(7n));
  await nextTurn();
  expect(seen).toEqual(['compacted']);
});
