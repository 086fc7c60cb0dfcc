import { expect, test } from '@jest/globals';
import { execute, type DiskStart, type Fault, type Timed } from '@synod/simulator';
import { incarnationOf, LoneNode } from '../test/lone-node.js';
import { initialConfigId } from './membership/configuration.js';
import { registerKeys, registerRecordCodec } from './replica/records.js';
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

function identityOf(cluster: RegisterCluster, node: string): string {
  const record = registerRecordCodec.decode(
    registerKeys.node,
    cluster.simulation.durable(node).get(registerKeys.node)!,
  );
  if (record.kind !== 'node') throw new Error(`${node} has stored no identity`);
  return record.identity;
}

test('a disk that returns after another one has recovered in its place is refused, also by peers that restarted', () => {
  const counts = run(
    swap({ disk: 'empty' }),
    { at: 2000, kind: 'crash', node: 'S1', forMs: 10 },
    { at: 2200, kind: 'crash', node: 'S2', forMs: 10 },
  );
  expect(counts.incidents.refuse).toBeGreaterThan(0);
  expect(counts.incidents['disk-lost']).toBe(1);
});

test('a disk that has recovered is refused like any other once it is superseded', () => {
  const cluster = new RegisterCluster({ seed: 1, nodes });
  const { simulation } = cluster;
  cluster.loseDisk('S3');
  simulation.restart('S3');
  for (const disk of ['empty', 'own'] as const) {
    simulation.run({ for: 1000 });
    expect(simulation.durable('S3').has(registerKeys.healed)).toBe(true);
    startOn(cluster, 'S3', disk);
  }
  simulation.run({ for: 1000 });
  expect(simulation.counts.incidents.refuse).toBeGreaterThan(0);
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

test('a superseded disk makes no quorum with peers that have never met it', () => {
  const cluster = new RegisterCluster({ seed: 1, nodes });
  const { simulation } = cluster;
  cluster.ask('S3', 'any', 'write');
  startOn(cluster, 'S3', 'empty');
  for (const node of ['S1', 'S2']) {
    simulation.run({ for: 1000 });
    cluster.loseDisk(node);
    simulation.restart(node);
  }
  simulation.run({ for: 1000 });
  simulation.crash('S2');
  expect(cluster.ask('S1', 'any', 'write').type).toBe('written');
  simulation.crash('S1');
  simulation.restart('S2');
  startOn(cluster, 'S3', 'own');
  simulation.run({ for: 1000 });
  expect(simulation.isUp('S3')).toBe(true);
  for (const node of ['S2', 'S3'])
    expect(cluster.ask(node, 'any', 'read')).toMatchObject({ error: { code: 'no_quorum' } });
});

test('a superseded disk cannot stop a peer whose disk has recovered without it', () => {
  const cluster = new RegisterCluster({ seed: 1, nodes: [...nodes, 'S4'], changesLayout: true });
  const { simulation } = cluster;
  const own = identityOf(cluster, 'S1');
  startOn(cluster, 'S1', 'empty');
  simulation.run({ for: 1000 });
  cluster.apply('S4', 1, 5000);
  simulation.run({ for: 5000 });
  startOn(cluster, 'S2', 'empty');
  simulation.run({ for: 1000 });

  // Only S4, which has never met it, hears of the own disk of S1. So that disk recovers instead of being refused.
  simulation.partition([
    ['S1', 'S4'],
    ['S2', 'S3'],
  ]);
  startOn(cluster, 'S1', 'own');
  simulation.run({ for: 1000 });
  simulation.partition([cluster.nodes]);
  simulation.run({ for: 2000 });
  expect(identityOf(cluster, 'S1')).toBe(own);
  expect(cluster.ask('S1', 'any', 'write').type).toBe('written');

  simulation.partition([
    ['S1', 'S2'],
    ['S3', 'S4'],
  ]);
  startOn(cluster, 'S2', 'own');
  simulation.run({ for: 1000 });
  expect(simulation.durable('S2').has(registerKeys.superseded(own))).toBe(true);
  expect(simulation.counts.incidents.refuse).toBeUndefined();
  for (const node of ['S1', 'S2'])
    expect(cluster.ask(node, 'any', 'read')).toMatchObject({ error: { code: 'no_quorum' } });

  simulation.partition([cluster.nodes]);
  simulation.run({ for: 2000 });
  expect(simulation.counts.incidents['disk-lost']).toBe(1);
  expect(identityOf(cluster, 'S1')).toBe(own);
  cluster.settle();
});

test.each([
  ['before', 500],
  ['after', 1],
])("a superseded disk's reply does not count if it arrives %s the handshake of the right disk", (_, detectionMs) => {
  const cluster = new RegisterCluster({ seed: 1, nodes });
  const { simulation } = cluster;
  cluster.ask('S3', 'any', 'write');
  const superseded = simulation.disk('S3').image();
  cluster.loseDisk('S3');
  simulation.restart('S3');
  simulation.run({ for: 1000 });
  expect(cluster.replace('S2', 'gone')).toBe(true);
  simulation.run({ for: 5000 });
  simulation.crash('S2');
  expect(cluster.ask('S1', 'any', 'write').type).toBe('written');
  simulation.run({ for: 100 });
  simulation.crash('S1');
  simulation.restart('S2');
  simulation.crash('S3');
  simulation.disk('S3').swap(superseded);
  simulation.restart('S3');
  simulation.run({ for: 1000 });

  const answers: unknown[] = [];
  simulation.setWeather({ delayMs: [50, 50], detectionMs: [detectionMs, detectionMs] });
  cluster.read('S2', 'any', (result) => answers.push(result));
  simulation.runUntil(() => simulation.inFlight.some(({ from }) => from === 'S3'), { within: 100 });
  expect(simulation.inFlight.at(-1)).toMatchObject({ message: { type: 'value', items: [{ cell: { counter: 1 } }] } });
  startOn(cluster, 'S3', 'own');
  simulation.run({ for: 2000 });
  expect(answers).toMatchObject([{ type: 'value', tag: [2, 'S1'] }]);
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

test('a healed disk supplies pages to a lost one that has never confirmed it, and no other disk does', () => {
  const answersWhen = (isHealed: boolean): string[] => {
    const node = new LoneNode({ self: 'S1', members: nodes, replicaSetOf: () => undefined }).beKnown();
    node.stored.delete(registerKeys.known('S2'));
    if (isHealed) node.stored.set(registerKeys.healed, { kind: 'healed' });
    const request = { incarnation: incarnationOf(20), number: 1 };
    node.deliver('S2', { type: 'copy', request, mark: initialConfigId, from: 0, members: nodes });
    return node.sent.map(({ message }) => message.type);
  };
  expect(answersWhen(true)).toEqual(['page']);
  expect(answersWhen(false)).toEqual([]);
});
