import assert from 'node:assert/strict';
import { fromBinary, fromJson, ScalarType, toBinary, toJson } from '@bufbuild/protobuf';
import type { DescField, DescMessage, JsonObject, JsonValue } from '@bufbuild/protobuf';
import { expect, test } from '@jest/globals';
import type { GrpcService } from '../host/grpc-service.js';
import { encodeRequest } from './request-json.js';
import { ResponseConverter } from './response-json.js';
import { routesOf } from './routes.js';

const services = ['KV', 'Watch', 'Lease', 'Cluster', 'Maintenance', 'Auth'].map((name) => `etcdserverpb.${name}`);
const routes = routesOf(
  [...services, 'v3lockpb.Lock', 'v3electionpb.Election'].map((name) => ({ name }) as GrpcService),
);
const methods = [...new Set(routes.values())];

/** The request as the service gets it, in canonical JSON. */
function received(path: string, body: string): JsonValue {
  const { input } = routes.get(`/v3/${path}`)!;
  return toJson(input, fromBinary(input, encodeRequest(input, body)), { useProtoFieldName: true });
}

test.each([
  ['aw==', 'aw=='],
  ['aw', 'aw=='],
  ['+/+/', '+/+/'],
  ['-_-_', '+/+/'],
  ['-_8', '+/8='],
  ['-_8=', '+/8='],
  ['YWJj\r\naw==\n', 'YWJjaw=='],
  ['', undefined],
])('%j is base64', (value, stored) => {
  expect(received('kv/put', JSON.stringify({ value }))).toEqual({ value: stored });
});

test.each<unknown>([
  'hello world',
  'mode=fast',
  'a',
  'aw=',
  'aw===',
  '====',
  'aw==aw==',
  '-/+_',
  'é123',
  1234,
  [1],
  {},
])('%j is refused as bytes', (value) => {
  expect(() => received('kv/put', JSON.stringify({ value }))).toThrow('value: must be a string in base64');
});

test.each([
  ['12', '12'],
  ['"-1"', '-1'],
  ['1e2', '100'],
  ['"1.0"', '1'],
  ['1200e-2', '12'],
  ['9007199254740993.0', '9007199254740993'],
  ['-9223372036854775808', '-9223372036854775808'],
  ['null', undefined],
])('%s is the integer %s', (given, ID) => {
  expect(received('lease/revoke', `{"ID":${given}}`)).toEqual({ ID });
});

test.each([
  ...[
    '"12abc"',
    '""',
    '" 12"',
    '"+12"',
    '"012"',
    '"0x10"',
    '1.5',
    '1e999999999',
    'true',
    '[1]',
    '9223372036854775808',
  ].map((given) => ['lease/revoke', `{"ID":${given}}`, 'ID: must be an integer']),
  ['lease/revoke', '{"ID":012}', 'not valid JSON'],
  ['cluster/member/remove', '{"ID":"-1"}', 'ID: must be an integer from 0'],
  ['cluster/member/remove', '{"ID":18446744073709551616}', 'ID: must be an integer from 0'],
  ['kv/range', '{"sort_order":"ascend"}', 'sort_order: must be one of NONE, ASCEND, DESCEND'],
  ['kv/range', '{"sort_order":1.5}', 'sort_order: must be an integer'],
  ['kv/range', '{"sort_order":4294967297}', 'sort_order: must be an integer'],
  ['kv/range', '{"count_only":"false"}', 'count_only: must be true or false'],
  ['kv/range', '{"count_only":1}', 'count_only: must be true or false'],
  ['kv/range', '{"count_only":false,"countOnly":true}', 'only one of count_only and countOnly'],
  ['kv/txn', '{"success":{}}', 'success: must be an array'],
  ['kv/txn', '{"success":[null]}', 'success: must be an object'],
  ['kv/txn', '{"success":[{"request_put":{"value":"a b"}}]}', 'value: must be a string in base64'],
  ['kv/txn', '{"compare":[{"version":1,"mod_revision":2}]}', 'only one of version, create_revision'],
  ['auth/authenticate', '{"name":12345678901234567}', 'name: must be a string'],
])('%s refuses %s', (path, body, message) => {
  expect(() => received(path, body)).toThrow(message);
});

test('a request that is nested too deeply is refused before it fills the stack', () => {
  const body = `${'{"success":[{"request_txn":'.repeat(5_000)}{}${'}]}'.repeat(5_000)}`;
  expect(() => received('kv/txn', body)).toThrow('nested more than 256 levels');
});

/** Returns a function that draws whole numbers below a bound. */
function seeded(seed: number) {
  let state = seed;
  return (bound: number) => {
    state = (state * 48_271) % 2_147_483_647;
    return state % bound;
  };
}

function randomMessage(type: DescMessage, below: (bound: number) => number, depth = 0): JsonObject {
  const pick = <T>(values: readonly T[]) => values[below(values.length)]!;
  const valueOf = (field: DescField): JsonValue => {
    if (field.message) return randomMessage(field.message, below, depth + 1);
    if (field.enum) return pick(field.enum.values).name;
    if (field.scalar === ScalarType.BOOL) return true;
    if (field.scalar === ScalarType.STRING) return pick(['a', 'é"\\\n😀 12']);
    if (field.scalar === ScalarType.UINT32) return pick([1, 2 ** 32 - 1]);
    if (field.scalar === ScalarType.UINT64) return pick(['1', '562949953421311', '18446744073709551615']);
    if (field.scalar === ScalarType.INT64) return pick(['0', '300', '-1', '9007199254740993', '-9223372036854775808']);
    return Buffer.from(Array.from({ length: pick([0, 1, 2, 3, 200]) }, () => below(256))).toString('base64');
  };
  const json: JsonObject = {};
  for (const member of type.members) {
    if (below(4) === 0 || depth > 5) continue;
    const field = member.kind === 'oneof' ? pick(member.fields) : member;
    json[field.name] =
      field.fieldKind === 'list' ? Array.from({ length: below(3) }, () => valueOf(field)) : valueOf(field);
  }
  return json;
}

test("a valid request of each method is encoded as by Protobuf's library", () => {
  const below = seeded(1);
  for (const { input } of methods) {
    for (let round = 0; round < 20; round++) {
      const json = randomMessage(input, below);
      assert.deepEqual(encodeRequest(input, JSON.stringify(json)), toBinary(input, fromJson(input, json)));
    }
  }
});

test("the responses of each method become the library's JSON, wherever their bytes are split", () => {
  const below = seeded(2);
  for (const { output } of methods) {
    const messages = Array.from({ length: 20 }, () => fromJson(output, randomMessage(output, below)));
    const bytes = Buffer.concat(
      messages.flatMap((message) => {
        const content = toBinary(output, message);
        const prefix = Buffer.alloc(5);
        prefix.writeUInt32BE(content.length, 1);
        return [prefix, content];
      }),
    );
    const expected = messages.map((message) => toJson(output, message, { useProtoFieldName: true }));
    for (const longestPiece of [1, 9, 2_000]) {
      const converter = new ResponseConverter(output);
      let lines = '';
      for (let at = 0; at < bytes.length;) {
        const piece = bytes.subarray(at, at + 1 + below(longestPiece));
        at += piece.length;
        for (const { text, isLast } of converter.take(piece)) lines += isLast ? `${text}\n` : text;
      }
      const actual = lines.trimEnd().split('\n');
      assert.deepEqual(
        actual.map((line): unknown => JSON.parse(line)),
        expected,
      );
    }
  }
});
