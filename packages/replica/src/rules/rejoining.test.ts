// What becomes of the calls of an instance that is removed and joins afresh, on simulated time.
import { describe, expect, test } from '@jest/globals';
import { historyRecord, SynodError } from '@synod/kernel';
import { nodesUpTo } from '@synod/simulator';
import { rejoinRecord } from '../node/rejoin.js';
import type { ReplicaNode } from '../node/replica-node.js';
import type { SubmitOptions } from '../options.js';
import type { Settle } from '../ports/ports.js';
import { Fleet } from '../simulation/fleet.js';
import { History } from '../simulation/history.js';

type Node = ReplicaNode<string, number>;

/** A call, and how it has ended. */
interface Ending {
  state: 'open' | 'resolved' | 'rejected';
  error?: unknown;
}

const removal = new SynodError('removed', 'S4 was removed from the cluster');

function begin<T>(call: (settle: Settle<T>) => void): Ending {
  const ending: Ending = { state: 'open' };
  call({
    resolve: () => Object.assign(ending, { state: 'resolved' }),
    reject: (error) => Object.assign(ending, { state: 'rejected', error }),
  });
  return ending;
}

function submit(node: Node, word: string, options: SubmitOptions = {}): Ending {
  return begin((settle) => node.submit(word, options, settle));
}

/** Three voters and the learner S4, whose server the test plays. `old` is its first node. */
function setUp() {
  const history = new History((problem) => simulation.violation(problem));
  const fleet: Fleet<string, number> = new Fleet({
    seed: 1,
    nodes: nodesUpTo(4),
    network: { delayMs: [1, 1], detectionMs: [1, 3] },
    disk: { writeMs: [5, 5] },
    quorumTimeoutMs: 60_000,
    machine: (...process) => history.machine(...process),
    instance: () => ({ voters: 3, removeAfterMs: 3_000, found: true }),
    discover: () => fleet.running,
    mayRejoin: () => false,
    count() {},
  });
  const { cluster } = fleet;
  const { simulation } = cluster;
  const until = (holds: () => unknown) => simulation.runUntil(() => Boolean(holds()), { within: 30_000 });
  for (const node of nodesUpTo(4)) fleet.start(node);
  until(() => nodesUpTo(4).every((node) => cluster.replica(node)?.status().ready));
  const old = cluster.replica('S4')!;

  const cutOffUntilRemoved = (): void => {
    simulation.partition([nodesUpTo(3), ['S4']]);
    until(() => fleet.members.length === 3);
  };
  const learnOfRemoval = (): void => {
    simulation.heal();
    until(() => !simulation.isUp('S4'));
    old.end(removal);
  };
  const startAfresh = (): Node => {
    const records = new Map([...simulation.durable('S4')].filter(([key]) => key === historyRecord.key));
    const { key, value } = rejoinRecord();
    records.set(key, value);
    simulation.loseDisk('S4', { name: `S4@${simulation.now}`, records, number: 1, heard: new Map(), cut: false });
    simulation.restart('S4');
    return cluster.replica('S4')!;
  };
  /** Waits until the node has applied a further word, and returns those before it. */
  const wordsAt = (node: Node): string[] => {
    const last = submit(node, 'last');
    until(() => last.state === 'resolved');
    return history.stateOf('S4').slice(0, -1);
  };
  return { cluster, simulation, history, old, until, cutOffUntilRemoved, learnOfRemoval, startAfresh, wordsAt };
}

