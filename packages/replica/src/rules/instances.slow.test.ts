// The rules of identical instances, on simulated time.
import { describe, expect, test } from '@jest/globals';
import type { Message } from '@synod/paxos/multi';
import { execute, nodesUpTo, readSchedule, simulate, writeSchedule } from '@synod/simulator';
import { instance, setUp } from '../../test/fleet.js';
import { instancesSystem } from '../simulation/index.js';

describe('a founding', () => {
  test.each([
    ['too few instances', 2, {}, 'needs 3 empty instances'],
    ['an address that does not answer', 3, { discover: () => nodesUpTo(4) }, 'an answer from every address'],
    ['a discover that fails', 3, { discover: () => 'no such name' }, 'no such name'],
    [
      'a discover that fails on one instance',
      3,
      { discover: (node: string) => (node === 'S1' ? 'no such name' : nodesUpTo(3)) },
      'no such name',
    ],
    ['found: false', 3, { instance: () => ({ ...instance, found: false }) }, '`found` is false'],
  ])('does not happen with %s', (_, count, options, problem) => {
    const { run, ids, status } = setUp(count, options);
    run(3_000);
    expect([ids(), status('S1')!.problem]).toEqual([[], expect.stringContaining(problem)]);
  });

  test('happens once in two groups that share a server, even if that crashes and never hears the outcome', () => {
    const { simulation, until, ready, run, ids, pledgeOf, fleet } = setUp(7, { discover: () => ['S7'] });
    simulation.partition([['S1', 'S2', 'S3', 'S7']]);
    until(() => pledgeOf('S1')?.vote);
    simulation.crash('S7');
    simulation.partition([nodesUpTo(3), ['S4', 'S5', 'S6', 'S7']]);
    fleet.start('S7');
    run(5_000);
    expect([ids(), pledgeOf('S7')?.knowsCluster]).toEqual([nodesUpTo(3), false]);
    simulation.heal();
    ready();
  });

  test('is given up if a server of its group has gone over to another one before its pledge', () => {
    const { simulation, until, run, fleet } = setUp(7, { discover: () => ['S7'] });
    simulation.partition([['S1', 'S2', 'S3', 'S7']]);
    until(() => simulation.inFlight.some(({ message }) => (message as Message<'pledge'>).plan));
    simulation.partition([nodesUpTo(3), ['S4', 'S5', 'S6', 'S7']]);
    run(5_000);
    expect(fleet.voters).toEqual(['S4', 'S5', 'S6']);
  });

  test('is completed by another instance if a founder is lost in the middle', () => {
    const { until, pledgeOf, lose, fleet, ready } = setUp(3);
    until(() => pledgeOf('S1')?.plan);
    lose('S3');
    fleet.start('S4');
    ready();
    expect(fleet.voters).toEqual(['S1', 'S2', 'S4']);
  });

  test('never repairs a lost majority, not even when the survivor is gone too', () => {
    const { fleet, simulation, ready, submit, lose, run, status } = setUp(3);
    ready();
    submit('S1', 'a');
    ['S2', 'S3'].forEach(lose);
    for (const node of ['S2', 'S4', 'S5']) fleet.start(node);
    run(3_000);
    expect(status('S1')!.problem).toContain('synod recover');
    simulation.crash('S1');
    run(3_000);
    expect(status('S4')).toMatchObject({ ready: false, problem: expect.stringContaining('synod recover') });
  });
});

