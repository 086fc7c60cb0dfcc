// Rare situations in which the simulated operator or transport must not report a fault that the registers do not have.
import { describe, expect, test } from '@jest/globals';
import { nodesUpTo } from '@synod/simulator';
import { registerKeys } from '../replica/records.js';
import { RegisterCluster } from './register-cluster.js';

/** Applies random layouts until one leaves out a founder. S1 stays. */
function removeFounder(cluster: RegisterCluster): string {
  for (let variant = 1; variant <= 20; variant++) {
    cluster.apply('S1', variant, 20_000);
    cluster.simulation.runUntil(() => cluster.answers.applied === variant, { within: 20_000 });
    const removed = ['S3', 'S4'].find((node) => !cluster.isSettled(node));
    if (removed) return removed;
  }
  throw new Error('no layout has removed S3 or S4');
}

describe('a removed node of five', () => {
  test('still refuses a backup after a peer has moved', () => {
    const cluster = new RegisterCluster({ seed: 1, nodes: nodesUpTo(5), spares: ['S2'], changesLayout: true });
    const { simulation } = cluster;
    const backup = { ...simulation.disk('S1').image(), cut: true };
    expect(cluster.replace('S2', 'back')).toBe(true);
    simulation.runUntil(() => !cluster.isReplacing, { within: 5000 });
    const removed = removeFounder(cluster);

    // It has met five places, but only four peers, which is as many strangers as a node remembers.
    for (const place of simulation.nodes) if (place !== removed && simulation.isUp(place)) simulation.crash(place);
    simulation.run({ for: 1000 });
    expect(simulation.counts.incidents.refuse).toBeUndefined();
    simulation.disk('S1').swap(backup);
    simulation.restart('S1');
    simulation.run({ for: 1000 });
    expect(simulation.counts.incidents.refuse).toBeGreaterThan(0);
    expect(simulation.isUp('S1')).toBe(false);
  });

  test('does not use up the time for a replacement, although the operator asks it first', () => {
    const cluster = new RegisterCluster({ seed: 1, nodes: nodesUpTo(5), changesLayout: true });
    const removed = removeFounder(cluster);
    const members = cluster.nodes.filter((node) => cluster.isSettled(node));
    expect(cluster.replace('S1', 'gone', [removed, removed, removed, removed, ...members])).toBe(true);
    cluster.simulation.run({ for: 1000 });
    expect(cluster.answers.replaced).toBeUndefined();
    cluster.settle();
    expect(cluster.answers.replaced).toBe(1);
  });
});

describe('a superseded disk', () => {
  test('that is exchanged during a read leaves the answer to its successor', () => {
    const cluster = new RegisterCluster({ seed: 1, nodes: nodesUpTo(3) });
    const { simulation } = cluster;
    cluster.ask('S1', 'any', 'write');
    const superseded = simulation.disk('S3').image();
    cluster.loseDisk('S3');
    simulation.restart('S3');
    simulation.run({ for: 1000 });
    simulation.crash('S3');
    simulation.loseDisk('S3', superseded);
    simulation.restart('S3');

    expect(cluster.ask('S3', 'any', 'read')).toMatchObject({ type: 'value', tag: [1, 'S1'] });
    expect(simulation.disk('S3').image().name).not.toBe(superseded.name);
  });
});

describe('of two lost disks', () => {
  test('the operator first replaces the one whose recovery is unfinished', () => {
    const cluster = new RegisterCluster({ seed: 1, nodes: nodesUpTo(5) });
    const { simulation } = cluster;
    cluster.ask('S1', 'any', 'write');
    cluster.loseDisk('S5');
    simulation.restart('S5');
    simulation.runUntil(() => simulation.durable('S1').has(registerKeys.replacement('S5')), { within: 5000 });
    for (const node of ['S3', 'S5']) {
      cluster.loseDisk(node);
      simulation.restart(node);
    }

    cluster.settle();
    expect(cluster.nodes.filter((node) => cluster.wasReplaced(node))).toEqual(['S5']);
    expect(cluster.nodes.filter((node) => cluster.isRecovering(node))).toEqual([]);
  });
});
