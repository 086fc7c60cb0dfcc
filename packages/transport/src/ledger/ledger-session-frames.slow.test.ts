import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { Failure } from '@synod/rpc/internal/gen/synod/common/v1/failure';
import { SessionRequest, SessionResponse } from '@synod/rpc/internal/gen/synod/ledger/v1/ledger_service';
import { ledgerSession } from './ledger-session-frames.js';

const runs = { seed: 1, numRuns: 1000 };
const text = fc.oneof(fc.string({ maxLength: 200, size: 'max' }), fc.string({ unit: 'grapheme' }));
const number = fc.oneof(fc.nat(300), fc.maxSafeNat());
const amount = fc.oneof(number.map(BigInt), fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }));
const rarelyMissing = <T>(value: fc.Arbitrary<T>) => fc.option(value, { nil: undefined, freq: 20 });
const few = <T>(value: fc.Arbitrary<T>) => fc.array(value, { minLength: 1, maxLength: 3 });

const transfer = rarelyMissing(fc.record({ id: text, from: text, to: text, amount }));
const request = fc.record({
  transfer,
  shortPolicy: fc.nat(3),
  durability: fc.nat(3),
  gatherFrom: fc.array(text, { maxLength: 2 }),
});
const outcome = fc.record({
  id: text,
  status: fc.nat(5),
  sequence: number,
  reason: text,
  committed: fc.boolean(),
  height: number,
});
const result = fc.oneof(
  { weight: 9, arbitrary: outcome.map((value) => ({ $case: 'outcome' as const, value })) },
  text.map((message) => ({ $case: 'failure' as const, value: Failure.create({ message }) })),
);

describe('requests', () => {
  const frames = fc.record({ items: few(fc.record({ number, request: rarelyMissing(request) })) });
  agreeWith(SessionRequest, frames, ledgerSession.requestSerialize, ledgerSession.requestDeserialize);
});

describe('responses', () => {
  const frames = fc.record({
    results: few(fc.record({ number, result: fc.record({ result: rarelyMissing(result) }) })),
  });
  agreeWith(SessionResponse, frames, ledgerSession.responseSerialize, ledgerSession.responseDeserialize);
});

function agreeWith<T>(
  generated: { encode(frame: T): { finish(): Uint8Array }; decode(bytes: Uint8Array): T },
  frames: fc.Arbitrary<NoInfer<T>>,
  write: (frame: T) => Buffer,
  read: (bytes: Buffer) => T,
): void {
  test('have the bytes of generated code, and come back as they were', async () => {
    const property = fc.property(frames, (frame) => {
      expect(write(frame).toString('hex')).toBe(Buffer.from(generated.encode(frame).finish()).toString('hex'));
      expect(read(write(frame))).toEqual(frame);
    });
    await fc.assert(property, runs);
  });

  test('that are cut short or flipped are read, or refused, as generated code does', async () => {
    const property = fc.property(frames, fc.nat(), fc.nat(255), (frame, place, flip) => {
      const bytes = write(frame);
      const at = place % bytes.length;
      bytes[at]! ^= flip;
      for (const damaged of [bytes, bytes.subarray(0, at)]) {
        expect(orRefused(() => read(damaged))).toEqual(orRefused(() => generated.decode(damaged)));
      }
    });
    await fc.assert(property, runs);
  });
}

function orRefused(read: () => unknown): unknown {
  try {
    return read();
  } catch {
    return 'refused';
  }
}