describe('the leader', () => {
  test('gives the vote of a dead voter to a learner within seconds, and removes it only after removeAfterMs', () => {
    const { fleet, simulation, ready, until, run, ids } = setUp(4);
    ready();
    simulation.crash('S2');
    until(() => fleet.voters.join() === 'S1,S3,S4', 3_000);
    run(6_000);
    expect(ids()).toContain('S2');
    until(() => !ids().includes('S2'), 4_000);
    fleet.start('S2');
    ready(['S2']);
    expect(fleet.cluster.memberAt('S2')).toMatchObject({ role: 'learner' });
  });

  test('keeps a dead voter while there is no learner', () => {
    const { fleet, simulation, ready, run } = setUp(3);
    ready();
    simulation.crash('S2');
    run(12_000);
    expect(fleet.voters).toEqual(nodesUpTo(3));
  });

  test('does not count a jump of its clock as the absence of others', () => {
    const { simulation, ready, run, ids, status } = setUp(4);
    ready();
    simulation.crash('S4');
    run(100);
    for (const node of nodesUpTo(3)) simulation.clock(node).jump(60_000);
    run(2_000);
    expect([ids(), status('S1')!.ready]).toEqual([nodesUpTo(4), true]);
  });

  test('keeps a member whose own disk returns soon after an empty one has used its id', () => {
    const { fleet, simulation, ready, run } = setUp(3);
    ready();
    simulation.crash('S2');
    simulation.disk('S2').swap(undefined);
    fleet.start('S2');
    run(1_000);
    simulation.crash('S2');
    simulation.disk('S2').swapBack();
    fleet.start('S2');
    ready(['S2']);
    expect(fleet.cluster.memberAt('S2')).toMatchObject({ role: 'voter', since: 0 });
  });

  test.each([
    ['new ids', ['S4', 'S5', 'S6']],
    ['the same ids', ['S1', 'S2', 'S3']],
  ])('keeps the data if each voter is lost as soon as the last successor is ready, with %s', (_, successors) => {
    const { fleet, history, ready, submit, lose, until, ids } = setUp(3);
    ready();
    submit('S1', 'a');
    for (const [i, node] of nodesUpTo(3).entries()) {
      lose(node);
      fleet.start(successors[i]!, node);
      ready([successors[i]!]);
      expect(history.stateOf(successors[i]!)).toEqual(['a']);
    }
    until(() => ids().join() === successors.join(), 1_000);
  });

  test.each([1, 3])('hands all %i votes to the instances that stay when the others stop at once', (voters) => {
    const { fleet, ready, until, submit } = setUp(7, { instance: () => ({ ...instance, voters }) });
    ready();
    const staying = nodesUpTo(7).slice(-voters);
    for (const node of nodesUpTo(7 - voters)) fleet.stop(node);
    until(() => fleet.running.length === voters, 3_000);
    expect(fleet.voters.sort()).toEqual(staying);
    submit('S7', 'a');
  });

  test.each([1, 2, 3, 4])(
    'does the same when a new leader hears its peers only after several ticks (seed %i)',
    (seed) => {
      const { fleet, simulation, ready, until } = setUp(7, { seed });
      ready();
      simulation.setWeather({ delayMs: [100, 400] });
      for (const node of nodesUpTo(4)) fleet.stop(node);
      until(() => fleet.running.length === 3, 19_000);
      expect(fleet.voters.sort()).toEqual(['S5', 'S6', 'S7']);
    },
  );
});

