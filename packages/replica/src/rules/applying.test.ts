// The safety rules between the log and the application: what is applied when, and what a caller gets.
import { describe, expect, test } from '@jest/globals';
import { batch, LoneServer } from '../../test/lone-server.js';
import { Results } from '../apply/results.js';
import type { Position, SubmitOptions } from '../options.js';
import type { StateMachine } from '../ports/state-machine.js';

interface WordList {
  words: string[];
  positions: Position[];
  endRestore: (failure?: { error: unknown }) => void;
}

/** A list of words that refuses `no`. Its restore ends when the test calls `endRestore`. */
function wordList(options: Partial<StateMachine<string>> = {}) {
  const list: WordList = { words: [], positions: [], endRestore() {} };
  const machine: StateMachine<string> = {
    apply(word, position) {
      if (word === 'no') throw new Error('not that word');
      list.positions.push(position);
      return list.words.push(word);
    },
    snapshot: () => Buffer.from(list.words.join(' ')),
    restore(chunks, done) {
      list.endRestore = (failure) => {
        list.words = String(Buffer.concat([...chunks])).split(' ');
        done(failure);
      };
    },
    ...options,
  };
  return Object.assign(list, { machine });
}

/** A follower of S2. */
function setUp(options: Partial<StateMachine<string>> = {}) {
  const list = wordList(options);
  const s = new LoneServer({ machine: list.machine });
  s.follow();
  return { s, list };
}

function restart(s: LoneServer, options: Partial<StateMachine<string>> = {}) {
  const list = wordList(options);
  s.restart({ machine: list.machine });
  s.follow();
  return list;
}

/** Commits one block for each argument, and writes them. */
function commit(s: LoneServer, ...blocks: string[]) {
  for (const words of blocks) s.learn({ batches: [batch(words)] });
  s.invoke({ type: 'flush' });
}

const submit = (s: LoneServer, word: string, options: SubmitOptions = {}) =>
  s.begin((replica, settle) => replica.submit(word, options, settle));
const sync = (s: LoneServer) => s.begin((replica, settle) => replica.sync({}, settle));
const commitOwn = (s: LoneServer) => s.learn({ batches: [s.sent('forward').at(-1)!.batch] });
const answerSync = (s: LoneServer, height: number) =>
  s.receive('S2', { type: 'synced', id: s.sent('sync').at(-1)!.id, height });

describe('the state', () => {
  test('gets a block only once it is on disk', () => {
    const { s, list } = setUp();
    s.hasSlowDisk = true;
    commit(s, 'a', 'b');
    s.completeWrite();
    expect(list.words).toEqual(['a']);
    s.completeWrite();
    expect(list.words).toEqual(['a', 'b']);
  });

  test('gets no new block until the start has ended', () => {
    const s = new LoneServer();
    s.replica.replay(() => {});
    commit(s, 'a');
    expect([s.replica.phase, s.replica.status().index]).toEqual(['replaying', 0]);
    s.replica.goLive();
    expect(s.replica.status().index).toBe(1);
  });

  test('gets only the blocks above `after`, and no repeat of an id from those below', () => {
    const { s } = setUp();
    commit(s, 'a#1', 'b', 'c#1 d');
    // A block of a later period saves the library's own state. Without snapshots, only the ids then need the blocks below `after`.
    s.learn({ batches: [batch('e')], time: s.context.log.head.time + 60_000 });
    commit(s);
    expect(restart(s, { after: 2, snapshot: undefined }).words).toEqual(['d', 'e']);
  });

  test('gets the position of each command, and `last` with the last one that is applied', () => {
    const { s, list } = setUp();
    commit(s, 'a', 'b#1 c d#1');
    expect(list.positions.map(({ index, last }) => `${index} ${last}`)).toEqual(['1 true', '2 false', '3 true']);
  });
});

