// Frames as the release (d69f717) wrote them. Clients and servers of that version exist: never change these bytes.
import { describe, expect, test } from '@jest/globals';
import { SynodError } from '@synod/kernel';
import type { TransferRequest, TransferResult } from '@synod/rpc/internal/gen/synod/ledger/v1/ledger_service';
import type { OperationAnswer, RegisterOperation } from '../register/operation.js';
import { ledgerSession } from '../ledger/ledger-session-frames.js';
import { registerSession } from '../register/register-session-frames.js';

const transfer = { id: 't-1', from: 'alice', to: 'größe', amount: 45n };
const outcome = { id: 't-1', status: 0, sequence: 0, reason: '', committed: false, height: 0 };
const timestamp = { counter: 300, writer: 'S2', incarnation: '0123456789abcdef' };
const basis = 'fedcba9876543210';

/** Each case is a name, a message, and in hex the frame that holds it alone, under the number 300. */
function pin<Message>(
  write: (list: { number: number; message: Message }[]) => Buffer,
  read: (frame: Buffer) => unknown[],
  cases: [string, Message, string][],
): void {
  test.each(cases)('%s is written and read as released', (_, message, hex) => {
    expect(write([{ number: 300, message }]).toString('hex')).toBe(hex);
    expect(fieldsOf(read(Buffer.from(hex, 'hex')))).toEqual(fieldsOf([[300, message]]));
  });

  test('several share one frame', () => {
    const frame = write(cases.map(([, message]) => ({ number: 300, message })));
    expect(frame.toString('hex')).toBe(cases.map(([, , hex]) => hex).join(''));
    expect(fieldsOf(read(frame))).toEqual(fieldsOf(cases.map(([, message]) => [300, message])));
  });
}

/** Jest compares errors by their message alone. */
function fieldsOf(value: unknown): unknown {
  if (value instanceof SynodError) return { code: value.code, message: value.message, definite: value.definite };
  return Array.isArray(value) ? value.map(fieldsOf) : value;
}

describe('ledger requests', () => {
  pin<TransferRequest>(
    (list) =>
      ledgerSession.requestSerialize({ items: list.map(({ number, message }) => ({ number, request: message })) }),
    (frame) => ledgerSession.requestDeserialize(frame).items.map(({ number, request }) => [number, request]),
    [
      [
        'a transfer with defaults',
        { transfer, shortPolicy: 0, durability: 0, gatherFrom: [] },
        '0a1e08ac0212190a170a03742d311205616c6963651a076772c3b6c39f65202d',
      ],
      [
        'a transfer with every option',
        { transfer, shortPolicy: 2, durability: 2, gatherFrom: ['S1', 'S3'] },
        '0a2a08ac0212250a170a03742d311205616c6963651a076772c3b6c39f65202d100218022202533122025333',
      ],
      [
        'the largest amount',
        { transfer: { ...transfer, amount: 2n ** 64n - 1n }, shortPolicy: 1, durability: 1, gatherFrom: [] },
        '0a2b08ac0212260a200a03742d311205616c6963651a076772c3b6c39f6520ffffffffffffffffff0110011801',
      ],
      [
        'a long id',
        {
          transfer: { ...transfer, id: 'i'.repeat(128), amount: 2n ** 53n - 1n },
          shortPolicy: 0,
          durability: 0,
          gatherFrom: [],
        },
        '0aa50108ac02129f010a9c010a800169696969696969696969696969696969696969696969696969696969696969696969696969696969696969696969696969696969696969696969696969696969696969696969696969696969696969696969696969696969696969696969696969696969696969696969696969696969696969696969696969696969696969691205616c6963651a076772c3b6c39f6520ffffffffffffff0f',
      ],
    ],
  );
});

