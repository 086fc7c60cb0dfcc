import assert from 'node:assert/strict';
import { expect, test } from '@jest/globals';
import { commandCodec, type Command } from './commands.js';

function grant(ID: bigint, TTL: bigint): Command {
  return { type: 'leaseGrant', quotaBytes: 2 ** 31, request: { ID, TTL } };
}

test('a grant is read as Protobuf has written it, with numbers of every length and sign', () => {
  const powers = Array.from({ length: 64 }, (_, bits) => 2n ** BigInt(bits));
  const numbers = powers.flatMap((power) => [power - 1n, -power]);
  for (const id of numbers) {
    for (const ttl of numbers) {
      const command = grant(id, ttl);
      assert.deepEqual(commandCodec.decode(commandCodec.encode(command)), command);
    }
  }
});

test('a grant that is cut within a field, or has an unknown one, is refused', () => {
  const bytes = commandCodec.encode(grant(1_000n, 60n));
  expect(() => commandCodec.decode(bytes.subarray(0, -1))).toThrow('unexpected end');
  expect(() => commandCodec.decode(Uint8Array.of(...bytes, 24, 1))).toThrow('24 is not the tag');
});
