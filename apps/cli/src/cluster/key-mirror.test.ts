import { expect, test } from '@jest/globals';
import type { Entry } from '@synod/kv';
import { KeyMirror } from './key-mirror.js';

function entry(key: string | Buffer, value: string | Buffer, createRevision = 2, lease?: bigint): Entry {
  const [keyBytes, bytes] = [Buffer.from(key), Buffer.from(value)];
  const revisions = { version: 1, createRevision, modRevision: createRevision };
  return {
    key: keyBytes.toString(),
    value: bytes.toString(),
    keyBytes,
    bytes,
    lease,
    json: <T>() => null as T,
    ...revisions,
  };
}

const put = (mirror: KeyMirror, entry: Entry) =>
  mirror.apply({ type: 'put', key: entry.key, keyBytes: entry.keyBytes, entry, revision: 9, last: true });
const remove = (mirror: KeyMirror, key: string | Buffer) =>
  mirror.apply({
    type: 'delete',
    key: String(key),
    keyBytes: Buffer.from(key),
    entry: undefined,
    revision: 9,
    last: true,
  });
const pairs = (mirror: KeyMirror) => mirror.state().keys.map(({ key, value }) => `${key}=${value}`);

test('keeps the keys in order through puts and deletes', () => {
  const mirror = new KeyMirror([entry('b', '1'), entry('d', '1'), entry('é', '1')]);
  expect(pairs(mirror)).toEqual(['b=1', 'd=1', 'é=1']);
  for (const key of ['d', 'c', 'a']) put(mirror, entry(key, '2'));
  for (const key of ['é', 'c']) remove(mirror, key);
  expect(pairs(mirror)).toEqual(['a=2', 'b=1', 'd=2']);
});

test('cuts a long value between characters, and escapes bytes that are not UTF-8', () => {
  const mirror = new KeyMirror([
    entry('a', '語'.repeat(1000)),
    entry(Buffer.of(98, 254), Buffer.of(0, 255)),
    entry(Buffer.of(98, 255), ''),
  ]);
  expect(pairs(mirror)).toEqual([`a=${'語'.repeat(85)}…`, 'b\\xfe=\\x00\\xff', 'b\\xff=']);
  remove(mirror, Buffer.of(98, 254));
  expect(pairs(mirror).slice(1)).toEqual(['b\\xff=']);
});

test('the oldest contender holds a lock, and other keys below its name do not count', () => {
  const contenders = [
    entry('job/a', 'second', 6, 10n),
    entry('job/b', 'first', 5, 11n),
    entry('job/c', 'third', 7, 12n),
  ];
  const others = [
    entry('job/d', 'no lease', 2),
    entry('job/e', 'another lease', 3, 10n),
    entry('job/x/f', 'inner', 4, 15n),
  ];
  const mirror = new KeyMirror([...contenders, ...others]);
  expect(mirror.state().locks).toEqual([
    { name: 'job', holder: 'first', lease: 11n, token: 5, waiters: 2 },
    { name: 'job/x', holder: 'inner', lease: 15n, token: 4, waiters: 0 },
  ]);
  expect(mirror.state().keysPerLease.get(10n)).toBe(2);
  remove(mirror, 'job/b');
  expect(mirror.state().locks[0]).toMatchObject({ holder: 'second', token: 6, waiters: 1 });
});
