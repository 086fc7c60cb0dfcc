// The safety rules of Multi-Paxos for changes of membership, and for the disks that may act under a member's id.
import { describe, expect, test } from '@jest/globals';
import type { Ballot } from '@synod/paxos';
import type { Change } from '@synod/paxos/multi';
import { ballot, batch, LoneServer } from '../../test/lone-server.js';

const founders = 'S1 S2 S3';
const prepare = { type: 'prepare', ballot: ballot(9) } as const;
const remove = (id: string): Change => ({ type: 'remove', id });
const without = (s: LoneServer, id: string) => s.head.config.members.filter((member) => member.id !== id);
const proposed = (s: LoneServer) => s.sent('accept').flatMap(({ to, block }) => (to === 'S2' ? [block.members] : []));

/** S2 asks the leader for a change. */
const request = (s: LoneServer, ballot: Ballot, change: Change, base = s.head.config.height) =>
  s.receive('S2', { type: 'change', origin: 'S2', id: 1, ballot, base, change });

const join = (s: LoneServer, id: string, disk = `disk-${id}`) =>
  s.receive(id, { type: 'join', address: id, learner: false }, { disk, since: undefined });

describe('a change', () => {
  test('has no effect if it was meant for another leader or another membership', () => {
    const s = new LoneServer();
    s.learn({ members: s.membersWith('S4', { role: 'learner', since: 1 }) });
    s.learn();
    const own = s.lead();
    request(s, ballot(1, 'S3'), remove('S4'));
    request(s, own, remove('S4'), 0);
    expect(proposed(s)).toEqual([]);
    request(s, own, remove('S4'));
    expect(proposed(s)).toMatchObject([[{ id: 'S1' }, { id: 'S2' }, { id: 'S3' }]]);
  });

  test("is relayed under the relay's own disk, which the leader may name in the next membership", () => {
    const s = new LoneServer();
    s.follow();
    s.receive('S3', { type: 'change', origin: 'S3', id: 1, ballot: ballot(1), base: 0, change: remove('S3') });
    expect(s.sent('change')).toMatchObject([{ to: 'S2', origin: 'S3', sender: { disk: s.context.identity.disk } }]);
  });

  test('begins only when the one before it has settled', () => {
    const s = new LoneServer();
    s.learn({ members: s.membersWith('S4', { role: 'learner', since: 1 }) });
    const own = s.campaign();
    s.inOneTurn(() => {
      s.receive('S2', { type: 'promise', ballot: own, accepted: undefined });
      request(s, own, remove('S4'));
    });
    expect(proposed(s)).toEqual([undefined]);
  });

  test('is answered only when it has settled', () => {
    const s = new LoneServer();
    const change = s.invoke({ type: 'change', ticket: 1, change: remove('S3') });
    s.learn({ members: without(s, 'S3') });
    expect(change.result).toBeUndefined();
    s.learn();
    expect(change.result).toMatchObject({ type: 'done' });
  });

  test('that was refused is refused again when a copy of the request arrives', () => {
    const s = new LoneServer();
    const own = s.lead();
    s.now += 60_000;
    request(s, own, remove('S2'));
    s.receive('S3', { type: 'probe', at: 0 });
    request(s, own, remove('S2'));
    expect([s.sent('declined'), proposed(s)]).toMatchObject([[{ code: 'no_quorum' }, { code: 'no_quorum' }], []]);
  });

  test('that a second leader refuses has an unknown outcome', () => {
    const s = new LoneServer();
    s.follow(1);
    const change = s.invoke({ type: 'change', ticket: 1, change: remove('S3') });
    s.follow(2);
    const { id } = s.sent('change')[0]!;
    s.receive('S2', { type: 'declined', origin: 'S1', id, ballot: ballot(2), code: 'no_quorum', reason: '' });
    expect(change.result).toMatchObject({ error: { code: 'no_quorum', definite: false } });
  });

  test("that takes the leader's vote is left to the next leader", () => {
    const s = new LoneServer();
    request(s, s.lead(), remove('S1'));
    expect([proposed(s), s.sent('takeover').length]).toEqual([[], 1]);
  });

  test('that replaces a disk admits the new one at its own height', () => {
    const s = new LoneServer();
    request(s, s.lead(), { type: 'replace', id: 'S3', address: 'S3', disk: 'new' });
    expect(proposed(s)).toMatchObject([[{ id: 'S1' }, { id: 'S2' }, { id: 'S3', disk: 'new', since: 1 }]]);
  });

  test('cannot give one disk to two members', () => {
    const s = new LoneServer();
    s.learn({ members: s.membersWith('S2', { disk: 'taken' }) });
    s.learn();
    request(s, s.lead(), { type: 'replace', id: 'S3', address: 'S3', disk: 'taken' });
    expect(s.sent('declined')).toMatchObject([{ reason: 'disk taken already belongs to S2' }]);
  });
});

