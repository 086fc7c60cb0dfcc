// Encodes responses in parts. That works because Protobuf reads two messages in a row as one with the fields of both.
import type { Clock } from '@synod/kernel';
import { nextTurn } from '../common/clock.js';
import { toEvent } from '../node/watch-stream.js';
import { pb, type Event } from '../protocol/protocol.js';
import { sizeOf, type Change } from '../store/revisions.js';
import { weightOf } from '../store/validate.js';
import { encoderOf, wireOf } from '../protocol/wire.js';
import { EncodedTxn } from './sizes.js';

export const keysPerSlice = 5_000;
const cachedBytes = 2 << 20;

const [range, txn] = [wireOf('range'), wireOf('txn')];
const watch = { ...pb.WatchService.watch, responseSerialize: encoderOf(pb.WatchResponse) };
const encoded = Symbol('encoded');
type Encoded<T> = T & { [encoded]?: Buffer };

/**
 * Encodes a large range response over several turns of the event loop, and caches the bytes on it. Resolves to its
 * approximate size in memory.
 */
export async function encodeAhead(response: Encoded<pb.RangeResponse>, clock: Clock): Promise<number> {
  const parts = [range.responseSerialize({ ...response, kvs: [] })];
  let bytes = 0;
  for (let at = 0; at < response.kvs.length; at += keysPerSlice) {
    const kvs = response.kvs.slice(at, at + keysPerSlice);
    parts.push(range.responseSerialize({ header: undefined, kvs, more: false, count: 0n }));
    bytes += weightOf(kvs);
    await nextTurn(clock);
  }
  response[encoded] = Buffer.concat(parts);
  return bytes;
}

const noResponse = pb.WatchResponse.create();

/**
 * Returns an event that has its key and values only as bytes for `encodeEvents`. They take nothing from Node's buffer
 * pool, because the event may be kept for long. On a busy server, each small buffer would keep a block of 64 KiB alive.
 */
function toEncodedEvent(change: Change, previous: Change | undefined): Encoded<Event> {
  const event = toEvent(change, previous);
  const pooled = watch.responseSerialize({ ...noResponse, events: [event] });
  const bytes = Buffer.allocUnsafeSlow(pooled.length);
  bytes.set(pooled);
  return { type: event.type, kv: undefined, prevKv: undefined, [encoded]: bytes };
}

/** Gives the watchers of a port the same object for a recent event, which is therefore encoded only once. */
export function sharedEvents(): typeof toEvent {
  let [plain, withPrevious, bytes] = [new Map<Change, Event>(), new Map<Change, Event>(), 0];
  return (change, previous) => {
    const events = previous ? withPrevious : plain;
    let event = events.get(change);
    if (event) return event;
    events.set(change, (event = toEncodedEvent(change, previous)));
    bytes += sizeOf(change) + sizeOf(previous);
    if (bytes > cachedBytes) [plain, withPrevious, bytes] = [new Map<Change, Event>(), new Map<Change, Event>(), 0];
    return event;
  };
}

/**
 * Encodes a response, and removes its events. grpc-js keeps a response until the client has read it, and the events of
 * many stalled watchers would fill the heap, whereas their bytes are outside it.
 */
function encodeEvents(response: pb.WatchResponse): Buffer {
  const parts = [watch.responseSerialize({ ...response, events: [] })];
  const events: Encoded<Event>[] = response.events;
  response.events = [];
  if (events[0]?.[encoded]) {
    // Either all events of a response come from `sharedEvents`, or none does.
    for (const event of events) parts.push(event[encoded]!);
  } else {
    // Encode many events in slices, without caching. A buffer for each would take more of the heap than the store's
    // keys do.
    for (let at = 0; at < events.length; at += keysPerSlice) {
      parts.push(watch.responseSerialize({ ...noResponse, events: events.slice(at, at + keysPerSlice) }));
    }
  }
  return Buffer.concat(parts);
}

/**
 * The gRPC service definitions whose codecs differ from the generated ones. Transactions and batches reach their
 * handlers undecoded, so that their size can be checked before decoding takes memory.
 */
export const definitions = {
  kv: {
    ...pb.KVService,
    range: {
      ...range,
      responseSerialize: (response: Encoded<pb.RangeResponse>) =>
        response[encoded] ?? range.responseSerialize(response),
    },
    put: wireOf('put'),
    txn: { ...txn, requestDeserialize: (bytes: Buffer) => new EncodedTxn(bytes) },
  },
  watch: { watch: { ...watch, responseSerialize: encodeEvents } },
  batch: { batch: { ...pb.BatchService.batch, requestDeserialize: (bytes: Buffer) => bytes } },
};