describe('a stop', () => {
  /** S1 began alone, and S2 has joined it. */
  function pair(options: Parameters<typeof setUp>[1] = {}) {
    const s = setUp(0, options);
    s.fleet.beginAlone('S1');
    s.fleet.start('S1');
    s.fleet.start('S2');
    s.ready();
    s.submit('S1', 'a');
    expect(s.fleet.voters).toEqual(['S1', 'S2']);
    return s;
  }

  function soleVoterWithLearner() {
    const s = setUp(1, { instance: () => ({ voters: 1, removeAfterMs: 300_000, found: true }) });
    s.ready();
    s.fleet.start('S2');
    s.ready();
    return s;
  }

  test.each([
    ['the leader', 'S1', 'S2'],
    ['the follower', 'S2', 'S1'],
  ])('of %s of a growing pair leaves a sole voter, which warns, in one rollout after another', (_, first, second) => {
    const { fleet, stop, submit, ready, logged, history } = pair();
    stop(first);
    submit(second, 'b');
    fleet.start('S3');
    ready();
    stop(second);
    submit('S3', 'c');
    expect([fleet.voters, history.stateOf('S3')]).toEqual([['S3'], ['a', 'b', 'c']]);
    expect(logged('sole-voter').slice(-2)).toMatchObject([
      { node: second },
      { node: 'S3', message: expect.stringContaining('its writes are on one disk') },
    ]);
  });

  test('of both voters ends soon and loses nothing, however close together they stop', () => {
    const outcomes = new Set<number>();
    for (let gapMs = 0; gapMs <= 400; gapMs += 20) {
      const { fleet, run, until, ready, submit, history } = pair({ seed: gapMs, network: { delayMs: [1, 20] } });
      fleet.stop('S1');
      run(gapMs);
      fleet.stop('S2');
      until(() => fleet.running.length === 0, 3_000);
      outcomes.add(fleet.voters.length);
      for (const node of ['S1', 'S2']) fleet.start(node);
      ready();
      submit('S1', 'b');
      expect(history.stateOf('S1')).toEqual(['a', 'b']);
    }
    expect(outcomes).toEqual(new Set([1, 2]));
  });

  test('does not shrink two voters that were three, also after a restart', () => {
    const { fleet, simulation, ready, until, stop } = setUp(3, { mayRejoin: () => false });
    ready();
    fleet.leave('S3');
    until(() => !simulation.isUp('S3'));
    for (const node of ['S1', 'S2']) simulation.crash(node);
    for (const node of ['S1', 'S2']) fleet.start(node);
    ready();
    stop('S1');
    expect(fleet.voters).toEqual(['S1', 'S2']);
  });

  test('does not shrink two voters that were three before their leader joined', () => {
    const { fleet, simulation, ready, until, stop, status } = setUp(3, { mayRejoin: () => false });
    ready();
    for (const node of ['S2', 'S3']) {
      fleet.leave(node);
      until(() => !simulation.isUp(node));
    }
    fleet.start('S4');
    ready();
    fleet.cluster.replica('S1')!.handOver('S4');
    until(() => status('S1')!.leader === 'S4');
    stop('S1');
    expect(fleet.voters).toEqual(['S1', 'S4']);
  });

  test('of the leader gives its vote to a learner that was itself a stopping voter a moment ago', () => {
    const { fleet, ready, stop, submit, status } = setUp(3, { instance: () => ({ ...instance, voters: 2 }) });
    ready();
    const leader = status('S1')!.leader!;
    const restarted = fleet.voters.find((node) => node !== leader)!;
    // All instances hear that it stops, but it needs only the leader to become ready again.
    stop(restarted);
    fleet.start(restarted);
    ready();
    expect([status(restarted)!.leader, fleet.voters.includes(restarted)]).toEqual([leader, false]);
    stop(leader);
    expect(fleet.voters.sort()).toEqual(fleet.running.sort());
    submit(restarted, 'a');
  });

  test('does not shrink a cluster with `voters: 2`', () => {
    const { fleet, stop } = pair({ instance: () => ({ ...instance, voters: 2 }) });
    stop('S2');
    expect(fleet.voters).toEqual(['S1', 'S2']);
  });

  describe.each([
    ['a sole voter with a learner', () => soleVoterWithLearner()],
    ['a voter of a growing pair', () => pair()],
  ])('of %s', (_, start) => {
    test.each([500, 2_000, 9_000, 15_000])('waits through %i ms without a network, and hands over its vote', (ms) => {
      const { fleet, simulation, run, until, submit, logged } = start();
      simulation.partition([['S1'], ['S2']]);
      run(100);
      fleet.stop('S1');
      run(ms);
      simulation.heal();
      until(() => !simulation.isUp('S1'));
      submit('S2', 'b');
      expect(fleet.voters).toEqual(['S2']);
      expect([logged('stop-waiting').length, logged('stopped-with-vote')]).toEqual([Number(ms > 5_000), []]);
    });

    test('ends within 20 s if the other does not return, and says what to do about the vote', () => {
      const { fleet, simulation, until, logged } = start();
      simulation.partition([['S1'], ['S2']]);
      fleet.stop('S1');
      until(() => !simulation.isUp('S1'), 20_100);
      const message = expect.stringMatching(/without which S2 cannot serve.*start S1 again on the same data directory/);
      expect(logged('stopped-with-vote')).toMatchObject([{ node: 'S1', message }]);
    });

    test('does not wait for an instance that has been gone for long', () => {
      const { fleet, simulation, run, until, logged } = start();
      simulation.crash('S2');
      run(21_000);
      fleet.stop('S1');
      until(() => !simulation.isUp('S1'), 1_000);
      expect(logged('stopped-with-vote')).toHaveLength(1);
    });

    test('neither waits for an instance that has stopped before it, nor warns', () => {
      const { fleet, simulation, run, stop, until, logged } = start();
      stop('S2');
      run(8_000);
      fleet.stop('S1');
      until(() => !simulation.isUp('S1'), 1_000);
      expect(logged('stopped-with-vote')).toEqual([]);
    });
  });

  test('after a rollout does not wait for a learner that had stopped before this instance started', () => {
    const { fleet, simulation, ready, stop, until } = soleVoterWithLearner();
    stop('S1');
    fleet.start('S3');
    ready(['S3']);
    stop('S2');
    fleet.stop('S3');
    until(() => !simulation.isUp('S3'), 2_000);
    expect(fleet.voters).toEqual(['S3']);
  });

  test('waits for a learner that has been silent since this instance started', () => {
    const { fleet, simulation, ready, run, until } = soleVoterWithLearner();
    simulation.partition([['S1'], ['S2']]);
    simulation.crash('S1');
    fleet.start('S1');
    ready(['S1']);
    fleet.stop('S1');
    run(8_000);
    simulation.heal();
    until(() => !simulation.isUp('S1'));
    expect(fleet.voters).toEqual(['S2']);
  });

  test.each([
    ['time limit', () => ({ timeoutMs: 3_000 }), 'left'],
    ['signal', (signal: AbortSignal) => ({ signal }), 'cancelled'],
  ])('by `leave` keeps to its %s while the learner is silent', (_, optionsWith, expected) => {
    const { fleet, simulation, ready, run } = setUp(4);
    ready();
    simulation.partition([nodesUpTo(3), ['S4']]);
    run(3_000);
    const controller = new AbortController();
    const outcomes: string[] = [];
    fleet.leave('S2', optionsWith(controller.signal), (outcome) => outcomes.push(outcome));
    run(1_000);
    expect(outcomes).toEqual([]);
    controller.abort();
    run(2_000);
    expect(outcomes).toEqual([expected]);
  });

  test('of one of three voters warns only if the other two are no majority', () => {
    const { ready, stop, logged } = setUp(3);
    ready();
    nodesUpTo(3).forEach(stop);
    expect(logged('stopped-with-vote')).toMatchObject([
      { node: 'S2', message: expect.stringContaining('without which S3') },
    ]);
  });

  test('of five instances, of which three return, ends in the advice to start the absent voters', () => {
    const { fleet, ready, stop, run, status } = setUp(5);
    ready();
    nodesUpTo(5).forEach(stop);
    for (const node of nodesUpTo(3)) fleet.start(node);
    run(3_000);
    const advice =
      /Reconnect the absent voters, or start them on their disks: S4 \(last at S4\), S5 \(last at S5\)\. Only if .*recover/;
    for (const node of nodesUpTo(3)) expect(status(node)!.problem).toMatch(advice);
    fleet.start('S4');
    ready();
  });
});

