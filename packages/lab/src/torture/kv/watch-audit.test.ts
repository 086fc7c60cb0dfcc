import { expect, test } from '@jest/globals';
import { WatchAudit } from './watch-audit.js';

const entry = (key: string, value: string, modRevision: number) => ({
  key,
  value,
  modRevision,
  createRevision: 2,
  version: 1,
  lease: undefined,
});
const put = (key: string, value: string, revision: number) => [{ key, entry: entry(key, value, revision) }];
const y = entry('k', 'y', 3);

/** Watcher 0 sees `k=x` and `k=y`. Then `more` happens, and two servers end with these keys. */
function kinds(more: (audit: WatchAudit) => void, revision = 3, first = [y], second = first) {
  const audit = new WatchAudit();
  const [x, swap] = [audit.writing('k', 'x'), audit.writing('k', 'y')];
  audit.saw(0, 2, put('k', 'x', 2));
  audit.saw(0, 3, put('k', 'y', 3));
  x(2);
  swap('written');
  more(audit);
  const keys = new Map(Object.entries({ S1: first, S2: second }));
  return [...new Set(audit.problems({ revision, keys }).map((problem) => problem.split(':')[0]))];
}

test('watchers, writes and servers that agree are correct', () => {
  expect(kinds((audit) => (audit.saw(1, 2, put('k', 'x', 2)), audit.writing('k', 'z')('refused')))).toEqual([]);
});

test('writes in revisions that were compacted before any watcher saw them are not held against the store', () => {
  const skip = (audit: WatchAudit) => {
    audit.writing('k', 'v')(4);
    audit.writing('k', 'w')('written');
    audit.skip(0, 20, 10);
    audit.saw(0, 21, put('j', 'z', 21));
    expect([audit.watched, audit.missed]).toEqual([3, 17]);
  };
  expect(kinds(skip, 21, [entry('j', 'z', 21), entry('k', 'w', 5)])).toEqual([]);
});

test.each<[string, string, (audit: WatchAudit) => void]>([
  ['a skipped revision', 'watch out of order', (audit) => audit.saw(1, 3, put('k', 'y', 3))],
  ['a repeated revision', 'watch out of order', (audit) => audit.saw(0, 3, put('k', 'y', 3))],
  ['other events in a revision', 'watchers disagree', (audit) => audit.saw(1, 2, put('k', 'z', 2))],
  ['a recent revision that is gone', 'compacted too early', (audit) => audit.skip(1, 3, 10)],
  ['a refused write with an event', 'written although refused', (audit) => audit.writing('k', 'x')('refused')],
  ['a swap without an event', 'write not watched', (audit) => audit.writing('k', 'z')('written')],
  ['a put without an event', 'write not watched', (audit) => audit.writing('k', 'z')(3)],
  ['a put in another revision', 'write not watched', (audit) => audit.writing('k', 'x')(3)],
])('%s is reported as "%s"', (_, kind, more) => {
  expect(kinds(more)).toEqual([kind]);
});

test('a write with two events is reported', () => {
  expect(kinds((audit) => audit.saw(0, 4, put('k', 'x', 4)), 4, [entry('k', 'x', 4)])).toEqual(['written twice']);
});

test('servers must end with the same keys, and with those that were watched', () => {
  expect(kinds(() => {}, 3, [y], [{ ...y, version: 2 }])).toEqual(['servers differ']);
  expect(kinds(() => {}, 3, [y], [])).toEqual(['servers differ']);
  expect(kinds(() => {}, 3, [entry('k', 'x', 2)])).toEqual(['wrong final state']);
  expect(kinds((audit) => audit.saw(0, 4, [{ key: 'k', entry: undefined }]), 4)).toEqual(['wrong final state']);
});
