// What instances conclude from the servers that they discover, on simulated time. N1 is another deployment's instance.
import { describe, expect, test } from '@jest/globals';
import { nodesUpTo } from '@synod/simulator';
import { setUp } from '../../test/fleet.js';
import { blackHole } from '../simulation/datacenter.js';

type Records = Record<string, string[] | string>;

describe('beside another deployment of the same name', () => {
  function deployments(records: Records, distanceMs?: (node: string) => number) {
    const s = setUp(0, {
      spares: new Map([['N1', 'N1']]),
      outsiders: ['N1'],
      discover: (node) => records[node] ?? nodesUpTo(3),
      distanceMs,
    });
    s.fleet.beginAlone('N1');
    s.fleet.start('N1');
    return { ...s, startThree: () => nodesUpTo(3).forEach((node) => s.fleet.start(node)) };
  }

  test('an instance at a reused address waits for its own discover', () => {
    const records: Records = { N1: ['S4'], S4: 'no such name' };
    const { fleet, startThree, ready, run, status, ids } = deployments(records);
    startThree();
    ready();
    fleet.start('S4');
    run(3_000);
    expect(status('S4')).toMatchObject({ members: [], problem: expect.stringContaining('N1 dials it as a member') });
    records['S4'] = nodesUpTo(4);
    ready();
    expect(ids()).toEqual(nodesUpTo(4));
  });

  test('empty instances found nothing while its member dials one of them, and do so afterwards', () => {
    const records: Records = { N1: ['S1'] };
    const { fleet, ready, run, ids } = deployments(records);
    fleet.start('S1');
    run(2_000);
    for (const node of ['S2', 'S3']) fleet.start(node);
    run(8_000);
    expect(ids()).toEqual([]);
    records['N1'] = [];
    ready();
    expect(ids()).toEqual(nodesUpTo(3));
  });

  test('an instance whose discover lists both joins neither, although the wrong one answers first', () => {
    const records: Records = { N1: [], S4: [] };
    const { fleet, startThree, ready, run, status } = deployments(records, (node) => (node === 'S1' ? 200 : 0));
    startThree();
    ready();
    fleet.start('S4');
    run(500);
    records['S4'] = ['N1', 'S1'];
    run(3_000);
    expect(status('S4')).toMatchObject({ members: [], problem: expect.stringContaining('leads to two clusters') });
    records['S4'] = ['S1'];
    ready();
  });

  test('a sole voter does not begin to serve while discover leads to that cluster and it has a majority', () => {
    const { fleet, simulation, startThree, ready, run, status } = deployments({ N1: ['S1'] });
    simulation.crash('N1');
    startThree();
    ready();
    fleet.start('N1');
    run(12_000);
    expect(status('N1')).toMatchObject({ ready: false, problem: expect.stringContaining('which S1 runs at S1') });
    for (const node of ['S2', 'S3']) simulation.crash(node);
    ready(['N1']);
  });

  test('of two sole voters that start together and list each other, one serves', () => {
    const { fleet, simulation, run, status } = deployments({ N1: ['S1'], S1: ['N1'] });
    simulation.crash('N1');
    fleet.beginAlone('S1');
    for (const node of ['S1', 'N1']) fleet.start(node);
    run(12_000);
    expect(['S1', 'N1'].filter((node) => status(node)!.ready)).toHaveLength(1);
  });

  test('a healthy cluster reports it for as long as discover lists it, and keeps serving', () => {
    const records: Records = { N1: [] };
    const { startThree, ready, run, until, logged, submit } = deployments(records);
    startThree();
    ready();
    run(2_000);
    records['S1'] = [...nodesUpTo(3), 'N1'];
    until(() => logged('link-other-history').length > 0, 11_000);
    submit('S1', 'a');
    records['S1'] = nodesUpTo(3);
    run(1_100);
    const reports = logged('link-other-history');
    run(2_000);
    expect(logged('link-other-history')).toEqual(reports);
  });
});

