import { expect, test } from '@jest/globals';
import { execute, type DiskStart, type Fault, type Timed } from '@synod/simulator';
import { incarnationOf, LoneNode } from '../test/lone-node.js';
import { RegisterCluster } from './simulation/register-cluster.js';
import { registerSystem } from './simulation/register-system.js';

const nodes = ['S1', 'S2', 'S3'];

/** Writes go on for four seconds under these faults. Every invariant of the registers is checked. */
function run(...faults: Timed<Fault>[]) {
  const operations = Array.from({ length: 40 }, (_, i) => {
    return { at: 100 * i, type: i % 2 ? 'read' : 'write', key: 'any', node: nodes[i % 3]! } as const;
  });
  const schedule = { system: 'register', seed: 1, nodes, network: {}, disk: {}, limits: {}, forMs: 4000 };
  return execute(registerSystem, { ...schedule, faults, operations }).counts;
}

const swap = (...starts: DiskStart[]): Timed<Fault> => ({
  at: 500,
  kind: 'swapped-disk',
  node: 'S3',
  forMs: 2000,
  starts,
});

function startOn(cluster: RegisterCluster, node: string, disk: 'empty' | 'own'): void {
  const { simulation } = cluster;
  if (simulation.isUp(node)) simulation.crash(node);
  if (disk === 'empty') simulation.disk(node).swap(undefined);
  else simulation.disk(node).swapBack();
  simulation.restart(node);
}

test('a disk that returns after another one has recovered in its place is refused, also by peers that restarted', () => {
  const counts = run(
    swap({ disk: 'empty' }),
    { at: 2000, kind: 'crash', node: 'S1', forMs: 10 },
    { at: 2200, kind: 'crash', node: 'S2', forMs: 10 },
  );
  expect(counts.incidents['disk-lost']).toBe(1);
});

test('a disk that has recovered stops like any other once it is superseded', () => {
  const cluster = new RegisterCluster({ seed: 1, nodes });
  const { simulation } = cluster;
  cluster.ask('S1', 'any', 'write');
  cluster.loseDisk('S3');
  simulation.restart('S3');
  for (const disk of ['empty', 'own'] as const) {
    simulation.run({ for: 1000 });
    expect(cluster.ask('S3', 'any', 'read')).toMatchObject({ type: 'value', tag: [1, 'S1'] });
    startOn(cluster, 'S3', disk);
  }
  simulation.runUntil(() => !simulation.isUp('S3'), { within: 1000, goal: 'that the superseded disk stops' });
  cluster.settle();
});

test('a backup is refused after a start on an empty disk', () => {
  const counts = run(swap({ disk: 'empty' }, { disk: 'backup', ageMs: 1400, restart: 'S1' }));
  expect(counts.faults['swapped-disk']).toBe(2);
  expect(counts.incidents.refuse).toBeGreaterThan(0);
});

test('a disk takes part again if its stand-in could not recover, because a peer was down', () => {
  const counts = run({ at: 400, kind: 'crash', node: 'S2', forMs: 2500 }, swap({ disk: 'empty' }));
  expect(counts.faults['swapped-disk']).toBe(1);
  expect([counts.incidents.refuse, counts.incidents['disk-lost']]).toEqual([undefined, undefined]);
});

test('two nodes that start without their disks at once take part again when the disks are back', () => {
  const cluster = new RegisterCluster({ seed: 1, nodes });
  cluster.ask('S1', 'any', 'write');
  for (const disk of ['empty', 'own'] as const) {
    for (const node of ['S2', 'S3']) startOn(cluster, node, disk);
    cluster.simulation.run({ for: 2000 });
  }
  cluster.settle();
  expect(cluster.simulation.counts.incidents.refuse).toBeUndefined();
});

test('a superseded disk stops at a peer that has never met it', () => {
  const cluster = new RegisterCluster({ seed: 1, nodes });
  const { simulation } = cluster;
  cluster.ask('S3', 'any', 'write');
  startOn(cluster, 'S3', 'empty');
  simulation.run({ for: 1000 });
  cluster.loseDisk('S2');
  simulation.restart('S2');
  simulation.run({ for: 1000 });
  simulation.crash('S1');
  startOn(cluster, 'S3', 'own');
  simulation.runUntil(() => !simulation.isUp('S3'), { within: 1000, goal: 'that the superseded disk stops' });
  expect(simulation.isUp('S2')).toBe(true);
});

test('an empty disk recovers although all its peers have moved to other addresses', () => {
  const cluster = new RegisterCluster({ seed: 1, nodes, spares: ['S2', 'S3'] });
  cluster.ask('S1', 'any', 'write');
  for (const node of ['S2', 'S3']) {
    expect(cluster.replace(node, 'back')).toBe(true);
    cluster.simulation.run({ for: 5000 });
  }
  startOn(cluster, 'S1', 'empty');
  cluster.simulation.run({ for: 2000 });
  expect(cluster.ask('S1', 'any', 'read')).toMatchObject({ type: 'value', tag: [1, 'S1'] });
});

test('a claim is no replacement to the links or in the status, because the node has not moved', () => {
  const reports: unknown[] = [];
  const report = (what: unknown) => void reports.push(what);
  const options = { members: nodes, replicaSetOf: () => undefined, onReplacements: report, onDisk: report };
  const node = new LoneNode({ self: 'S1', ...options });
  const disk = incarnationOf(1);
  const claim = { node: 'S1', version: 1, disk, address: 'h:1', done: false, isClaim: true };
  node.deliver('S2', { type: 'configuration', replacements: [claim] });
  node.restart();
  const status = node.answers.get(node.invoke({ type: 'status' }));
  expect(status).toMatchObject({ status: { standing: 'copying', replacements: [] } });
  expect(reports).toEqual(Array(3).fill({ identity: disk, since: 0, waits: false }));
});
