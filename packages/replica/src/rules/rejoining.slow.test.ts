// What becomes of the calls of an instance that is removed and joins afresh, on simulated time.
import { describe, expect, test } from '@jest/globals';
import { SynodError, type Clock } from '@synod/kernel';
import { nodesUpTo } from '@synod/simulator';
import { HaltError } from '../halt-error.js';
import type { ReplicaDriver } from '../node/driver.js';
import type { ReplicaNode } from '../node/replica-node.js';
import type { SubmitOptions } from '../options.js';
import type { Settle } from '../ports/ports.js';
import type { StateMachine } from '../ports/state-machine.js';
import { Fleet } from '../simulation/fleet.js';
import { History } from '../simulation/history.js';

type Machine = StateMachine<string>;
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

/** Three voters and the learner S4, which gets an empty disk when the test says so. `old` is its first node. */
function setUp(vary: (machine: Machine, clock: Clock) => Partial<Machine> = () => ({})) {
  const events: string[] = [];
  const history = new History((problem) => simulation.violation(problem));
  const fleet: Fleet<string, number> = new Fleet({
    seed: 1,
    nodes: nodesUpTo(4),
    network: { delayMs: [1, 1], detectionMs: [1, 3] },
    disk: { writeMs: [5, 5] },
    quorumTimeoutMs: 60_000,
    machine(node, clock, random) {
      const usual = history.machine(node, clock, random);
      return node === 'S4' ? { ...usual, ...vary(usual, clock) } : usual;
    },
    onEvent: (node, kind) => events.push(`${node} ${kind}`),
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
  const driver = cluster.driver('S4');
  const old = driver.node;

  const cutOffUntilRemoved = (): void => {
    simulation.partition([nodesUpTo(3), ['S4']]);
    until(() => fleet.members.length === 3);
  };
  const learnOfRemoval = (): void => {
    simulation.heal();
    until(() => !simulation.isUp('S4'));
  };
  const startAfresh = (): Node => {
    fleet.startAfresh('S4');
    return cluster.replica('S4')!;
  };
  /** Waits until the node has applied a further word, and returns those before it. */
  const wordsAt = (node: Node): string[] => {
    const last = submit(node, 'last');
    until(() => last.state === 'resolved');
    return history.stateOf('S4').slice(0, -1);
  };
  return {
    fleet,
    events,
    cluster,
    simulation,
    history,
    driver,
    old,
    until,
    cutOffUntilRemoved,
    learnOfRemoval,
    startAfresh,
    wordsAt,
  };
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
    const { old, driver, simulation, cutOffUntilRemoved, learnOfRemoval, startAfresh, wordsAt } = setUp();
    cutOffUntilRemoved();
    submit(old, 'a');
    learnOfRemoval();
    startAfresh();
    simulation.crash('S4');
    driver.serverEnded(removal);
    const next = startAfresh();
    expect(wordsAt(next)).toEqual(['a']);
  });

  test('fails its calls with the reason if the next server has failed at its start', () => {
    const { old, driver, cutOffUntilRemoved, learnOfRemoval } = setUp();
    cutOffUntilRemoved();
    const call = submit(old, 'a');
    learnOfRemoval();
    driver.serverEnded(new Error('the disk is full'));
    expect(call.error).toMatchObject({ definite: true, message: expect.stringContaining('the disk is full') });
  });

  test('keeps its state, and applies only the commands that it lacks', () => {
    const { old, cluster, history, until, cutOffUntilRemoved, learnOfRemoval, startAfresh, wordsAt } = setUp();
    const before = submit(old, 'before');
    until(() => before.state === 'resolved');
    const state = history.stateOf('S4');
    cutOffUntilRemoved();
    submit(cluster.replica('S1')!, 'meanwhile');
    learnOfRemoval();
    expect(old.phase).toBe('rejoining');
    expect(wordsAt(startAfresh())).toEqual(['before', 'meanwhile']);
    expect(history.stateOf('S4')).toBe(state);
    expect(old.phase).toBe('ended');
  });

  test('fails its calls at once if it is stopped between its two servers, and the next server takes none', () => {
    const { old, driver, cutOffUntilRemoved, learnOfRemoval, startAfresh } = setUp();
    cutOffUntilRemoved();
    const call = submit(old, 'a');
    learnOfRemoval();
    driver.beginStop();
    expect(call.error).toMatchObject({ code: 'unavailable', definite: true });
    const next = startAfresh();
    expect(() => submit(next, 'b')).toThrow('S4 is stopping');
  });
});

