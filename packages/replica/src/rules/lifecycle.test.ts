// The safety rules for what a server brings along: its state, its version and its disk.
import { describe, expect, test } from '@jest/globals';
import { batch, LoneServer } from '../../test/lone-server.js';
import { Scenario } from '../../test/scenario.js';
import type { StateMachine } from '../ports/state-machine.js';

/** Starts a server again with a list of words, as a follower of S2. */
function restart(s: LoneServer, options: Partial<StateMachine<string>>) {
  const words: string[] = [];
  s.restart({ machine: { apply: (word) => words.push(word), ...options } });
  s.follow();
  return words;
}

function commit(s: LoneServer, ...blocks: string[]) {
  for (const words of blocks) s.learn({ batches: [batch(words)] });
  s.invoke({ type: 'flush' });
}

describe('a state that is ahead of the log', () => {
  test('is found out without a call, and stays refused when the log has passed it and after a restart', () => {
    const s = new LoneServer();
    const words = restart(s, { after: 2 });
    s.receive('S2', { type: 'synced', id: s.sent('sync').at(-1)!.id, height: 1 });
    commit(s, 'a', 'b', 'c');
    expect(words).toEqual([]);
    expect(() => s.begin((replica, settle) => replica.sync({}, settle))).toThrow('does not belong to this log');
    expect(() => restart(s, { after: 2 })).toThrow('does not belong to this log');
    expect(restart(s, {})).toEqual(['a', 'b', 'c']);
  });
});

test('commands that name no version belong to the first one that the store was given', () => {
  const s = new LoneServer({ machine: { apply() {}, version: 1 } });
  commit(s, 'a');
  const earlier: string[] = [];
  const apply = (word: string) => earlier.push(word);
  expect([restart(s, { version: 2, earlierVersions: [{ version: 1, apply }] }), earlier]).toEqual([[], ['a']]);
  restart(s, { version: 2 });
  expect(s.failure?.message).toContain('block 1 was written by version 1');
});

describe('a founder that moves', () => {
  test('keeps its place in the log, although no block had named its disk', () => {
    const s = new LoneServer();
    const change = { type: 'replace', id: 'S3', disk: 'disk-S3', address: 'elsewhere' } as const;
    s.receive('S2', { type: 'change', origin: 'S2', id: 1, ballot: s.lead(), base: 0, change });
    expect(s.sent('accept')[0]!.block.members![2]).toMatchObject({ address: 'elsewhere', since: 0, replaces: false });
  });

  test('does not send a command again if the leader took its disk for a new one', () => {
    const s = new LoneServer({ machine: { apply() {} } });
    s.follow();
    const call = s.begin((replica, settle) => replica.submit('once', {}, settle));
    const members = s.membersWith('S1', { disk: s.context.identity.disk, since: 2, replaces: true });
    s.receive('S2', { type: 'members', disk: s.context.identity.disk, config: { height: 2, members } });
    s.follow(2);
    expect(s.sent('forward').map(({ since }) => since)).toEqual([0]);
    expect(call.error).toMatchObject({ definite: false });
  });
});

test('a new server gets its vote only when its state is restored', () => {
  let endRestore: (() => void) | undefined;
  const s = new Scenario(2, {
    founders: ['S1'],
    tuning: { keptBlocks: 0 },
    machine: () => ({
      apply: () => 0,
      snapshotEvery: 1,
      snapshot: () => Buffer.from('state'),
      restore: (_chunks, done) => (endRestore = done),
    }),
  });
  s.begin((settle) => s.cluster.replica('S1')!.submit('a', {}, settle));
  s.run(500);
  s.simulation.start(['S2']);
  s.until(() => endRestore !== undefined);
  s.run(3_000);
  expect(s.status('S1').members[1]!.role).toBe('joining');
  endRestore!();
  s.until(() => s.status('S1').members[1]!.role === 'voter');
});

test('the log that a slow peer can hold back has a bound', () => {
  const s = new LoneServer({ tuning: { keptBlocks: 0, keptBytes: 350_000 } });
  s.receive('S3', { type: 'probe', at: 0 });
  for (let i = 0; i < 10; i++) s.learn({ batches: [batch('x'.repeat(100_000))] });
  s.invoke({ type: 'seal', head: s.head, reserved: 0 });
  expect(s.context.snapshots.first).toBe(8);
});
