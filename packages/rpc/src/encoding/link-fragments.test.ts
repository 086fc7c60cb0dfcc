import { afterEach, expect, jest, test } from '@jest/globals';
import * as fc from 'fast-check';
import { Heartbeat, PeerServiceService, type LinkRequest } from '../gen/synod/peer/v1/peer.js';
import { peerLink } from './link-frames.js';
import { FieldReader } from './protobuf-fields.js';

const generated = PeerServiceService.link;
const fragmentOf = (bytes: number, last = false, number = 0): LinkRequest => ({
  content: { $case: 'fragment', value: { data: Buffer.alloc(bytes, 7), last, number } },
});

afterEach(() => void jest.restoreAllMocks());

test('a fragment has the bytes of the generated code, and is read as that reads it', async () => {
  const property = fc.property(fc.nat(20_000), fc.boolean(), fc.maxSafeNat(), (bytes, last, number) => {
    const encoded = generated.requestSerialize(fragmentOf(bytes, last, number));
    expect(peerLink.requestSerialize(fragmentOf(bytes, last, number)).equals(encoded)).toBe(true);
    expect(peerLink.requestDeserialize(encoded)).toEqual(generated.requestDeserialize(encoded));
  });
  await fc.assert(property, { seed: 1, numRuns: 30, examples: [[0, false, 0]] });
});

test('neither a fragment nor a heartbeat is tried as a frame first', () => {
  const expectField = jest.spyOn(FieldReader.prototype, 'expect');
  const heartbeat: LinkRequest = { content: { $case: 'heartbeat', value: Heartbeat.create({ hears: true }) } };
  for (const request of [fragmentOf(10), heartbeat]) peerLink.requestDeserialize(generated.requestSerialize(request));
  expect(expectField.mock.results.map(({ type }) => type)).toEqual(['return', 'return']);
});

test('a fragment is a view only if it fills much of its buffer', () => {
  const chunk = Buffer.alloc(65_536);
  const isView = (bytes: number) => {
    const length = generated.requestSerialize(fragmentOf(bytes)).copy(chunk);
    const { value } = peerLink.requestDeserialize(chunk.subarray(0, length)).content!;
    return (value as { data: Buffer }).data.buffer === chunk.buffer;
  };
  expect([isView(60_000), isView(20_000)]).toEqual([true, false]);
});
