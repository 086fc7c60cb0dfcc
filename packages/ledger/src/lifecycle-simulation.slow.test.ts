import { expect, test } from '@jest/globals';
import { paxosKeys } from '@synod/paxos';
import { nodesUpTo, simulate, type RunningSystem } from '@synod/simulator';
import { ledgerRecordCodec } from './encoding/records.js';
import { ledgerLifecycle } from './simulation/index.js';

/** A founded cluster, whose operator the test plays. */
function start(servers: number): RunningSystem {
  const conditions = { seed: 1, nodes: nodesUpTo(servers), network: {}, disk: {}, limits: {} };
  return ledgerLifecycle.start({ ...conditions, system: ledgerLifecycle.name, forMs: 0, faults: [], operations: [] });
}

/** Stops all servers, and starts these on empty disks. */
function startEmpty(run: RunningSystem, servers: readonly string[]): void {
  for (const server of run.simulation.nodes) run.operate({ type: 'stop', server });
  run.simulation.run({ for: 1000 });
  for (const server of servers) run.operate({ type: 'start', server, disk: 'empty' });
}

function write(run: RunningSystem, word: string): void {
  const before = run.answers['written'];
  run.operate({ type: 'write', pick: 0, word });
  run.simulation.runUntil(() => run.answers['written'] !== before, { within: 5000, goal: `the commit of ${word}` });
}

function stored(run: RunningSystem, server: string, key: string) {
  const bytes = run.simulation.durable(server).get(key);
  return bytes && ledgerRecordCodec.decode(key, bytes);
}

test('no history loses a word or mixes with another, whatever the operator starts', () => {
  simulate(ledgerLifecycle, { from: 1, to: 10, complete: false });
}, 60_000);

test.each([591_980_312, 1_181_924_606])(
  'calls are answered in time while a replacement waits for its admission (seed %i)',
  (seed) => void simulate(ledgerLifecycle, { from: seed, to: seed, complete: false }),
);

test('an empty disk does not admit another one into a history, beside a founder that never met that server', () => {
  const run = start(4);
  const { simulation } = run;
  simulation.cut('S1', 'S4');
  simulation.cut('S4', 'S1');
  startEmpty(run, simulation.nodes);
  simulation.run({ for: 1000 });
  write(run, 'first');
  expect(stored(run, 'S4', paxosKeys.identity)).toMatchObject({ standing: 'established' });
  expect(stored(run, 'S4', paxosKeys.peer('S1'))).toBeUndefined();

  // S4 would know that S2 has lost its disk, so the two are kept apart.
  startEmpty(run, ['S1', 'S2']);
  simulation.heal();
  simulation.cut('S2', 'S4');
  simulation.cut('S4', 'S2');
  simulation.restart('S4');
  simulation.run({ for: 3000 });
  // Two of its three peers have recorded the empty S1, which would be enough in a founding.
  for (const peer of ['S2', 'S4']) expect(stored(run, peer, paxosKeys.peer('S1'))).toBeDefined();
  expect(stored(run, 'S1', paxosKeys.identity)).toMatchObject({ standing: 'new' });
});

test('a replacement that lost the write of its first block is judged as an empty disk', () => {
  const run = start(3);
  const { simulation } = run;
  write(run, 'first');
  simulation.run({ for: 1000 });
  run.operate({ type: 'start', server: 'S3', disk: 'empty', options: { role: 'replacement' } });
  const areBlocksSent = () =>
    simulation.inFlight.some(({ message }) => (message as { type: string }).type === 'blocks');
  simulation.runUntil(areBlocksSent, { within: 5000, goal: 'that S3 is sent the block' });
  simulation.crashAt('S3', 'before-write');
  simulation.runUntil(() => !simulation.isUp('S3'), { within: 1000, goal: 'the crash of S3' });
  expect(stored(run, 'S3', paxosKeys.block(1))).toBeUndefined();

  // The same disk helps to found a second history, which has another word in its first block.
  startEmpty(run, ['S1', 'S2']);
  run.operate({ type: 'start', server: 'S3', disk: simulation.now, options: { role: 'founder' } });
  simulation.run({ for: 1000 });
  write(run, 'second');
  simulation.run({ for: 1000 });
  expect(stored(run, 'S3', paxosKeys.block(1))).toMatchObject({ block: { entries: [{ value: { id: 'second' } }] } });
  expect(() => run.settle()).not.toThrow();
});