describe('an instance that joins afresh', () => {
  test('continues its unsent calls in their order, also those made between its two servers', () => {
    const { old, until, cutOffUntilRemoved, learnOfRemoval, startAfresh, wordsAt } = setUp();
    const syncInFlight = begin<void>((settle) => old.sync({}, settle));
    cutOffUntilRemoved();
    const calls = [syncInFlight, submit(old, 'a'), submit(old, 'b')];
    const change = begin((settle) => old.change({ type: 'remove', id: 'S9' }, {}, settle));
    learnOfRemoval();
    calls.push(submit(old, 'c'));
    const next = startAfresh();
    next.takeOver(old);
    expect(wordsAt(next)).toEqual(['a', 'b', 'c']);
    until(() => next.inFlight === 0);
    expect(calls).toEqual(calls.map(() => ({ state: 'resolved' })));
    expect(change.error).toMatchObject({ code: 'unknown_server' });
  });

  test('holds back its waiting writes if it hears the leader before it learns of its removal', () => {
    const { old, simulation, until, cutOffUntilRemoved, learnOfRemoval } = setUp();
    cutOffUntilRemoved();
    const call = submit(old, 'a');
    simulation.heal();
    until(() => old.status().leader);
    learnOfRemoval();
    expect(call).toEqual({ state: 'open' });
  });

  test('never repeats a write that it has sent, and reports its outcome as unknown', () => {
    const { old, history, until, cutOffUntilRemoved, learnOfRemoval, startAfresh, wordsAt } = setUp();
    const sent = submit(old, 'a');
    until(() => history.words.includes('a'));
    cutOffUntilRemoved();
    learnOfRemoval();
    expect(sent.error).toMatchObject({ code: 'unavailable', definite: false });
    const next = startAfresh();
    next.takeOver(old);
    expect(wordsAt(next)).toEqual(['a']);
  });

  test('refuses no write that is made around the moment of its removal, and applies none twice', () => {
    const { old, cluster, simulation, learnOfRemoval, startAfresh, wordsAt } = setUp();
    begin((settle) => cluster.replica('S1')!.change({ type: 'remove', id: 'S4' }, {}, settle));
    const calls: Ending[] = [];
    // A write that is made just before a message arrives reaches the machine just after it.
    const writeAtEachArrival = (): void => {
      if (cluster.replica('S4') !== old) return;
      calls.push(submit(old, `${calls.length}`));
      simulation.after(1, writeAtEachArrival);
    };
    writeAtEachArrival();
    learnOfRemoval();
    const next = startAfresh();
    next.takeOver(old);
    const applied = wordsAt(next).map(Number);
    expect(applied).toEqual([...new Set(applied)].sort((a, b) => a - b));
    expect(calls.filter(({ state, error }) => state === 'open' || (error as SynodError)?.definite)).toEqual([]);
  });

  test('ends a call at its original deadline or signal, without any effect', () => {
    const { old, simulation, until, cutOffUntilRemoved, learnOfRemoval, startAfresh, wordsAt } = setUp();
    cutOffUntilRemoved();
    const controller = new AbortController();
    const deadline = simulation.now + 10_000;
    const timed = submit(old, 'timed', { timeoutMs: 10_000 });
    const cancelled = submit(old, 'cancelled', { signal: controller.signal });
    learnOfRemoval();
    const overdue = submit(old, 'overdue', { timeoutMs: 100 });
    simulation.run({ for: 1_000 });
    cutOffUntilRemoved();
    const next = startAfresh();
    next.takeOver(old);
    expect(overdue.error).toMatchObject({ code: 'deadline', definite: true });
    controller.abort();
    expect(cancelled.error).toMatchObject({ code: 'cancelled', definite: true });
    until(() => timed.state !== 'open');
    expect(timed.error).toMatchObject({ code: 'deadline', definite: true });
    expect(simulation.now).toBeCloseTo(deadline);
    simulation.heal();
    expect(wordsAt(next)).toEqual([]);
  });

  test('keeps its calls if the next disk is refused too', () => {
    const { old, simulation, cutOffUntilRemoved, learnOfRemoval, startAfresh, wordsAt } = setUp();
    cutOffUntilRemoved();
    submit(old, 'a');
    learnOfRemoval();
    const refused = startAfresh();
    simulation.crash('S4');
    refused.end(removal);
    refused.takeOver(old);
    const next = startAfresh();
    next.takeOver(refused);
    expect(wordsAt(next)).toEqual(['a']);
  });

  test('fails its calls with the reason if the next server has failed at its start', () => {
    const { old, cutOffUntilRemoved, learnOfRemoval, startAfresh } = setUp();
    cutOffUntilRemoved();
    const call = submit(old, 'a');
    learnOfRemoval();
    const next = startAfresh();
    next.end(new Error('the disk is full'));
    next.takeOver(old);
    expect(call.error).toMatchObject({ definite: true, message: expect.stringContaining('the disk is full') });
  });
});

test.each<[string, (node: Node) => void]>([
  ['leaves', (node) => (node.isLeaving = true)],
  ['stops', (node) => node.close(new SynodError('unavailable', 'S4 is stopping'))],
])('an instance that is removed while it %s keeps no call', (_, beginToEnd) => {
  const { old, cutOffUntilRemoved, learnOfRemoval } = setUp();
  cutOffUntilRemoved();
  const call = submit(old, 'a');
  beginToEnd(old);
  learnOfRemoval();
  expect(call.error).toMatchObject({ code: 'unavailable', definite: true });
});
