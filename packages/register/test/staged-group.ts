// One group of register servers whose first start, or first start after a restore, a test takes through its stages.
import assert from 'node:assert/strict';
import { historyRecord, type NodeId } from '@synod/kernel';
import { Simulation } from '@synod/simulator';
import { patternsIn, type Layout } from '../src/layout/layout.js';
import { registerMachine } from '../src/machine.js';
import type { RegisterCommand, RegisterProtocol, RegisterResult } from '../src/protocol.js';
import { restore } from '../src/simulation/register-lifecycle.js';
import { membersAround } from '../src/simulation/shapes.js';
import { fileOf } from './disk-search/files.js';
import { foundingIn, nodeIn } from './disk-search/stored-disk.js';

export class StagedGroup {
  readonly nodes: readonly NodeId[];
  readonly simulation: Simulation<RegisterProtocol>;
  readonly #layout: Layout;
  readonly #replacements = new Set<NodeId>();
  /** The last acknowledged value of each key. Values only rise. */
  readonly #values = new Map<string, number>();
  #writes = 0;
  #restoredDisks = 0;

  /** `file` names the replica sets, as in `AB/BC`. No server runs yet. */
  constructor(file: string, seed: number) {
    const first = fileOf(file);
    this.#layout = first;
    this.nodes = first.nodes.map(({ id }) => id);
    this.simulation = new Simulation<RegisterProtocol>({
      seed,
      nodes: this.nodes,
      definition: (self, random) =>
        registerMachine({
          self,
          members: membersAround(self, first.registers),
          replicaSetOf: patternsIn(first),
          replicaSets: first.registers,
          replacement: this.#replacements.has(self),
          layouts: { first },
          random,
        }),
      observer: (node) => ({
        released: ({ send, complete }) => {
          const hasWritten = complete.some(({ result }) => result.type === 'written');
          if (!hasWritten && !send.some(({ message }) => message.type === 'ack')) return;
          assert.notDeepEqual(this.idOf(node), [], `${node} acknowledges a write without a cluster id`);
        },
      }),
    });
  }

  /** From now on exactly these servers run. */
  run(running: Iterable<NodeId>, forMs = 2000): void {
    const wanted = new Set(running);
    for (const node of this.nodes) {
      if (this.simulation.isUp(node) && !wanted.has(node)) this.simulation.crash(node);
    }
    this.simulation.start([...wanted].filter((node) => !this.simulation.isUp(node)));
    this.simulation.run({ for: forMs });
  }

  /** Tries to write every key, and returns the sets that have served, as in `AB/BC`. */
  write(): string {
    const served = this.#layout.registers.filter(({ key, replicas }) => {
      const writer = replicas.find((node) => this.simulation.isUp(node));
      const value = ++this.#writes;
      const result = writer && this.#ask(writer, { type: 'write', key, value: Uint8Array.of(value) });
      if (!result || result.type !== 'written') return false;
      this.#values.set(key, value);
      return true;
    });
    return served.map(({ replicas }) => replicas.join('')).join('/');
  }

  /** Stops all servers, and gives these ones new disks with the cells that they hold now, as from one backup. */
  restore(nodes: Iterable<NodeId> = this.nodes): void {
    this.run([]);
    for (const node of nodes) {
      const records = new Map(restore(this.simulation.durable(node)));
      records.set(historyRecord.generationKey, new TextEncoder().encode('1'.padStart(16, '0')));
      const name = `restored ${++this.#restoredDisks}`;
      this.simulation.loseDisk(node, { name, records, number: 1, heard: new Map(), cut: false });
    }
  }

  /** Starts a server that is down as a replacement, and asks the others in turn to accept it. Returns whether it has copied. */
  replace(node: NodeId, asked: Iterable<NodeId>): boolean {
    this.simulation.loseDisk(node);
    this.#replacements.add(node);
    this.simulation.restart(node);
    this.simulation.run({ for: 500 });
    const disk = nodeIn(this.simulation.durable(node))!.identity;
    return [...asked].some((by) => this.#ask(by, { type: 'replace', node, disk, address: node }).type === 'replaced');
  }

  idOf(node: NodeId): readonly string[] {
    return foundingIn(this.simulation.durable(node));
  }

  checkOneId(): void {
    for (const node of this.nodes) {
      const other = this.nodes.find((each) => historyRecord.differ(this.idOf(node), this.idOf(each)));
      assert.equal(other, undefined, `${node} and ${other} have different cluster ids`);
    }
  }

  /** Starts all servers, and demands that each reads what was acknowledged, and that every key can be written. */
  checkServes(): void {
    this.run(this.nodes, 5000);
    for (const { key, replicas } of this.#layout.registers) {
      for (const node of replicas) {
        const result = this.#ask(node, { type: 'read', key });
        assert.ok(result.type === 'value', `${node} cannot read ${key}, although all servers run`);
        assert.ok((result.value?.[0] ?? 0) >= (this.#values.get(key) ?? 0), `${node} has lost a write of ${key}`);
      }
    }
    assert.equal(this.write(), this.#layout.fingerprints[0]);
    this.simulation.run({ for: 100 });
  }

  #ask(node: NodeId, command: RegisterCommand): RegisterResult {
    let answer: RegisterResult | undefined;
    this.simulation.invoke(node, command, (result) => (answer = result));
    this.simulation.runUntil(() => answer !== undefined, { within: 20_000 });
    return answer!;
  }
}