describe('a submit', () => {
  test('is not answered with the result of another server or of an earlier process', () => {
    const { s } = setUp();
    restart(s);
    const own = submit(s, 'own');
    s.learn({ batches: [batch('peer', { session: 2 }), batch('earlier', { origin: 'S1' })] });
    commitOwn(s);
    expect(own).toEqual({ isOver: true, value: 3 });
  });

  test('at a replacement is not answered with a result of the old disk', () => {
    const s = new LoneServer({ replacement: true, machine: wordList().machine });
    const { disk } = s.context.identity;
    const members = new LoneServer().membersWith('S1', { disk, since: 2 });
    s.receive('S2', { type: 'members', disk, config: { height: 2, members } });
    s.follow();
    const own = submit(s, 'own');
    s.learn({ batches: [batch('old', { origin: 'S1' })] });
    s.learn({ members });
    commitOwn(s);
    expect(own).toEqual({ isOver: true, value: 2 });
  });

  test('with a known id gets the first result, and is not applied', () => {
    const { s, list } = setUp();
    commit(s, 'a#1 b');
    const repeat = submit(s, 'c', { id: '1' });
    commitOwn(s);
    expect([repeat.value, list.words]).toEqual([1, ['a', 'b']]);
  });

  test('whose result is lost is not said to have failed', () => {
    expect(new Results().get(undefined)).toMatchObject({ threw: true, value: { definite: false } });
  });

  test('that is cancelled while there is no leader is never sent', () => {
    const s = new LoneServer({ machine: wordList().machine });
    const controller = new AbortController();
    const cancelled = submit(s, 'cancelled', { signal: controller.signal });
    for (const word of ['a', 'b']) submit(s, word);
    controller.abort();
    s.follow();
    expect([cancelled.error, s.sent('forward')]).toMatchObject([{ definite: true }, [{ batch: { count: 2 } }]]);
  });

  test('learns of a throw only once that is on disk', () => {
    const { s } = setUp();
    const refused = submit(s, 'no');
    s.hasSlowDisk = true;
    commitOwn(s);
    s.completeWrite();
    expect(refused.isOver).toBe(false);
    s.completeWrite();
    expect(refused.error).toMatchObject({ message: 'not that word' });
  });

  test('keeps its bytes if the codec reuses its buffer', () => {
    const buffer = Buffer.alloc(1);
    const { s, list } = setUp({
      codec: { encode: (word) => buffer.fill(word), decode: (bytes) => Buffer.from(bytes).toString() },
    });
    s.begin((replica, settle) => ['a', 'b'].forEach((word) => replica.submit(word, {}, settle)));
    commitOwn(s);
    expect(list.words).toEqual(['a', 'b']);
  });
});

describe('a sync', () => {
  test("ends only when the state includes the leader's height", () => {
    const { s } = setUp();
    const read = sync(s);
    answerSync(s, 2);
    commit(s, 'a');
    expect(read.isOver).toBe(false);
    commit(s, 'b');
    expect(read).toEqual({ isOver: true });
  });

  test('does not share a request that was sent before it began', () => {
    const { s } = setUp();
    const reads = [sync(s), sync(s)];
    answerSync(s, 0);
    expect(reads).toEqual([{ isOver: true }, { isOver: false }]);
  });

  test('fails if the state claims more blocks than the log has', () => {
    const { s } = setUp();
    restart(s, { after: 5 });
    const read = sync(s);
    answerSync(s, 0);
    expect(read.error).toMatchObject({ code: 'config' });
  });
});

test('a cancelled change is definite only if it was not sent, and then it never is', () => {
  const { s } = setUp();
  const cancelledAfter = (height: number) => {
    const controller = new AbortController();
    const change = { type: 'remove', id: 'S3' } as const;
    const end = s.begin((replica, settle) => replica.change(change, { signal: controller.signal }, settle));
    answerSync(s, height);
    controller.abort();
    commit(s, 'a');
    return [end.error?.definite, s.sent('change').length];
  };
  expect(cancelledAfter(1)).toEqual([true, 0]);
  expect(cancelledAfter(1)).toEqual([false, 1]);
});

