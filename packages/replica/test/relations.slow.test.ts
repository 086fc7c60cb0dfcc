// Judges fixed seeds of the simulation by the relations of Multi-Paxos. Unlike the walk, these runs have the real loop, turns
// with several inputs, servers that join, and the replica's own snapshots.
import { afterEach, expect, test } from '@jest/globals';
import { execute } from '@synod/simulator';
import { MultiPaxos } from '../../paxos/src/multi/machine.js';
import { readerOf, type Fact, type Reader } from '../../paxos/test/multi/facts.js';
import { emptyHistory, judge, type LogHistory } from '../../paxos/test/multi/relations.js';
import { ReplicaNode } from '../src/node/replica-node.js';
import { replicaSystem } from '../src/simulation/index.js';

const from = Number(process.env['FROM'] ?? 1);
const step = Reflect.get(MultiPaxos.prototype, 'step');
const released = Reflect.get(ReplicaNode.prototype, 'released');
afterEach(() => {
  Object.assign(MultiPaxos.prototype, { step });
  Object.assign(ReplicaNode.prototype, { released });
});

/** The relations assume that a disk keeps what it has synced, even if peers would refuse one that has not. */
const faults = replicaSystem.survives.filter((kind) => !['lying-fsync', 'swapped-disk', 'bit-flip'].includes(kind));

function judgedRun(seed: number): LogHistory {
  let history = emptyHistory;
  const readers = new WeakMap<MultiPaxos, Reader>();
  const unreleased = new WeakMap<object, Fact[]>();
  // A call begins at its step. All other facts count only once the loop has made them durable.
  MultiPaxos.prototype.step = function (input, now) {
    if (!readers.has(this)) readers.set(this, readerOf(this));
    const output = step.call(this, input, now);
    const facts = readers.get(this)!(input, output);
    for (const call of facts.filter(({ kind }) => kind === 'call')) history = judge(history, call);
    unreleased.set(
      output,
      facts.filter(({ kind }) => kind !== 'call'),
    );
    return output;
  };
  ReplicaNode.prototype.released = function (output, input) {
    history = unreleased.get(output)!.reduce(judge, history);
    released.call(this, output, input);
  };
  execute(replicaSystem, replicaSystem.plan(seed, { faults }));
  return history;
}

test.each([
  ['a few seeds', 3],
  ['many seeds (large)', Number(process.env['SEEDS'] ?? 45)],
])(
  'simulated replicas keep the relations of Multi-Paxos in %s',
  (_, seeds) => {
    for (let seed = from; seed < from + seeds; seed++) expect(judgedRun(seed).chain.length).toBeGreaterThan(10);
  },
  1_800_000,
);