describe('ledger results', () => {
  pin<TransferResult>(
    (list) =>
      ledgerSession.responseSerialize({ results: list.map(({ number, message }) => ({ number, result: message })) }),
    (frame) => ledgerSession.responseDeserialize(frame).results.map(({ number, result }) => [number, result]),
    [
      [
        'a committed transfer',
        {
          result: {
            $case: 'outcome',
            value: { ...outcome, status: 2, sequence: 2 ** 40, committed: true, height: 300 },
          },
        },
        '0a1a08ac0212150a130a03742d31100218808080808020280130ac02',
      ],
      [
        'a refusal',
        { result: { $case: 'outcome', value: { ...outcome, status: 4, reason: 'insufficient funds' } } },
        '0a2208ac02121d0a1b0a03742d3110042212696e73756666696369656e742066756e6473',
      ],
      [
        'a failure',
        {
          result: { $case: 'failure', value: { code: 'unknown_account', message: 'no such account', definite: true } },
        },
        '0a2b08ac02122612240a0f756e6b6e6f776e5f6163636f756e74120f6e6f2073756368206163636f756e741801',
      ],
    ],
  );
});

describe('register requests', () => {
  pin<RegisterOperation>(
    (list) =>
      registerSession.requestSerialize({ items: list.map(({ number, message }) => ({ number, request: message })) }),
    (frame) => registerSession.requestDeserialize(frame).items.map(({ number, request }) => [number, request]),
    [
      ['a read', { type: 'read', key: 'größe' }, '0a1008ac02120b0a090a076772c3b6c39f65'],
      ['a write', { type: 'write', key: 'k', value: Buffer.of(0, 255) }, '0a0e08ac02120912070a016b120200ff'],
      ['an empty write', { type: 'write', key: 'k', value: Buffer.of() }, '0a0a08ac02120512030a016b'],
      [
        'a long write',
        { type: 'write', key: 'k', value: Buffer.alloc(130, 7) },
        '0a910108ac02128b011288010a016b12820107070707070707070707070707070707070707070707070707070707070707070707070707070707070707070707070707070707070707070707070707070707070707070707070707070707070707070707070707070707070707070707070707070707070707070707070707070707070707070707070707070707070707070707',
      ],
      ['a delete', { type: 'delete', key: 'k' }, '0a0a08ac0212051a030a016b'],
      [
        'a read of a replica',
        { type: 'consult', keys: ['a', 'b'], timestampOnly: false },
        '0a0d08ac02120822060a01610a0162',
      ],
      ['a read of timestamps', { type: 'consult', keys: ['a'], timestampOnly: true }, '0a0c08ac02120722050a01611001'],
    ],
  );
});

describe('register results', () => {
  pin<OperationAnswer>(
    (list) =>
      registerSession.responseSerialize({ results: list.map(({ number, message }) => ({ number, result: message })) }),
    (frame) => registerSession.responseDeserialize(frame).results.map(({ number, result }) => [number, result]),
    [
      [
        'a value',
        { type: 'value', value: Buffer.of(0, 255), tag: [300, 'S2'] },
        '0a1408ac02120f0a0d0a0200ff120708ac0212025332',
      ],
      [
        'an empty value',
        { type: 'value', value: Buffer.of(), tag: [1, 'S1'] },
        '0a1108ac02120c0a0a0a001206080112025331',
      ],
      ['a deleted register', { type: 'value', value: undefined, tag: [2, 'S1'] }, '0a0f08ac02120a0a081206080212025331'],
      ['a register never written', { type: 'value', value: undefined, tag: undefined }, '0a0708ac0212020a00'],
      ['a completed write', { type: 'written', tag: [2 ** 40, 'S1'] }, '0a1408ac02120f120d0a0b0880808080802012025331'],
      [
        'replies of a replica',
        {
          type: 'consulted',
          replies: [
            { value: Buffer.of(1), timestamp, replicas: 3, basis },
            { value: undefined, timestamp, replicas: 5, basis },
            { value: undefined, timestamp: undefined, replicas: 3, basis },
            undefined,
          ],
        },
        '0a5c08ac02125722550a220a0101120708ac02120253321a080123456789abcdef20032a08fedcba98765432100a1f120708ac02120253321a080123456789abcdef20052a08fedcba98765432100a0c20032a08fedcba98765432100a00',
      ],
      [
        'a definite failure',
        new SynodError('unknown_key', 'no such key', { definite: true }),
        '0a2308ac02121e1a1c0a0b756e6b6e6f776e5f6b6579120b6e6f2073756368206b65791801',
      ],
      [
        'an unknown outcome',
        new SynodError('no_quorum', 'no majority', { definite: false }),
        '0a1f08ac02121a1a180a096e6f5f71756f72756d120b6e6f206d616a6f72697479',
      ],
    ],
  );
});
