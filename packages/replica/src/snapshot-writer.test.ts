import { setImmediate as microtasksEnded } from 'node:timers/promises';
import { expect, test } from '@jest/globals';
import { LoneServer } from '../test/lone-server.js';
import type { Ports } from './ports.js';
import { SnapshotWriter, type SnapshotFunction } from './snapshot-writer.js';

/** Starts a writer of one-byte chunks. As on a busy event loop, each write ends within the turn that began it. */
function start(snapshot: SnapshotFunction) {
  const { context, head } = new LoneServer();
  const tasks: (() => void)[] = [];
  const commands: string[] = [];
  const ports: Ports = {
    context,
    clock: { now: () => 0, at: () => () => {}, soon: (task) => void tasks.push(task) },
    invoke({ type }, done) {
      commands.push(type);
      queueMicrotask(() => done?.({ type: 'done', height: 0 }));
    },
    report() {},
    isLeader: () => false,
  };
  const job = { snapshot, head, prelude: new Uint8Array(), chunkBytes: 1, onRead() {}, onEnd() {} };
  const writer = new SnapshotWriter(ports, job);
  writer.start();
  /** Runs one turn, and returns its commands. */
  async function turn(): Promise<string[]> {
    for (const task of tasks.splice(0)) task();
    await microtasksEnded();
    return commands.splice(0);
  }
  return { writer, turn };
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

test('a synchronous snapshot, which holds up apply, waits only for its writes', async () => {
  const { turn } = start(() => [Buffer.from('abc')]);
  expect(await turn()).toEqual(['store', 'store', 'store', 'seal']);
});
