import { describe, expect, test } from '@jest/globals';
import { encoded } from '@synod/kernel/testing';
import * as fc from 'fast-check';
import {
  liveKeys,
  nameInKey,
  registerKeys,
  registerRecordCodec,
  rememberedCellKey,
  type RegisterRecord,
  type MemberState,
} from './records.js';

const name = fc.string({ minLength: 1, unit: 'binary' });
const standing = fc.constantFrom<MemberState>('member', 'lost', 'waiting', 'copying');
const anyRecord: fc.Arbitrary<RegisterRecord> = fc.oneof(
  fc.record({ kind: fc.constant('node' as const), identity: name, incarnation: name, standing }),
  fc.record({ kind: fc.constant('peer' as const), identity: name }),
  fc.record({ kind: fc.constantFrom('known' as const, 'healed' as const) }),
  fc.record({ kind: fc.constant('set' as const), writer: name, replicas: fc.array(name) }),
  fc.record({
    kind: fc.constant('replacement' as const),
    version: fc.nat(),
    disk: name,
    address: name,
    done: fc.boolean(),
    isClaim: fc.constantFrom(true, undefined),
  }),
  fc.record({
    kind: fc.constant('cell' as const),
    set: fc.nat(),
    counter: fc.maxSafeNat(),
    writer: name,
    incarnation: name,
    value: fc.option(fc.uint8Array(), { nil: undefined }),
  }),
);

const bytesOf = (record: RegisterRecord): Uint8Array => encoded(registerRecordCodec, record);

describe('records', () => {
  test('come back from storage as they went', async () => {
    await fc.assert(
      fc.property(anyRecord, (record) => expect(registerRecordCodec.decode('', bytesOf(record))).toEqual(record)),
    );
  });

  test('of a node as it was written before there were replacements are read', () => {
    const record = { kind: 'node' as const, identity: 'a', incarnation: 'b', standing: 'lost' as const };
    expect(registerRecordCodec.decode('', Uint8Array.of(0, 1, 97, 1, 98, 1))).toEqual(record);
  });

  test('of cells name their own life, whichever was written before', async () => {
    const incarnationOf = { writer: fc.constantFrom('S1', 'S2'), incarnation: fc.constantFrom('i1', 'i2') };
    await fc.assert(
      fc.property(fc.array(fc.record(incarnationOf)), (lives) => {
        for (const { writer, incarnation } of lives) {
          const record = { kind: 'cell' as const, set: 1, counter: 1, writer, incarnation, value: undefined };
          expect(registerRecordCodec.decode('', bytesOf(record))).toEqual(record);
        }
      }),
    );
  });

  test('an empty value is not a tombstone', () => {
    const cell = { kind: 'cell' as const, set: 1, counter: 1, writer: 'S1', incarnation: '0' };
    expect(bytesOf({ ...cell, value: Uint8Array.of() })).not.toEqual(bytesOf({ ...cell, value: undefined }));
  });

  test.each([
    ['of no known kind', Uint8Array.of(7)],
    ['that end early', bytesOf({ kind: 'peer', identity: 'abc' }).slice(0, -1)],
    ['of no known standing', Uint8Array.of(0, 0, 0, 4)],
    ['that go on', Uint8Array.of(...bytesOf({ kind: 'known' }), 0)],
  ])('%s are damaged', (_, bytes) => {
    expect(() => registerRecordCodec.decode('', bytes)).toThrow(expect.objectContaining({ code: 'corrupt' }));
  });

  test('lie in the range that is read at start, under names that lead back', () => {
    const keys = [
      registerKeys.node,
      registerKeys.healed,
      registerKeys.peer('a:1'),
      registerKeys.known('a:1'),
      registerKeys.replacement('a:1'),
      registerKeys.set(1),
    ];
    for (const key of [...keys, registerKeys.cell('config/ü~')]) {
      expect(key >= liveKeys.from && key < liveKeys.to).toBe(true);
      expect(key).toMatch(/^[ -~]+$/);
    }
    expect(nameInKey(registerKeys.cell('config/ü~'))).toBe('config/ü~');
  });
});

test('a key of storage that is remembered is that of its register, whichever others had its place', async () => {
  const asked = fc.tuple(fc.constantFrom('', 'a', 'b', 'ü/~'), fc.constantFrom(0, 1, 16_384, 2 ** 31));
  await fc.assert(
    fc.property(fc.array(asked), (all) => {
      for (const [key, place] of all) expect(rememberedCellKey(key, place)).toBe(registerKeys.cell(key));
    }),
  );
});