describe('of copies of a store that ran alone', () => {
  /** C is a copy of S1. Both are down. */
  function copied(records: Records = {}) {
    const s = setUp(0, {
      spares: new Map([['C', 'S1']]),
      outsiders: ['S1', 'S2', 'C'],
      discover: (node) => records[node] ?? ['S1', 'S2', 'C'],
    });
    s.fleet.beginAlone('S1');
    s.simulation.loseDisk('C', s.simulation.disk('S1').image());
    /** Runs until the node has ended without having been ready, and returns why. */
    const refusalOf = (node: string) => {
      s.until(() => !s.simulation.isUp(node) || s.status(node)!.ready);
      return s.fleet.cluster.stored(node, 'identity')!.end?.reason;
    };
    const writeAtOriginal = () => {
      s.fleet.start('S1');
      s.submit('S1', 'a');
    };
    return { ...s, refusalOf, writeAtOriginal };
  }

  test('a starting one yields to a serving one, and does not start when that is down', () => {
    const { fleet, simulation, refusalOf, writeAtOriginal } = copied();
    writeAtOriginal();
    fleet.start('C');
    expect(refusalOf('C')).toContain('S1 was already serving at S1');
    simulation.crash('S1');
    fleet.start('C');
    expect(simulation.isUp('C')).toBe(false);
  });

  test('the one with the longer log serves if they start together, and an empty instance joins it', () => {
    const { fleet, simulation, refusalOf, writeAtOriginal, ready, history } = copied();
    writeAtOriginal();
    simulation.crash('S1');
    for (const node of ['S2', 'C', 'S1']) fleet.start(node);
    expect(refusalOf('C')).toContain('already serving');
    ready(['S1', 'S2']);
    expect(history.stateOf('S2')).toEqual(['a']);
  });

  test('one of higher rank waits for a starting one that has missed it', () => {
    const { fleet, simulation, refusalOf, writeAtOriginal, run } = copied({ C: [blackHole] });
    writeAtOriginal();
    simulation.crash('S1');
    fleet.start('C');
    run(100);
    fleet.start('S1');
    expect(refusalOf('S1')).toContain('already serving at C');
  });

  test('one that defers serves if the other dies before it does', () => {
    const { fleet, simulation, run, status, ready } = copied({ S1: [blackHole, 'C'] });
    for (const node of ['S1', 'C']) fleet.start(node);
    run(1_000);
    expect(status('C')!.problem).toContain('a copy of its data directory is starting at S1');
    simulation.crash('S1');
    ready(['C']);
  });

  test('one is refused if the cluster has gone on without the original', () => {
    const { fleet, simulation, refusalOf, writeAtOriginal, ready, stop, until, status } = copied();
    writeAtOriginal();
    fleet.start('S2');
    ready(['S2']);
    stop('S1');
    until(() => status('S2')!.members.length === 1, 15_000);
    simulation.run({ for: 2_000 });
    fleet.start('C');
    expect(refusalOf('C')).toContain('outdated copy of its data directory');
  });

  test('both serve with a warning after discover has failed for ten seconds, and the later one ends when they meet', () => {
    const records: Records = { S1: 'no such name', C: 'no such name' };
    const { fleet, simulation, run, status, ready, logged, until } = copied(records);
    for (const node of ['S1', 'C']) fleet.start(node);
    run(9_000);
    expect(status('C')).toMatchObject({ ready: false, problem: expect.stringContaining('no such name') });
    ready(['S1', 'C']);
    expect(logged('copies-unchecked')).toHaveLength(2);
    records['C'] = ['S1', 'C'];
    until(() => !simulation.isUp('C'));
    expect([status('S1')!.ready, logged('link-other-history')[0]!.node]).toEqual([true, 'C']);
  });
});

test('a member with other voters does not wait for a discover that fails', () => {
  let listed: string[] | string = nodesUpTo(3);
  const { fleet, simulation, ready, until, status } = setUp(3, { discover: () => listed });
  ready();
  listed = 'no such name';
  simulation.crash('S1');
  fleet.start('S1');
  until(() => status('S1')!.ready, 2_000);
  expect(fleet.voters).toEqual(nodesUpTo(3));
});
