// Programs that work between their calls, on a store in memory and a scripted event loop.
import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { afterAll, afterEach, expect, jest, test } from '@jest/globals';
import { afterCallback, realTime } from '@synod/kernel/internal/real-time';
import { seededRandom } from '@synod/simulator';
import { KvClient } from '../src/client/kv-client.js';
import { withJobs } from '../src/jobs/client-jobs.js';
import type { WatchEvent, WatchOptions } from '../src/protocol/api.js';
import type { Backend } from '../src/protocol/protocol.js';
import { runOnce } from '../src/run-once.js';
import { startNode } from '../src/server/start-node.js';
import { ScriptedLoop } from './scripted-loop.js';

const loop = new ScriptedLoop();
const clients: KvClient[] = [];
afterEach(async () => {
  jest.useRealTimers();
  for (const kv of clients.splice(0)) await loop.runUntil(kv.close());
});
afterAll(() => void jest.restoreAllMocks());

/** `arrivals` has the callback of the event loop in which the store has answered for a key, or has made a revision. */
async function openStore() {
  const { node, stop } = await loop.runUntil(startNode({ memory: true } as never));
  const arrivals = new Map<string | number, number>();
  const backend = node.backend(stop);
  const call: Backend['call'] = (method, request, options) => {
    const response = backend.call(method, request, options);
    const note = () => 'key' in request && arrivals.set(String(request.key), loop.callback);
    response.then(note, note);
    return response;
  };
  node.onChanged.add(() => {
    for (let revision = node.machine.state.store.revision; revision > 0 && !arrivals.has(revision); revision--) {
      arrivals.set(revision, loop.callback);
    }
  });
  const observed: Backend = { ...backend, call };
  const kv = withJobs(new KvClient(observed, undefined));
  clients.push(kv);
  // A new store enables its feature level, and the program of the last test ceases to count as busy.
  await pause(10_000);
  return { kv, node, arrivals, backend: observed };
}

function pause(ms: number): Promise<void> {
  return loop.runUntil(new Promise<void>((resolve) => loop.after(ms, resolve)));
}

function times<T>(count: number, make: (i: number) => T): T[] {
  return Array.from({ length: count }, (_, i) => make(i));
}

/** Passes an outcome on through `depth` async functions, as the layers of a program do. */
async function through<T>(depth: number, call: Promise<T>): Promise<T> {
  return depth === 0 ? await call : await through(depth - 1, call);
}

/** Starts a loop over a watch that works for `workMs` on each event, and resolves once the watch waits for changes. */
async function startReader(changes: AsyncIterable<WatchEvent>, workMs = 0) {
  const reader = { events: [] as WatchEvent[], hasEnded: false };
  void (async () => {
    for await (const event of changes) {
      reader.events.push(event);
      loop.work(workMs);
    }
    reader.hasEnded = true;
  })();
  await pause(10);
  return reader;
}

