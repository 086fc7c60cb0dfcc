// Two of five nodes have no disk, and a disk that was lost had not finished copying. The other three are enough to refill both.
import { expect, test } from '@jest/globals';
import { invariant, type NodeId } from '@synod/kernel';
import { nodesUpTo, Simulation } from '@synod/simulator';
import { registerMachine } from './machine.js';
import type { RegisterCommand, RegisterProtocol, RegisterResult } from './protocol.js';
import { registerKeys, registerRecordCodec } from './replica/records.js';

const nodes = nodesUpTo(5);
const set = { writer: 'any', replicas: nodes };
const value = Uint8Array.of(7);

/** Five nodes that hold one written key. */
class Cluster {
  readonly #replacements = new Set<NodeId>();
  readonly simulation = new Simulation<RegisterProtocol>({
    seed: 1,
    nodes,
    definition: (self, random) =>
      registerMachine({
        self,
        members: nodes,
        replicaSetOf: () => set,
        replicaSets: [set],
        replacement: this.#replacements.has(self),
        random,
      }),
  });

  constructor() {
    this.simulation.start(nodes);
    this.simulation.run({ for: 300 });
    this.ask('S1', { type: 'write', key: 'a', value });
  }

  ask(node: NodeId, command: RegisterCommand): RegisterResult {
    let answer: RegisterResult | undefined;
    this.simulation.invoke(node, command, (result) => (answer = result));
    this.simulation.runUntil(() => answer !== undefined, { within: 5000 });
    return answer!;
  }

  startEmpty(node: NodeId): void {
    if (this.simulation.isUp(node)) this.simulation.crash(node);
    this.simulation.loseDisk(node);
    this.simulation.restart(node);
  }

  /** Returns the command that accepts the new disk. */
  startReplacement(node: NodeId): RegisterCommand {
    this.#replacements.add(node);
    this.startEmpty(node);
    this.simulation.run({ for: 300 });
    const own = registerRecordCodec.decode(registerKeys.node, this.simulation.durable(node).get(registerKeys.node)!);
    invariant(own.kind === 'node', 'a node that has started has stored its identity');
    return { type: 'replace', node, disk: own.identity, address: node };
  }

  /** Stops the node as soon as S1 has stored its new disk, which is before that disk has copied. */
  interruptCopy(node: NodeId): void {
    this.simulation.runUntil(() => this.simulation.durable('S1').has(registerKeys.replacement(node)), { within: 5000 });
    this.simulation.crash(node);
  }

  expectValueAt(node: NodeId): void {
    const read = this.ask(node, { type: 'read', key: 'a' });
    expect(read.type === 'value' && [...read.value!]).toEqual([...value]);
  }
}

test('a replacement that is refused for an unfinished recovery succeeds after the step that the refusal advises', () => {
  const cluster = new Cluster();
  cluster.startEmpty('S5');
  cluster.interruptCopy('S5');
  const replaceS3 = cluster.startReplacement('S3');
  const advice = expect.stringMatching(/^S5 .* replace it again/);
  expect(cluster.ask('S1', replaceS3)).toMatchObject({ error: { code: 'not_ready', message: advice } });

  const replaceS5 = cluster.startReplacement('S5');
  expect(cluster.ask('S1', replaceS5)).toMatchObject({ type: 'replaced' });
  expect(cluster.ask('S1', replaceS3)).toMatchObject({ type: 'replaced' });
  cluster.expectValueAt('S3');
  cluster.expectValueAt('S5');
});

test('two unfinished replacements do not keep each other from being replaced again', () => {
  const cluster = new Cluster();
  const replaceS3 = cluster.startReplacement('S3');
  const replaceS5 = cluster.startReplacement('S5');
  // Each node accepts its command before it hears of the other.
  cluster.simulation.invoke('S1', replaceS3);
  cluster.simulation.invoke('S2', replaceS5);
  cluster.interruptCopy('S3');
  cluster.interruptCopy('S5');
  const replaceS4 = { type: 'replace', node: 'S4', disk: '4'.repeat(16), address: 'S4' } as const;
  expect(cluster.ask('S1', replaceS4)).toMatchObject({ error: { code: 'not_ready' } });

  for (const node of ['S3', 'S5']) {
    const replaceAgain = cluster.startReplacement(node);
    expect(cluster.ask('S1', replaceAgain)).toMatchObject({ type: 'replaced' });
    cluster.expectValueAt(node);
  }
});
