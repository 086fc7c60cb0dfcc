import { setImmediate as endOfTurn } from 'node:timers/promises';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { BusyLoop } from './busy-loop.js';
import { realTime } from './real-time.js';
import { ScriptedNode } from './testing/scripted-node.js';

let now: number;
beforeEach(() => {
  now = 100_000;
  jest.spyOn(realTime, 'now').mockImplementation(() => now);
});
afterEach(() => void jest.restoreAllMocks());

function afterLateTimer(delayMs: number): BusyLoop {
  const loop = new BusyLoop();
  loop.timerRan(now - delayMs, now);
  return loop;
}

test('an event loop is busy for a while after a late timer, but not after an outage', () => {
  const loops = [10, 250, 60_000].map(afterLateTimer);
  expect(loops.map((loop) => loop.hurry(() => {}))).toEqual([false, true, false]);
  now += 1_001;
  expect(loops.map((loop) => loop.turnMs())).toEqual([0, 0, 0]);
});

test('a chain of hurried tasks runs within one turn, up to a limit for each turn', async () => {
  const loop = afterLateTimer(250);
  let runs = 0;
  const task = (): void => {
    runs++;
    loop.hurry(task);
  };
  for (const expected of [32, 64]) {
    loop.hurry(task);
    await endOfTurn();
    expect(runs).toBe(expected);
  }
});

test('a chain of hurried tasks ends for this turn once the work in it has taken 50 ms', async () => {
  const loop = afterLateTimer(250);
  let runs = 0;
  const task = (): void => {
    runs++;
    now += 25;
    loop.hurry(task);
  };
  for (const expected of [2, 4]) {
    loop.hurry(task);
    await endOfTurn();
    expect(runs).toBe(expected);
  }
});

test('a node on a busy event loop steps its inputs at once, and its wake at the end of the turn', async () => {
  const loop = afterLateTimer(250);
  const node = new ScriptedNode();
  const stepped: string[] = [];
  Object.assign(node.clock, { hurry: (task: () => void) => loop.hurry(task) });
  node.wakeAt = 10;
  node.react = ({ kind }) => {
    if (kind === 'wake') stepped.push(kind);
  };
  await node.open();
  node.clock.moveTo(10);
  node.ask('call', () => stepped.push('call'));
  await endOfTurn();
  expect(stepped).toEqual(['call']);
  node.clock.turn();
  expect(stepped).toEqual(['call', 'wake']);
});