async function runRandomProgram(seed: number): Promise<void> {
  const random = seededRandom(seed);
  const pick = <T>(choices: readonly T[]) => choices[Math.floor(random() * choices.length)]!;
  const { kv, arrivals } = await openStore();
  const calls: ((key: string) => Promise<unknown>)[] = [
    (key) => kv.put(key, ''),
    (key) => kv.put(key, '', { ttl: 600 }),
    (key) => kv.increment(key),
    (key) => kv.get(key),
    (key) => kv.get(key, { stale: true }),
    (key) => assert.rejects(kv.get(key, { revision: 1e9 })),
  ];
  const loops = 1 + Math.floor(random() * 5);
  const handlers = Math.floor(random() * 6);
  const callsEach = 12;

  let lastArrival = 0;
  const received = (subject: string | number) => {
    const arrival = arrivals.get(subject)!;
    assert.ok(arrival >= lastArrival, `seed ${seed}: ${subject} was overtaken by a later result`);
    lastArrival = arrival;
  };

  let steps = 0;
  let isTimerDue = false;
  /** The callback of the first long step. Until that step, the store cannot know that the program is busy. */
  let firstLongStep: number | undefined;
  const step = (ms: number) => {
    const hasArrivedWithFirst = loop.callback === firstLongStep;
    assert.ok(!isTimerDue || hasArrivedWithFirst, `seed ${seed}: no timer ran after a long step`);
    if (ms >= 50) {
      firstLongStep ??= loop.callback;
      isTimerDue = true;
      loop.after(1, () => (isTimerDue = false));
    }
    steps++;
    loop.work(ms);
  };

  const callAndWork = async (key: string) => {
    const stepsBefore = steps;
    await pick(calls)(key);
    received(key);
    // A call makes up to two requests, and then waits for one result of each other caller at most.
    const waited = steps - stepsBefore;
    assert.ok(waited <= 3 * (loops + handlers), `seed ${seed}: ${key} has waited for ${waited} steps of others`);
    step(pick([0, 20, 100, 100]));
  };
  const runLoop = async (i: number) => {
    for (let n = 0; n < callsEach; n++) await callAndWork(`key/loop ${i}, call ${n}`);
  };
  const serveVisitor = async (i: number) => {
    for (let n = 0; n < callsEach; n++) {
      await loop.io();
      loop.work(pick([0, 20]));
      await callAndWork(`key/visitor ${i}, call ${n}`);
    }
  };
  const readWatch = async () => {
    for await (const { key, revision } of kv.watch('key/', { prefix: true })) {
      received(revision);
      loop.work(pick([0, 0, 5]));
      if (key === 'key/end') return;
    }
  };

  const watches = times(1 + Math.floor(random() * 2), readWatch);
  const callers = kv
    .put('start', '')
    .then(() => Promise.all([...times(loops, runLoop), ...times(handlers, serveVisitor)]));
  await loop.runUntil(Promise.all([...watches, callers.then(() => kv.put('key/end', ''))]));
}

test.each(times(20, (i) => i + 1))(
  'random loops, handlers and watches get their results in order and in time, and timers run: seed %i',
  runRandomProgram,
);

test('the result of a read reaches a deep caller before the later event of its change', async () => {
  const { kv } = await openStore();
  const seen: string[] = [];
  const program = async () => {
    const changes = kv.watch('key');
    await kv.put('other', '');
    const event = changes.next().then(() => seen.push('event'));
    loop.work(100);
    const read = through(50, kv.get('key', { stale: true })).then(() => seen.push('old value'));
    await Promise.all([read, event, kv.put('key', 'new')]);
  };
  await loop.runUntil(program());
  expect(seen).toEqual(['old value', 'event']);
});

test.each<[string, (kv: KvClient) => Promise<unknown>]>([
  ['increment', (kv) => kv.increment('counter')],
  ['put with ttl', (kv) => kv.put('key', '', { ttl: 60 })],
  ['list of several pages', (kv) => kv.list('page/')],
  ['lock', (kv) => kv.lock('free', () => {})],
  ['runOnce', (kv) => runOnce(kv, 'once', () => {})],
])('a call beside a busy loop waits for a few of its steps: %s', async (_, call) => {
  const { kv } = await openStore();
  await loop.runUntil(Promise.all(times(600, (i) => kv.put(`page/${i}`, ''))));
  let steps = 0;
  const busy = async () => {
    for (; steps < 30; steps++) {
      await kv.get('key', { stale: true });
      loop.work(100);
    }
  };
  const waited = async () => {
    await call(kv);
    return steps;
  };
  const [, stepsWaited] = await loop.runUntil(Promise.all([busy(), waited()]));
  expect(stepsWaited).toBeLessThanOrEqual(6);
});

test('a long listing with a slow reader lets other results pass', async () => {
  const { kv } = await openStore();
  await loop.runUntil(Promise.all(times(40, (i) => kv.put(`item/${i}`, ''))));
  let events = 0;
  let eventsBeforeResult: Promise<number> | undefined;
  const read = async () => {
    for await (const { last } of kv.watch('item/', { prefix: true, initial: true })) {
      events++;
      eventsBeforeResult ??= kv.increment('counter').then(() => events);
      loop.work(100);
      if (last) return;
    }
  };
  await loop.runUntil(read());
  expect(await eventsBeforeResult).toBeLessThanOrEqual(6);
});

