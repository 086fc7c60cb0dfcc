import type { NodeId } from '@synod/kernel';
import { changeLayout, latestLayout, type Target } from '../src/layout/change-layout.js';
import { patternsIn, type Layout, type Placement } from '../src/layout/layout.js';
import type { Poll, Polls } from '../src/layout/polls.js';
import { initialConfigId } from '../src/membership/configuration.js';
import type { LayoutReport, RegisterCommand, RegisterResult } from '../src/protocol.js';
import { LoneNode } from './lone-node.js';

/** The key `x` on `replicas`, written at the first, and `still` on A, B and C. Each letter is a node. */
export function placement(replicas: string, nodes = 'ABCDE'): Placement {
  const registers = [
    { key: 'x', writer: replicas[0]!, replicas: [...replicas] },
    { key: 'still', writer: 'any', replicas: [...'ABC'] },
  ];
  return { nodes: [...nodes].map((id) => ({ id, address: id })), registers, tokens: [] };
}

/** Nodes whose messages arrive only within the group that the test names. */
export class LayoutNodes {
  /** Whether pages leave out the vote, as those of releases up to 0.9.0 do. */
  hasEarlierPages = false;
  readonly #first: Layout;
  readonly #nodes = new Map<NodeId, LoneNode>();
  #disks = 0;

  constructor(first: Placement) {
    this.#first = { ...first, fingerprints: ['first'] };
    for (const { id } of first.nodes) this.startEmpty(id);
    this.run(this.all);
  }

  get all(): string {
    return [...this.#nodes.keys()].join('');
  }

  layoutAt(node: NodeId): Layout {
    return this.poll({ nodes: [{ id: node, address: node }], request: {} }, node)[0]!.layout;
  }

  /** `fetched` is the layout that the server has got from a peer before its start. */
  startEmpty(self: NodeId, fetched?: Layout): void {
    const first = this.#first;
    const shared = first.registers.filter(({ replicas }) => replicas.includes(self));
    const members = [...new Set([self, ...shared.flatMap(({ replicas }) => replicas)])];
    const options = {
      self,
      members,
      replicaSetOf: patternsIn(first),
      replicaSets: first.registers,
      layouts: { first, fetched },
    };
    const node = new LoneNode(options, 100 * ++this.#disks);
    this.#nodes.set(self, node);
    for (const { id: peer } of first.nodes) if (peer !== self) node.step({ kind: 'link', peer, up: true });
  }

  /** Returns a function that gives the node its present disk again, as that disk is then. */
  keepDisk(self: NodeId): () => void {
    const node = this.#nodes.get(self)!;
    return () => void this.#nodes.set(self, node);
  }

  /** Gives a node a cell of `x` with this counter, as a write of A under the first layout would. */
  plant(at: NodeId, counter: number): void {
    const incarnation = '0'.repeat(16);
    const items = [{ number: 0, key: 'x', cell: { counter, writer: 'A', incarnation, value: Buffer.from('planted') } }];
    this.#nodes.get(at)!.deliver('A', { type: 'write', mark: initialConfigId, incarnation, items });
  }

  /** Delivers a copy of the confirmation that `from` has once given to the present disk of `to`. */
  repeatConfirmation(from: NodeId, to: NodeId): void {
    const diskOf = (id: NodeId) => this.poll({ nodes: [{ id, address: id }], request: {} }, id)[0]!.disk;
    this.#nodes.get(to)!.deliver(from, { type: 'acquainted', identity: diskOf(to), sender: diskOf(from) });
  }

  /** Tells both nodes that their link is new. */
  connect(a: NodeId, b: NodeId): void {
    this.#nodes.get(a)!.step({ kind: 'link', peer: b, up: true });
    this.#nodes.get(b)!.step({ kind: 'link', peer: a, up: true });
  }

  /** Lets time pass. Messages from, to or outside the group are lost. */
  run(group: string, ms = 600): void {
    for (let passed = 0; passed < ms; passed += 20) {
      for (const [from, node] of this.#nodes) {
        node.wait(20);
        for (const { to, message } of node.sent.splice(0)) {
          if (!group.includes(from) || !group.includes(to)) continue;
          const isEarlierPage = message.type === 'page' && this.hasEarlierPages;
          this.#nodes.get(to)!.deliver(from, isEarlierPage ? { ...message, vote: undefined } : message);
        }
      }
    }
  }

  ask(at: NodeId, command: RegisterCommand, group: string): RegisterResult {
    const node = this.#nodes.get(at)!;
    const id = node.invoke(command);
    while (!node.answers.has(id)) this.run(group, 20);
    return node.answers.get(id)!;
  }

  /** Returns `written`, or the code of the error. */
  write(at: NodeId, key: string, text: string, group: string): string {
    const result = this.ask(at, { type: 'write', key, value: Buffer.from(text) }, group);
    return result.type === 'error' ? result.error.code : result.type;
  }

  /** Lets three writes of `x` ask the group for its timestamp, and then reach only their own node. */
  failAfterConsulting(at: NodeId, group: string): void {
    const node = this.#nodes.get(at)!;
    for (let i = 0; i < 3; i++) {
      const id = node.invoke({ type: 'write', key: 'x', value: Buffer.from('failed') });
      while (!node.sent.some(({ message }) => message.type === 'write')) this.run(group, 20);
      while (!node.answers.has(id)) this.run(at, 20);
    }
  }

  /** Returns the value, or the code of the error. */
  read(at: NodeId, key: string, group: string): string {
    const result = this.ask(at, { type: 'read', key }, group);
    return result.type === 'value'
      ? Buffer.from(result.value ?? []).toString()
      : (result as { error: { code: string } }).error.code;
  }

  /** The steps of `synod cluster apply`. `name` stands for the file's fingerprint. */
  *command(target: Omit<Target, 'fingerprint'>, name: string): Polls<Layout> {
    return yield* changeLayout(yield* latestLayout(this.#first, target), { ...target, fingerprint: name }, name);
  }

  poll({ nodes, request }: Poll, group: string): LayoutReport[] {
    return nodes.flatMap(({ id }) => {
      const result = group.includes(id) ? this.ask(id, { type: 'layout', ...request }, '') : undefined;
      return result?.type === 'layout' ? result.report : [];
    });
  }

  /**
   * Runs a command within a group. Returns its layout, the first poll for which `stops` holds, which is not sent, or its
   * problem if it gets no further.
   */
  drive(
    polls: Polls<Layout>,
    group: string,
    stops: (poll: Poll) => boolean = () => false,
    reports: LayoutReport[] = [],
  ): Layout | Poll | string {
    for (let attempts = 0; ;) {
      const { done, value } = polls.next(reports);
      if (done || stops(value)) return value;
      if (value.problem && ++attempts > 5) return value.problem;
      if (value.problem) this.run(group);
      reports = this.poll(value, group);
    }
  }
}