describe('a snapshot', () => {
  test('brings back the state and the ids, in however many chunks', () => {
    const { s } = setUp({ snapshotEvery: 3, chunkBytes: 4 });
    commit(s, 'a#1 b c');
    const list = restart(s);
    list.endRestore();
    commit(s, 'd#1 e');
    expect(list.words).toEqual(['a', 'b', 'c', 'e']);
  });

  test('brings back the order in which ids are forgotten', () => {
    const [saved, restored] = [new Results(), new Results()];
    saved.add('oldest');
    restored.load(saved.save());
    for (let i = 0; i < 100_000; i++) restored.add(String(i));
    restored.trim();
    expect([restored.add('0'), restored.add('oldest')]).toEqual([false, true]);
  });

  test('that is read from the live state includes no later command', () => {
    const { s, list } = setUp({
      snapshotEvery: 2,
      chunkBytes: 2,
      *snapshot() {
        for (const word of list.words) yield Buffer.from(`${word} `);
      },
    });
    s.inOneTurn(() => {
      commit(s, 'a b');
      s.inOneTurn(() => commit(s, 'c'));
    });
    const restored = restart(s);
    restored.endRestore();
    expect(restored.words).toEqual(['a', 'b', '', 'c']);
  });

  test('that fails half way is not stored', () => {
    const { s } = setUp({
      snapshotEvery: 1,
      *snapshot() {
        yield Buffer.from('a');
        throw new Error('half way');
      },
    });
    commit(s, 'a');
    expect(s.replica.status().snapshot).toBeUndefined();
  });

  test('is not taken of a state that is ahead of the log', () => {
    const { s } = setUp();
    restart(s, { snapshotEvery: 1, after: 2 });
    commit(s, 'a');
    expect(s.replica.status().snapshot).toBeUndefined();
    commit(s, 'b');
    expect(s.replica.status().snapshot).toMatchObject({ height: 2 });
  });

  test('is not restored over a state that includes it', () => {
    const { s } = setUp({ snapshotEvery: 2 });
    commit(s, 'a b', 'c');
    const list = restart(s, { after: 2 });
    list.endRestore();
    commit(s, 'd');
    expect(list.words).toEqual(['d']);
  });
});

describe('a restore', () => {
  function restoring() {
    const { s } = setUp({ snapshotEvery: 2 });
    commit(s, 'a b', 'c');
    return { s, list: restart(s) };
  }

  test('holds back commands and reads until it has ended', () => {
    const { s, list } = restoring();
    const read = sync(s);
    answerSync(s, 0);
    commit(s, 'd');
    expect([read.isOver, list.words]).toEqual([false, []]);
    list.endRestore();
    expect([read.isOver, list.words]).toEqual([true, ['a', 'b', 'c', 'd']]);
  });

  test('keeps its snapshot although a newer one is stored', () => {
    const { s, list } = restoring();
    s.invoke({ type: 'seal', head: s.head, reserved: 0 });
    s.tick();
    list.endRestore();
    expect(list.words).toEqual(['a', 'b', 'c']);
  });

  test('that fails ends the server, and nothing more is applied', () => {
    const { s, list } = restoring();
    list.endRestore({ error: new Error('bad bytes') });
    expect([s.failure?.message, list.positions]).toEqual([expect.stringContaining('bad bytes'), []]);
  });
});

describe('a replay', () => {
  test('ends the server if a command throws that first returned, and not if it threw then too', () => {
    const { s } = setUp();
    commit(s, 'a', 'no');
    expect([restart(s).words, s.failure]).toEqual([['a'], undefined]);
    restart(s, { apply: (word) => JSON.parse(word) as unknown });
    expect(s.failure?.message).toContain('returned when it was first applied');
  });
});

test('an error whose message cannot be made a string is an outcome like any other', () => {
  const { s } = setUp({
    apply() {
      throw Object.assign(new Error(), { message: { toString: 1 } });
    },
  });
  commit(s, 'a');
  expect([s.failure, s.replica.status().index]).toEqual([undefined, 1]);
});

test('a snapshot that `apply` asks for includes its block', () => {
  const { s } = setUp({ apply: () => void s.replica.takeSnapshot({}, { resolve() {}, reject() {} }) });
  commit(s, 'a');
  expect(s.replica.status().snapshot?.index).toBe(1);
});

test('the repeat of a command that throws in the same block hears of that only once it is on disk', () => {
  const { s } = setUp();
  const call = submit(s, 'no', { id: '1' });
  s.hasSlowDisk = true;
  s.learn({ batches: [batch('no#1'), s.sent('forward')[0]!.batch] });
  s.completeWrite();
  expect([s.replica.status().index, call.isOver]).toEqual([2, false]);
  s.completeWrite();
  expect(call.error?.message).toBe('not that word');
});