test.each<[string, (kv: KvClient, name: string, task: () => Promise<void>) => Promise<unknown>]>([
  ['lock', (kv, name, task) => kv.lock(name, task, { ttl: 2 })],
  [
    'runOnce',
    (kv, name, task) => runOnce(kv, name, ({ signal }) => task().then(() => signal.throwIfAborted()), { ttl: 2 }),
  ],
])('thirty busy loops keep their locks, although a round of their steps outlasts the TTL: %s', async (_, hold) => {
  const { kv } = await openStore();
  let starts = 0;
  const task = async () => {
    starts++;
    for (let step = 0; step < 4; step++) {
      loop.work(100);
      await through(2, kv.increment('steps'));
    }
  };
  await loop.runUntil(Promise.all(times(30, (i) => hold(kv, `task ${i}`, task))));
  expect(starts).toBe(30);
});

test('a task does not start if its lock is lost while its start waits, and starts under the next lock', async () => {
  const { kv } = await openStore();
  const lostAtStart: boolean[] = [];
  const first = kv.lock('first', () => loop.work(3_000), { ttl: 60 });
  const second = kv.lock('second', ({ signal }) => void lostAtStart.push(signal.aborted), { ttl: 2 });
  await loop.runUntil(Promise.all([first, second]));
  expect(lostAtStart).toEqual([false]);
});

test('a lock that was granted within its time limit does not time out while its start waits', async () => {
  const { kv } = await openStore();
  const locks = times(5, (i) => kv.lock(`lock ${i}`, () => loop.work(100), { timeoutMs: 150 }));
  await expect(loop.runUntil(Promise.all(locks))).resolves.toHaveLength(5);
});

test('close resolves only after every waiting result has been settled', async () => {
  const { kv } = await openStore();
  let settled = 0;
  const onSettled = () => {
    settled++;
    loop.work(100);
  };
  const program = async () => {
    const event = kv.watch('key').next();
    await kv.put('other', '');
    loop.work(100);
    const reads = times(10, (i) => kv.get('key', { stale: true, revision: i % 2 ? 1 : 1e9 }));
    for (const call of [event, ...reads]) call.then(onSettled, onSettled);
    await kv.close();
    return settled;
  };
  expect(await loop.runUntil(program())).toBe(11);
});

test("a watch that is left without return leaves nothing on its caller's signal once the client has closed", async () => {
  const { kv } = await openStore();
  const { signal } = new AbortController();
  const unread = kv.watch('key', { signal });
  const readOnce = kv.watch('key', { signal });
  await loop.runUntil(Promise.all([readOnce.next(), kv.put('key', '')]));
  await loop.runUntil(kv.close());
  expect(getEventListeners(signal, 'abort')).toEqual([]);
  expect(await loop.runUntil(unread.next())).toMatchObject({ done: true });
});

test('a watch that has read ahead ends at once when its reader throws into it', async () => {
  const { kv } = await openStore();
  const program = async () => {
    const changes = kv.watch('key');
    await kv.put('key', '');
    loop.work(100);
    await changes.next();
    await changes.throw!(new Error('enough'));
  };
  await expect(loop.runUntil(program())).rejects.toThrow('enough');
});

test.each<[string, (kv: KvClient, cancel: AbortController) => unknown]>([
  ['close', (kv) => kv.close()],
  ['its signal', (_, cancel) => cancel.abort()],
])('a watch that ends by %s right after a write still gets the event of that write', async (_, end) => {
  for (const workMs of [0, 100]) {
    const { kv } = await openStore();
    const cancel = new AbortController();
    const program = async () => {
      const event = kv.watch('key', { signal: cancel.signal }).next();
      await kv.put('other', '');
      loop.work(workMs);
      await kv.put('key', 'value');
      await end(kv, cancel);
      return event;
    };
    expect(await loop.runUntil(program())).toMatchObject({ value: { key: 'key' } });
  }
});

