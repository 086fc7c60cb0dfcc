import { DefaultDeserializer, DefaultSerializer, serialize } from 'node:v8';
import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { readPrelude, writePrelude, type Primitive } from './prelude.js';

const anyUnits = fc.array(fc.nat(0xffff)).map((units) => String.fromCharCode(...units));
const latin1 = fc.uint8Array({ maxLength: 300 }).map((bytes) => Buffer.from(bytes).toString('latin1'));
const text = fc.oneof(fc.string(), latin1, anyUnits);
const edges = fc.constantFrom(undefined, null, -0, NaN, 2 ** 31, -(2 ** 31), 0n, -(2n ** 64n), 2n ** 64n - 1n);
const primitive = fc.oneof(text, fc.integer(), fc.double(), fc.bigInt(), fc.boolean(), edges);
const results = fc.array(fc.tuple(text, primitive)).map((entries) => new Map<string, Primitive>(entries));
const version = fc.option(text);
const seeded = { seed: 1, numRuns: 500 };

/** As the releases up to 0.5.0 write it. */
function writtenByV8(...values: unknown[]): Buffer {
  const serializer = new DefaultSerializer();
  serializer.writeHeader();
  for (const value of values) serializer.writeValue(value);
  return serializer.releaseBuffer();
}

test('V8 reads every prelude, as the releases up to 0.5.0 do', async () => {
  const property = fc.property(results, version, (map, tag) => {
    const deserializer = new DefaultDeserializer(writePrelude({ results: map, version: tag, library: undefined }));
    deserializer.readHeader();
    expect([...(deserializer.readValue() as Map<string, Primitive>)]).toEqual([...map]);
    expect([deserializer.readValue(), deserializer.readValue()]).toEqual([tag, undefined]);
  });
  await fc.assert(property, seeded);
});

test('every prelude that V8 has written is read', async () => {
  const property = fc.property(results, version, (map, tag) => {
    const prelude = readPrelude(writtenByV8(map, tag, '{"height":7}'));
    expect([...prelude.results]).toEqual([...map]);
    expect([prelude.version, prelude.library]).toEqual([tag, { height: 7 }]);
  });
  await fc.assert(property, seeded);
});

test('the bytes are those of version 15', () => {
  const values = ['é', '€', 'x€', -1, 300, 0.5, -(2n ** 64n), 0n, true, false, null, undefined];
  const map = new Map(values.map((value, at) => [`${at}`, value]));
  const bytes = Buffer.from(writePrelude({ results: map, version: '2', library: undefined }));
  expect(bytes).toEqual(writtenByV8(map, '2', undefined).fill(15, 1, 2));
});

test('a prelude without a version, and one with the header of a newer V8, are read', () => {
  const bytes = serialize(new Map([['id', 1]])).fill(16, 1, 2);
  expect(readPrelude(bytes)).toEqual({ results: new Map([['id', 1]]), version: undefined, library: undefined });
});

test('results that are cut short are damage', () => {
  const bytes = serialize(new Map<string, Primitive>(Object.entries({ a: 'text', b: 0.5, c: 7n })));
  for (let length = 0; length < bytes.length; length++) {
    expect(() => readPrelude(bytes.subarray(0, length))).toThrow(expect.objectContaining({ code: 'corrupt' }));
  }
});
