import { setImmediate as microtasksEnded } from 'node:timers/promises';
import { expect, jest, test } from '@jest/globals';
import { LoneServer } from '../../test/lone-server.js';
import type { Ports } from '../ports/ports.js';
import { SnapshotWriter, type SnapshotFunction } from './snapshot-writer.js';

/** Starts a writer of one-byte chunks. As on a busy event loop, each write ends within the turn that began it. */
function start(snapshot: SnapshotFunction, isStalled = false) {
  const { context, head } = new LoneServer();
  const tasks: (() => void)[] = [];
  const commands: string[] = [];
  const log = { head };
  const time = { now: 0, timers: [] as { at: number; task: () => void }[] };
  const disk = { stored: '', isStalled, finish: (): void => {} };
  const ports: Ports = {
    context: { ...context, log: log as unknown as Ports['context']['log'] },
    clock: {
      now: () => time.now,
      at(at, task) {
        time.timers.push({ at, task });
        return () => {};
      },
      soon: (task) => void tasks.push(task),
    },
    invoke(command, done) {
      commands.push(command.type);
      if (command.type === 'store') disk.stored += Buffer.from(command.data).toString();
      disk.finish = () => done?.({ type: 'done', height: 0 });
      if (!disk.isStalled) queueMicrotask(disk.finish);
    },
    report() {},
    isLeader: () => false,
  };
  const job = { snapshot, head, prelude: new Uint8Array(), chunkBytes: 1, onRead: jest.fn(), onEnd() {} };
  const writer = new SnapshotWriter(ports, job);
  writer.start();
  /** Runs one turn, and returns its commands. */
  async function turn(): Promise<string[]> {
    for (const task of tasks.splice(0)) task();
    await microtasksEnded();
    return commands.splice(0);
  }
  return { writer, turn, job, disk, time, log };
}

async function* threeBytes(): AsyncGenerator<Uint8Array> {
  yield Buffer.from('ab');
  yield Buffer.from('c');
}

test('an asynchronous snapshot stores one chunk in a turn, however soon its writes end', async () => {
  const { turn } = start(threeBytes);
  for (const command of ['store', 'store', 'store', 'seal']) expect(await turn()).toEqual([command]);
});

test('a snapshot that is cancelled between two turns stores nothing more', async () => {
  const { writer, turn } = start(threeBytes);
  await turn();
  writer.cancel();
  expect(await turn()).toEqual(['seal']);
});

test('a synchronous snapshot lets apply go on before its chunks are stored, and is not changed by that', async () => {
  const state = Buffer.from('abc');
  const { turn, disk, job } = start(() => state, true);
  for (let i = 0; i < 3; i++) await turn();
  expect([job.onRead.mock.calls.length, disk.stored]).toEqual([1, 'a']);
  state.fill('x');
  disk.isStalled = false;
  disk.finish();
  expect([await turn(), disk.stored]).toEqual([['store', 'store', 'seal'], 'abc']);
});

test.each([
  [4, 12],
  [400, 50],
])('while blocks are committed, a chunk that took %i ms is followed by a rest of %i ms', async (tookMs, restMs) => {
  const { turn, disk, time, log } = start(threeBytes, true);
  await turn();
  time.now = tookMs;
  log.head = { ...log.head, height: log.head.height + 1 };
  disk.isStalled = false;
  disk.finish();
  expect([await turn(), time.timers.map(({ at }) => at)]).toEqual([[], [tookMs + restMs]]);
  time.timers.pop()!.task();
  // No further block has come.
  time.now += tookMs;
  for (const command of ['store', 'store', 'seal']) expect(await turn()).toEqual([command]);
});