test('loops that increment one key share their writes, also in a busy program', async () => {
  const { kv } = await openStore();
  const count = async () => {
    await kv.get('counter');
    loop.work(100);
    await Promise.all(
      times(20, async () => {
        for (let i = 0; i < 10; i++) await kv.increment('counter');
      }),
    );
    return kv.get('counter');
  };
  expect(await loop.runUntil(count())).toMatchObject({ value: '200', version: 10 });
});

test("the stack of a call's error names the function that has awaited it", async () => {
  const { kv } = await openStore();
  async function saveInvoice() {
    await kv.lock('lock', async () => {
      await loop.io();
      throw new Error('failed');
    });
  }
  await expect(loop.runUntil(saveInvoice())).rejects.toMatchObject({ stack: expect.stringContaining('saveInvoice') });
});

test('a busy reader that stays within the listing of a watch opens no stream of changes', async () => {
  const { kv, node } = await openStore();
  const program = async () => {
    await Promise.all([kv.put('item/1', ''), kv.put('item/2', '')]);
    const items = kv.watch('item/', { prefix: true, initial: true });
    await items.next();
    loop.work(100);
    await items.next();
  };
  await loop.runUntil(program());
  expect(node.index.size).toBe(0);
});

test.each([2, 3, 4, 5, 6])(
  'in an idle program, a cache that a watch feeds has a write when its caller goes on: %i async layers',
  async (layers) => {
    const { kv } = await openStore();
    const { events } = await startReader(kv.watch('key'));
    const save = async () => {
      await through(layers - 1, kv.put('key', 'value'));
      return events.length;
    };
    expect(await loop.runUntil(save())).toBe(1);
  },
);

test.each([
  { writers: 1, workMs: 0 },
  { writers: 12, workMs: 0 },
  { writers: 1, workMs: 60 },
  { writers: 12, workMs: 60 },
])('the result of a write comes before its own event: %j', async ({ writers, workMs }) => {
  const { kv } = await openStore();
  const rounds = 4;
  const own = new Set<number>();
  const read = async (initial: boolean) => {
    const wasKnown: boolean[] = [];
    for await (const { revision } of kv.watch('key/', { prefix: true, initial })) {
      if (wasKnown.push(own.has(revision)) === writers * rounds) break;
    }
    return wasKnown;
  };
  const write = async (i: number) => {
    for (let round = 0; round < rounds; round++) {
      own.add(await kv.put(`key/${i}`, ''));
      if (i === 0) loop.work(workMs);
    }
  };
  const readers = Promise.all([read(false), read(true)]);
  await pause(10);
  await loop.runUntil(Promise.all(times(writers, write)));
  expect((await loop.runUntil(readers)).flat()).not.toContain(false);
});

test.each<[string, (kv: KvClient, cancel: AbortController) => unknown]>([
  ['an abort', (_, cancel) => cancel.abort()],
  ['a close', (kv) => kv.close()],
  ['an immediate and an abort', (_, cancel) => realTime.endOfTurn().then(() => cancel.abort())],
  ['an immediate and a close', (kv) => realTime.endOfTurn().then(() => kv.close())],
])('a script that works after each write gets the event of its last write, also after %s', async (_, end) => {
  for (const steps of [1, 4]) {
    const { kv } = await openStore();
    const cancel = new AbortController();
    const reader = await startReader(kv.watch('progress', { signal: cancel.signal }));
    const script = async () => {
      for (let step = 0; step < steps; step++) {
        await kv.put('progress', step);
        loop.work(100);
      }
      await end(kv, cancel);
      await kv.close();
    };
    await loop.runUntil(script());
    expect(reader.events).toHaveLength(steps);
    expect(reader.hasEnded).toBe(true);
  }
});