describe('a server that joins', () => {
  test('begins without a vote', () => {
    const s = new LoneServer();
    s.lead();
    join(s, 'S4');
    expect(proposed(s)[0]!.at(-1)).toMatchObject({ id: 'S4', role: 'joining' });
  });

  test('does not count towards a majority before it is promoted', () => {
    const s = new LoneServer();
    for (const id of ['S4', 'S5']) s.learn({ members: s.membersWith(id, { role: 'joining', since: 1 }) });
    const own = s.lead();
    for (const id of ['S4', 'S5']) s.receive(id, { type: 'accepted', ballot: own, height: 3 });
    expect([proposed(s).length, s.head.height]).toEqual([1, 2]);
  });

  test('as a learner is not promoted when it has caught up', () => {
    const s = new LoneServer();
    s.learn({ members: s.membersWith('S4', { role: 'learner', since: 1 }) });
    s.learn();
    s.receive('S4', { type: 'ack', ballot: s.lead(), round: 1, delayMs: 0 });
    s.tick();
    expect(proposed(s)).toEqual([]);
  });

  test('is promoted only when its log is near the head', () => {
    const s = new LoneServer();
    s.learn({ members: s.membersWith('S4', { role: 'joining', since: 1 }) });
    for (let i = 0; i < 4; i++) s.learn();
    const ack = { type: 'ack', ballot: s.lead(), round: 1, delayMs: 0 } as const;
    s.tick();
    s.receive('S4', ack, { height: 1 });
    s.tick();
    expect(proposed(s)).toEqual([]);
    s.receive('S4', ack);
    s.tick();
    expect(proposed(s)[0]!.at(-1)).toMatchObject({ id: 'S4', role: 'voter' });
  });

  test("cannot take a founder's id, or come back by a delayed request after its removal", () => {
    const s = new LoneServer();
    s.learn({ members: s.membersWith('S4', { role: 'learner', since: 1 }) });
    s.learn();
    s.learn({ members: without(s, 'S4') });
    s.learn();
    s.lead();
    join(s, 'S3', 'empty');
    join(s, 'S4');
    expect([proposed(s), s.sent('members').map(({ to }) => to)]).toEqual([[], ['S3', 'S4']]);
  });
});

test('a disk that hears of its second admission, but not of the removal before it, goes on as a member', () => {
  const s = new LoneServer();
  const { disk } = s.context.identity;
  const config = { height: 7, members: s.membersWith('S1', { disk, since: 7 }) };
  s.receive('S2', { type: 'members', disk, config });
  s.restart();
  expect(s.context.identity.since).toBe(7);
  s.receive('S2', prepare);
  expect(s.sent('promise')).toHaveLength(1);
});

test('a server whose requests for blocks do not reach the leader finds another peer that has them', () => {
  const s = new LoneServer();
  const ahead = { height: 1, ballot: ballot(1) };
  // It hears the leader S2, but its old membership sends its requests to the server that S2 has replaced.
  for (let round = 1; round <= 20; round++) {
    s.receive('S2', { type: 'heartbeat', ballot: ballot(1), round }, ahead);
    s.tick();
    if (s.sent('probe').length > 0) break;
  }
  expect(s.sent('fetch').length).toBeGreaterThan(1);
  expect(s.sent('probe')).toContainEqual(expect.objectContaining({ to: 'S3', at: 0 }));
  s.receive('S3', { type: 'stance', at: 0, willing: false, promised: ballot(1), leader: ballot(1) }, ahead);
  expect(s.sent('fetch').at(-1)).toMatchObject({ to: 'S3', from: 1 });
});

describe('a removed server', () => {
  test('is informed only when its removal has settled', () => {
    const s = new LoneServer();
    s.learn({ members: without(s, 'S3') });
    s.receive('S3', { type: 'probe', at: 0 });
    expect(s.sent('members')).toEqual([]);
    s.learn();
    s.receive('S3', { type: 'probe', at: 0 });
    expect(s.sent('members')).toMatchObject([{ to: 'S3' }]);
  });

  test('serves until its removal has settled, and never starts again', () => {
    const s = new LoneServer();
    s.learn({ members: without(s, 'S1') });
    s.receive('S2', prepare);
    expect(s.sent('promise')).toHaveLength(1);
    expect(() => s.learn()).toThrow('S1 was removed');
    expect(() => s.restart()).toThrow('S1 was removed');
  });

  test('stays removed when a server restarts with the founders in its options', () => {
    const s = new LoneServer();
    s.learn({ members: without(s, 'S3') });
    s.restart();
    expect(s.head.config.members).toMatchObject([{ id: 'S1' }, { id: 'S2' }]);
  });
});

