import { deepStrictEqual } from 'node:assert';
import { expect, test } from '@jest/globals';
import { multiMessageCodec, multiMessageTypes, type Message } from '@synod/paxos/multi';
import { execute, simulate } from '@synod/simulator';
import { replicaSystem } from '../src/simulation/index.js';

/** `npm run soak` tries more: SEEDS seeds, from FROM. */
const seeds = Number(process.env['SEEDS'] ?? (process.env['npm_lifecycle_event'] === 'soak' ? 3000 : 45));
const from = Number(process.env['FROM'] ?? 1);

test('replicas keep their guarantees through a few random runs', () => {
  simulate(replicaSystem, { from: 1, to: 4, complete: false });
}, 60_000);

test(
  `replicas keep their guarantees through all faults, snapshots and changes of membership (${seeds} seeds) (large)`,
  () => void simulate(replicaSystem, { from, to: from + seeds - 1 }),
  60_000 + seeds * 2000,
);

test('a prepare of the first election that leaves a slow disk late is no violation', () => {
  const schedule = { ...replicaSystem.plan(57_570_497), forMs: 1_000, faults: [], operations: [] };
  expect(() => execute(replicaSystem, schedule)).not.toThrow();
});

test('a server stops fetching a snapshot when its source is replaced, and so fails no later call', () => {
  expect(() => execute(replicaSystem, replicaSystem.plan(954_699_868))).not.toThrow();
});

test('a command that spoils a state changes its outcome, also if the wrong state would refuse it', () => {
  expect(() => execute(replicaSystem, replicaSystem.plan(333_900_262))).not.toThrow();
}, 60_000);

test('a follower gives up a leader that its own log has removed, so no command waits for its timeout', () => {
  expect(() => execute(replicaSystem, replicaSystem.plan(1_809_324_441))).not.toThrow();
}, 60_000);

test('a follower deletes its old blocks once the peer that has fetched from it has caught up', () => {
  expect(() => execute(replicaSystem, replicaSystem.plan(118))).not.toThrow();
}, 60_000);

test('every message that the servers send survives its encoding', () => {
  const seen = new Set<string>();
  const plain = (message: Message): unknown => JSON.parse(JSON.stringify(message, bytesAsList));
  const bytesAsList = function (this: Record<string, unknown>, key: string, value: unknown) {
    return ArrayBuffer.isView(this[key]) ? [...(this[key] as Uint8Array)] : value;
  };
  const afterEvent = ({ inFlight }: { inFlight: readonly { message: unknown }[] }) => {
    for (const { message } of inFlight as readonly { message: Message }[]) {
      if (seen.has(`${message.type} ${message.sender.height % 4}`)) continue;
      seen.add(message.type).add(`${message.type} ${message.sender.height % 4}`);
      deepStrictEqual(plain(multiMessageCodec.decode(multiMessageCodec.encode(message))), plain(message));
    }
  };
  const missing = () => multiMessageTypes.filter((type) => !seen.has(type) && type !== 'declined');
  for (let seed = 1; seed <= 30 && missing().length > 0; seed++)
    execute(replicaSystem, replicaSystem.plan(seed), { afterEvent });
  expect(missing()).toEqual([]);
  expect(() => multiMessageCodec.decode(Uint8Array.of(1, 2))).toThrow('not a message of the replicated log');
}, 60_000);

test('a server that has missed a replacement learns of it from the new server alone', () => {
  const replace = { at: 0, type: 'replace', server: 'S1', leader: false } as const;
  const run = replicaSystem.start({
    ...replicaSystem.plan(1),
    nodes: ['S1', 'S2', 'S3'],
    limits: { founders: 3 },
    faults: [],
    operations: [replace],
  });
  const { simulation } = run;
  simulation.crash('S3');
  run.operate(replace);
  simulation.runUntil(() => run.answers['replaced'] === 1, { within: 30_000, goal: 'the replacement' });
  const blocksOf = (node: string) => run.describe(node)[0];
  const hasLog = () => blocksOf("S1'") === blocksOf('S2') && blocksOf('S2') !== blocksOf('S3');
  simulation.runUntil(hasLog, { within: 30_000, goal: 'the new server has the log' });
  for (const node of ['S1', 'S2']) if (simulation.isUp(node)) simulation.crash(node);
  expect(blocksOf('S3')).not.toBe(blocksOf("S1'"));
  simulation.restart('S3');
  simulation.runUntil(() => blocksOf('S3') === blocksOf("S1'"), { within: 30_000, goal: 'S3 has caught up' });
});