test.each<[string, (changes: AsyncIterator<WatchEvent>, cancel: AbortController) => unknown]>([
  ['its signal', (_, cancel) => cancel.abort()],
  ['return', (changes) => changes.return!()],
])('a watch with a backlog that ends by %s yields only the one event that waits', async (_, end) => {
  const { kv } = await openStore();
  const cancel = new AbortController();
  const changes = kv.watch('item/', { prefix: true, signal: cancel.signal });
  const reader = await startReader(changes, 100);
  const program = async () => {
    void Promise.all(times(10, (i) => kv.put(`item/${i}`, '')));
    while (reader.events.length < 3) await loop.io();
    const eventsBefore = reader.events.length;
    await end(changes, cancel);
    await kv.close();
    return reader.events.length - eventsBefore;
  };
  expect(await loop.runUntil(program())).toBe(1);
});

test('a watch keeps up with twelve busy writers', async () => {
  const { kv } = await openStore();
  const reader = await startReader(kv.watch('key/', { prefix: true }));
  expect(await longestLag(kv, [reader], { rounds: 8, workMs: 20 })).toBeLessThanOrEqual(3 * 12);
});

test('twenty slow watches slow their own writers down, so that no watch falls ever further behind', async () => {
  const { kv } = await openStore();
  const readers = [await startReader(kv.watch('key/', { prefix: true }))];
  for (let i = 0; i < 20; i++) readers.push(await startReader(kv.watch('key/', { prefix: true }), 5));
  expect(await longestLag(kv, readers, { rounds: 12, workMs: 0 })).toBeLessThanOrEqual(5 * 12);
});

/** Runs twelve loops that write and work, and returns the most writes by which a reader was behind. */
async function longestLag(
  kv: KvClient,
  readers: readonly { events: readonly WatchEvent[] }[],
  { rounds, workMs }: { rounds: number; workMs: number },
): Promise<number> {
  let written = 0;
  let lag = 0;
  const write = async (i: number) => {
    for (let round = 0; round < rounds; round++) {
      await kv.put(`key/${i}`, '');
      written++;
      lag = Math.max(lag, ...readers.map(({ events }) => written - events.length));
      loop.work(workMs);
    }
  };
  await loop.runUntil(Promise.all(times(12, write)));
  return lag;
}

test('a quick watch does not go at the pace of a slow watch with a backlog', async () => {
  const { kv } = await openStore();
  await loop.runUntil(Promise.all(times(100, (i) => kv.put(`document/${i}`, ''))));
  const quick = await startReader(kv.watch('setting/', { prefix: true }));
  const cachedAtEachDocument: number[] = [];
  const index = async () => {
    let writes: Promise<unknown> | undefined;
    for await (const { last } of kv.watch('document/', { prefix: true, initial: true })) {
      writes ??= Promise.all(times(200, (i) => kv.put(`setting/${i}`, '')));
      cachedAtEachDocument.push(quick.events.length);
      loop.work(20);
      if (last) break;
    }
    await writes;
  };
  await loop.runUntil(index());
  // The slow watch lets others pass after 25 documents, which are half a second of work.
  expect(cachedAtEachDocument[60]).toBe(200);
});

test('a slow or stopped reader in a busy program leaves most of its backlog with the store', async () => {
  const { kv, backend } = await openStore();
  const watch = backend.watch.bind(backend);
  const taken: { events: number }[] = [];
  backend.watch = async function* (...args) {
    const counter = { events: 0 };
    taken.push(counter);
    for await (const batch of watch(...args)) {
      counter.events += batch.length;
      yield batch;
    }
  };
  void kv.watch('blob/', { prefix: true }).next();
  const slow = await startReader(kv.watch('blob/', { prefix: true }), 60);
  const keys = times(60, (i) => `blob/${i}`);
  const value = Buffer.alloc(100_000);
  void Promise.all(keys.map((key) => kv.put(key, value)));
  let mostAhead = 0;
  while (slow.events.length < keys.length) {
    await loop.runUntil(loop.io());
    mostAhead = Math.max(mostAhead, taken[1]!.events - slow.events.length);
  }
  // A batch has six of these events. A watch holds the batch that is being read, and two more reach its limit of 1 MiB.
  expect(taken[0]!.events).toBeLessThanOrEqual(18);
  expect(mostAhead).toBeLessThanOrEqual(18);
  expect(slow.events.map(({ key }) => key)).toEqual(keys);
});