test.each<[string, (driver: ReplicaDriver<string, number>) => void]>([
  ['leaves', (driver) => begin((settle) => driver.leave({}, settle))],
  ['stops', (driver) => driver.beginStop()],
])('an instance that is removed while it %s keeps no call, and does not join afresh', (_, beginToEnd) => {
  const { old, cluster, driver, cutOffUntilRemoved, learnOfRemoval } = setUp();
  cutOffUntilRemoved();
  const call = submit(old, 'a');
  beginToEnd(driver);
  learnOfRemoval();
  expect(call.error).toMatchObject({ code: 'unavailable', definite: true });
  expect(cluster.wantsRejoin('S4')).toBe(false);
});

describe('an instance that learns of its removal while it restores its snapshot', () => {
  function restoringFor(restoreMs: number) {
    const s = setUp((usual, clock) => ({
      restore: (chunks, done) => void clock.at(clock.now() + restoreMs, () => usual.restore!(chunks, done)),
    }));
    const before = submit(s.old, 'before');
    s.until(() => before.state === 'resolved');
    const snapshot = begin<void>((settle) => s.old.takeSnapshot({}, settle));
    s.until(() => snapshot.state === 'resolved');
    s.simulation.crash('S4');
    s.until(() => s.fleet.members.length === 3);
    s.fleet.start('S4');
    s.simulation.run({ for: 5_000 });
    expect(s.cluster.replica('S4')!.status().problem).toBe('S4 was removed from the cluster');
    return s;
  }

  test('finishes the restore, and then joins afresh with that state', () => {
    const { cluster, simulation, until, startAfresh, wordsAt } = restoringFor(10_000);
    const call = submit(cluster.replica('S4')!, 'meanwhile');
    until(() => !simulation.isUp('S4'));
    expect(cluster.wantsRejoin('S4')).toBe(true);
    expect(wordsAt(startAfresh())).toEqual(['before', 'meanwhile']);
    expect(call.state).toBe('resolved');
  });

  test('warns if the restore never ends, and can still be stopped', () => {
    const { fleet, cluster, events, simulation } = restoringFor(1e9);
    simulation.run({ for: 60_000 });
    expect(events).toContain('S4 restore-slow');
    fleet.stop('S4');
    simulation.run({ for: 100 });
    expect([simulation.isUp('S4'), cluster.wantsRejoin('S4')]).toEqual([false, false]);
  });
});

test('an instance that somebody else removes while it tries to leave has left', () => {
  const { driver, cutOffUntilRemoved, learnOfRemoval } = setUp();
  cutOffUntilRemoved();
  const leave = begin<void>((settle) => driver.leave({}, settle));
  learnOfRemoval();
  expect([leave, driver.isLeaving]).toEqual([{ state: 'resolved' }, true]);
});

test('an instance that has halted within a block does not join afresh, even if its removal ends the server first', () => {
  const { cluster, driver, events, until } = setUp(() => ({
    apply() {
      throw new HaltError('the disk is full');
    },
  }));
  submit(cluster.replica('S1')!, 'a');
  until(() => events.includes('S4 apply-halted'));
  driver.serverEnded(removal);
  expect([driver.node.phase, cluster.wantsRejoin('S4')]).toEqual(['ended', false]);
});