test.each([125, 400])('a new instance becomes ready under steady writes beside a voter that is %i ms away', (ms) => {
  const { fleet, simulation, history, ready, run } = setUp(3, { distanceMs: (node) => (node === 'S3' ? ms : 0) });
  ready();
  fleet.cluster.replica('S3')!.handOver('S1');
  const write = () => {
    history.submit(fleet.cluster.replica('S1')!, `w${simulation.now}`, undefined);
    simulation.after(20, write);
  };
  write();
  run(2_000);
  fleet.start('S4');
  ready();
  expect(fleet.voters).toEqual(nodesUpTo(3));
});

test.each([
  ['otherDeployment', 'other history reported'],
  ['otherVersion', 'version refused'],
  ['distantMember', 'ready under writes'],
  ['beginsAlone', 'shrunk'],
])('random runs with %s keep the guarantees, and count "%s"', (limit, answer) => {
  const schedules = Array.from({ length: 200 }, (_, i) => instancesSystem.plan(1_000 + i));
  const chosen = schedules.filter(({ limits }) => limits[limit] === 1).slice(0, 5);
  expect(chosen.flatMap((schedule) => Object.keys(execute(instancesSystem, schedule).answers))).toContain(answer);
});

test('a schedule with another deployment can be saved and read again', () => {
  const schedules = Array.from({ length: 20 }, (_, seed) => instancesSystem.plan(seed));
  const schedule = schedules.find(({ limits }) => limits['otherDeployment'] === 1)!;
  expect(readSchedule(writeSchedule(schedule)).operations).toEqual(schedule.operations);
});

test('instances keep their guarantees through all faults', () => {
  simulate(instancesSystem, { from: 1, to: 7, complete: false });
});

test("a wiped voter is replaced in time although the network repeats its former disk's messages", () => {
  simulate(instancesSystem, { from: 767_876_483, to: 767_876_483, complete: false });
});