test.each<[string, (read: () => Promise<void>) => Promise<void>]>([
  ['in one callback', (read) => read()],
  ['each in a callback of its own', (read) => loop.io().then(read)],
])('many reads that wait for the timers are answered in the order of their calls: %s', async (_, start) => {
  const { kv } = await openStore();
  const answered: number[] = [];
  const read = async (i: number) => {
    await kv.get('key', { stale: true });
    answered.push(i);
    if (i === 0) loop.work(60);
  };
  await loop.runUntil(Promise.all(times(200, (i) => start(() => read(i)))));
  expect(answered).toEqual(times(200, (i) => i));
});

test.each([
  { callers: 8, workMs: 0 },
  { callers: 100, workMs: 0 },
  { callers: 8, workMs: 100 },
  { callers: 100, workMs: 100 },
])('results that arrive together reach the program in one tick, as a batch loader needs: %j', async (program) => {
  const { kv } = await openStore();
  let batches = 0;
  let isCollecting = false;
  const load = () => {
    if (isCollecting) return;
    isCollecting = true;
    batches++;
    afterCallback(() => (isCollecting = false));
  };
  const serve = async () => {
    await kv.get('key');
    loop.work(program.workMs);
    await Promise.all(times(program.callers, () => kv.get('key', { stale: true }).then(load)));
  };
  await loop.runUntil(serve());
  expect(batches).toBe(1);
});

test.each([0, 1_000])(
  'close resolves only after the watches with waiting events have ended: graceMs %i',
  async (graceMs) => {
    const { kv } = await openStore();
    const readers: { hasEnded: boolean }[] = [];
    for (let i = 0; i < 3; i++) readers.push(await startReader(kv.watch('item/', { prefix: true }), 60));
    const program = async () => {
      await Promise.all(times(5, (i) => kv.put(`item/${i}`, '')));
      loop.work(100);
      await kv.close({ graceMs });
      return readers.map(({ hasEnded }) => hasEnded);
    };
    expect(await loop.runUntil(program())).toEqual([true, true, true]);
  },
);

/** Reads three events of a watch with a backlog, and works on each, so that a fourth would have to wait. */
async function readThree(changes: AsyncIterator<WatchEvent>): Promise<void> {
  for (let i = 0; i < 3; i++) {
    await changes.next();
    loop.work(60);
  }
}

type OpenWatch = (options?: WatchOptions) => AsyncIterableIterator<WatchEvent>;

// A `break` or an error in a loop calls `return`.
async function leaveByReturn(watch: OpenWatch): Promise<void> {
  const changes = watch();
  await readThree(changes);
  await changes.return!();
}

test.each<[string, (watch: OpenWatch) => Promise<unknown>]>([
  ['by return', leaveByReturn],
  [
    'by return, under fake timers',
    (watch) => {
      jest.useFakeTimers();
      return leaveByReturn(watch);
    },
  ],
  [
    'by return, while an event waits',
    async (watch) => {
      const changes = watch();
      await readThree(changes);
      await Promise.all([changes.next(), changes.return!()]);
    },
  ],
  [
    'by its signal',
    async (watch) => {
      const cancel = new AbortController();
      const changes = watch({ signal: cancel.signal });
      await readThree(changes);
      cancel.abort();
      expect(await changes.next()).toMatchObject({ done: true });
    },
  ],
  ['within its listing', (watch) => readThree(watch({ fromRevision: undefined, initial: true }))],
])('a busy script gets its results and can exit after it has left a watch with a backlog: %s', async (_, leave) => {
  const { kv } = await openStore();
  const script = async () => {
    const [fromRevision] = await Promise.all(times(10, (i) => kv.put(`item/${i}`, '')));
    await leave((options) => kv.watch('item/', { prefix: true, fromRevision, ...options }));
    await Promise.all(times(3, () => kv.get('item/0').then(() => loop.work(60))));
    await kv.close();
  };
  await loop.runUntil(script());
  await pause(1);
  expect(loop.wouldExit).toBe(true);
});