describe("another disk under a member's id", () => {
  test('does not promise, vote or confirm for that member', () => {
    const s = new LoneServer();
    const other = { disk: 'other', since: 7 };
    const own = s.campaign();
    s.receive('S2', { type: 'promise', ballot: own, accepted: undefined }, other);
    expect(s.sent('heartbeat')).toEqual([]);
    s.receive('S3', { type: 'promise', ballot: own, accepted: undefined });
    const calls = [s.invoke({ type: 'append', ticket: 1, ...batch('a') }), s.invoke({ type: 'sync' })];
    s.receive('S2', { type: 'accepted', ballot: own, height: 1 }, other);
    s.receive('S2', { type: 'ack', ballot: own, round: s.sent('heartbeat').at(-1)!.round, delayMs: 0 }, other);
    expect(calls).toEqual([{}, {}]);
  });

  test('gets no promise before it is admitted', () => {
    const s = new LoneServer();
    s.receive('S2', prepare, { disk: 'empty', since: undefined });
    expect(s.sent('promise')).toEqual([]);
  });

  test('gets no promise once it is replaced, even by the message that commits its replacement', () => {
    const s = new LoneServer();
    const block = s.nextBlock({ members: s.membersWith('S2', { disk: 'new', since: 1 }) });
    s.receive('S2', { type: 'accept', ballot: block.ballot, block });
    s.receive('S2', prepare, { height: 1, ballot: block.ballot });
    expect([s.head.height, s.sent('promise')]).toEqual([1, []]);
  });

  test('does not end this server by a report that was meant for it', () => {
    const s = new LoneServer();
    s.receive('S2', { type: 'members', disk: 'other', config: { height: 5, members: without(s, 'S1') } });
    expect(s.context.identity.end).toBeUndefined();
  });
});

describe('a replacement', () => {
  /** It has heard that block 3 admits it, and has an empty log. */
  function replacement() {
    const s = new LoneServer({ replacement: true });
    const { disk } = s.context.identity;
    const old = new LoneServer().membersWith('S1', { disk: 'old' });
    const members = old.map((member) => (member.id === 'S1' ? { ...member, disk, since: 3 } : member));
    s.receive('S2', { type: 'members', disk, config: { height: 3, members } });
    s.learn({ members: old });
    return s;
  }

  test('does not seek to lead while its log still names the old disk', () => {
    const s = replacement();
    s.receive('S2', { type: 'takeover', ballot: ballot(1) });
    expect(s.sent('prepare')).toEqual([]);
  });

  test("does not take the old disk's batches for its own", () => {
    const s = replacement();
    const append = s.invoke({ type: 'append', ticket: 1, ...batch('a') });
    s.learn({ batches: [batch('old', { origin: 'S1' })] });
    expect(append.result).toBeUndefined();
  });
});

describe("a founder's disk", () => {
  test('does not vote until a majority of the other founders has recorded it', () => {
    const s = new LoneServer({ isNew: true });
    const recorded = { type: 'acquainted', founders, disk: s.context.identity.disk } as const;
    s.receive('S2', recorded);
    s.receive('S2', prepare);
    expect(s.sent('promise')).toEqual([]);
    s.receive('S3', recorded);
    s.receive('S2', prepare);
    expect(s.sent('promise')).toHaveLength(1);
  });

  test('stops its server if a peer has recorded another one', () => {
    const s = new LoneServer({ isNew: true });
    expect(() => s.receive('S2', { type: 'acquainted', founders, disk: 'first' })).toThrow('its promises are lost');
  });

  test('is not stopped, once admitted, by what an empty peer has answered to an empty stand-in', () => {
    const s = new LoneServer();
    const answer = { type: 'acquainted', founders, disk: 'stand-in' } as const;
    s.receive('S2', answer, { disk: 'empty', since: undefined });
    s.receive('S3', prepare);
    expect(s.sent('promise')).toHaveLength(1);
    expect(() => s.receive('S2', answer)).toThrow('its promises are lost');
  });

  test('stops a new server also if the peer that has recorded another one is new itself', () => {
    const s = new LoneServer({ isNew: true });
    const answer = { type: 'acquainted', founders, disk: 'first' } as const;
    expect(() => s.receive('S2', answer, { since: undefined })).toThrow('its promises are lost');
  });

  test('is recorded for good, so a second one learns of the first', () => {
    const s = new LoneServer();
    s.receive('S2', { type: 'introduce', founders }, { disk: 'first', since: undefined });
    s.restart();
    s.receive('S2', { type: 'introduce', founders }, { disk: 'second', since: undefined });
    expect(s.sent('acquainted')).toMatchObject([{ disk: 'first' }]);
  });

  describe('that a block has named, although this server has recorded an empty stand-in', () => {
    function answerTo(disk: string) {
      const s = new LoneServer();
      s.receive('S2', { type: 'introduce', founders }, { disk: 'stand-in', since: undefined });
      s.learn({ members: s.membersWith('S2', { disk: 'named' }) });
      s.receive('S2', { type: 'introduce', founders }, { disk, since: 0 });
      return s.sent('acquainted').at(-1)?.disk;
    }

    test('is confirmed when it returns with a log that lacks the block', () => {
      expect(answerTo('named')).toBe('named');
    });

    test('gives no other disk of its server a confirmation', () => {
      expect(answerTo('other')).toBe('stand-in');
    });
  });

  test('is not recorded by a server with other founders', () => {
    const s = new LoneServer();
    s.receive('S2', { type: 'introduce', founders: 'S1 S2' }, { since: undefined });
    expect(s.sent('acquainted')).toMatchObject([{ founders, disk: '' }]);
  });

  test('does not start with other founders', () => {
    expect(() => new LoneServer().restart({ servers: 1 })).toThrow('servers S1 S2 S3, not S1');
  });
});
