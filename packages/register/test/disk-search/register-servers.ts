import { historyRecord, SynodError } from '@synod/kernel';
import type { MachineDefinition, NodeId, Observer, Random } from '@synod/kernel';
import type { Records, Servers, World } from '@synod/simulator/internal/testing/disk-search';
import { changeLayout, latestLayout } from '../../src/layout/change-layout.js';
import { stepAfterSeal } from '../../src/layout/finish-layout.js';
import { nodesIn, patternsIn, type Layout } from '../../src/layout/layout.js';
import type { Polls } from '../../src/layout/polls.js';
import { registerMachine } from '../../src/machine.js';
import type { LayoutCommand, LayoutReport, RegisterProtocol } from '../../src/protocol.js';
import { key, latestLayoutIn, membersOf, nodeIn } from './stored-disk.js';

/** How long a poll waits for its answers, and the pause after a failed attempt, in virtual ms. */
const pollMs = 8;
const pauseMs = 150;
/** The operator interrupts a command after this many failed attempts. */
const attempts = 3;

/** The file with which a founder starts on a later disk. A node that a change adds always has the file of that change. */
export type LaterFile = 'first' | 'last';

/**
 * The register servers of one step, with what the real ones do around their machines: they fetch the layout before they
 * start, link only under one fingerprint, and open sealed layouts. A change names its nodes, such as `ABD`.
 */
export class RegisterServers implements Servers<RegisterProtocol> {
  readonly #world: World<RegisterProtocol>;
  readonly #laterFile: LaterFile;
  /** The layouts of the running machines. */
  readonly #layouts = new Map<NodeId, Layout>();

  constructor(world: World<RegisterProtocol>, laterFile: LaterFile) {
    this.#world = world;
    this.#laterFile = laterFile;
  }

  define(self: NodeId, random: Random): MachineDefinition<RegisterProtocol> {
    const first = this.#fileOf(self);
    const onLayout = (layout: Layout): void => {
      const isFirst = !this.#layouts.has(self);
      this.#layouts.set(self, layout);
      if (isFirst) this.#world.reviewLinks(self);
    };
    return registerMachine({
      self,
      members: membersOf(first),
      replicaSetOf: patternsIn(first),
      replicaSets: first.registers,
      replacement: this.#world.mounted.get(self)!.kind === 'replacement',
      layouts: { first, fetched: this.#fetch(self), isNewNode: this.#isNewNode(self), onLayout },
      random,
    });
  }

  observer(): Observer<RegisterProtocol> {
    const { admit, admitFirst } = this.#world;
    return {
      released({ persist }) {
        for (const { value } of persist) {
          if (value?.kind === 'replacement')
            admit(value.disk, `${String(value.version).padStart(4, '0')} ${value.disk}`);
          const named = value?.kind === 'node' ? value.layouts?.layout?.nodes : undefined;
          for (const { disk } of named ?? []) if (disk !== undefined) admitFirst(disk);
        }
      },
    };
  }

  mayLink(node: NodeId, peer: NodeId): boolean {
    return this.#fingerprintOf(node) === this.#fingerprintOf(peer);
  }

  read(node: NodeId, done: (value: number) => void): void {
    this.#world.simulation.invoke(node, { type: 'read', key }, (result) => {
      if (result.type === 'value') done(result.value?.[0] ?? 0);
    });
  }

  write(node: NodeId, value: number, done: () => void): void {
    this.#world.simulation.invoke(node, { type: 'write', key, value: Uint8Array.of(value) }, ({ type }) => {
      if (type === 'written') done();
    });
  }

  replace(by: NodeId, node: NodeId, disk: string): void {
    this.#world.simulation.invoke(by, { type: 'replace', node, disk, address: node });
  }

  /** `synod cluster apply --allow-missing` */
  change(change: string): void {
    const { simulation } = this.#world;
    const polls = applying(fileOf(this.#firstNodes), change, String(simulation.seed));
    let failures = 0;
    try {
      for (let next = polls.next([]); !next.done;) {
        const { nodes, request, problem } = next.value;
        if (problem !== undefined && ++failures > attempts) return;
        if (problem !== undefined) simulation.run({ for: pauseMs });
        next = polls.next(this.#poll(membersOf({ nodes }), request));
      }
    } catch (error) {
      if (!(error instanceof SynodError && error.code === 'refused')) throw error;
    }
  }

  tend(): void {
    for (const node of this.#running) {
      const layout = this.#layouts.get(node);
      if (!layout) this.#followLayout(node);
      else if (layout.previous) this.#openLayout(node, layout);
    }
  }

  /** A server that is refused for its fingerprint asks for the layout again. */
  #followLayout(node: NodeId): void {
    const isRefused = this.#running.some((peer) => !this.mayLink(node, peer));
    const learn = isRefused ? this.#fetch(node) : undefined;
    if (learn) this.#poll([node], { learn });
  }

  #openLayout(node: NodeId, sealed: Layout): void {
    const reports = this.#poll(membersOf({ nodes: nodesIn(sealed, sealed.previous) }), {});
    const empty = reports.filter(({ isEmpty }) => isEmpty).map((report) => report.node);
    if (empty.length > 0) this.#poll(empty, { learn: sealed });
    const { next } = stepAfterSeal(sealed, reports);
    if (next) this.#poll([node], { learn: next });
  }

  #poll(nodes: readonly NodeId[], request: Omit<LayoutCommand, 'type'>): LayoutReport[] {
    const { simulation } = this.#world;
    const reports: LayoutReport[] = [];
    for (const node of nodes.filter((each) => this.#running.includes(each))) {
      simulation.invoke(node, { type: 'layout', ...request }, (result) => {
        if (result.type === 'layout') reports.push(result.report);
      });
    }
    simulation.run({ for: pollMs });
    return [...reports];
  }

  /** The latest layout of the peers that know this node's file. */
  #fetch(node: NodeId): Layout | undefined {
    const layout = latestLayoutIn(this.#peersWithHistory(node));
    return layout?.fingerprints.includes(this.#fileOf(node).fingerprints[0]!) ? layout : undefined;
  }

  /** Whether the node finds a cluster that does not know its file. */
  #isNewNode(node: NodeId): boolean {
    const own = nodeIn(this.#world.simulation.durable(node));
    const isEmpty = own === undefined || own.standing === 'waiting';
    const isUnknown = this.#fileOf(node).fingerprints[0] !== this.#firstNodes && !this.#fetch(node);
    return isEmpty && isUnknown && this.#peersWithHistory(node).length > 0;
  }

  #peersWithHistory(node: NodeId): Records[] {
    const { simulation, mounted } = this.#world;
    const peers = membersOf(this.#fileOf(node)).filter((peer) => peer !== node && mounted.has(peer));
    return peers.map((peer) => simulation.durable(peer)).filter((records) => records.has(historyRecord.key));
  }

  #fingerprintOf(node: NodeId): string {
    const layout = this.#layouts.get(node) ?? this.#fileOf(node);
    return layout.fingerprints[0]!;
  }

  #fileOf(node: NodeId): Layout {
    const { bound, mounted } = this.#world;
    const isFounder = bound.founders.includes(node);
    const isFirstDisk = mounted.get(node)!.name === `${node}0`;
    const hasFirstFile = isFounder && (isFirstDisk || this.#laterFile === 'first');
    return fileOf(hasFirstFile ? this.#firstNodes : bound.changes!.findLast((change) => change.includes(node))!);
  }

  get #firstNodes(): string {
    return this.#world.bound.founders.join('');
  }

  get #running(): NodeId[] {
    const { simulation, mounted } = this.#world;
    return [...mounted.keys()].filter((node) => simulation.isUp(node));
  }
}

const files = new Map<string, Layout>();

/** The configuration in which these nodes hold the register. Their names are also its fingerprint. */
function fileOf(names: string): Layout {
  if (!files.has(names)) {
    const replicas = names.split('');
    const nodes = replicas.map((id) => ({ id, address: id }));
    files.set(names, { nodes, registers: [{ key, writer: 'any', replicas }], tokens: [], fingerprints: [names] });
  }
  return files.get(names)!;
}

function* applying(first: Layout, change: string, nonce: string): Polls<Layout> {
  const { nodes, registers, tokens } = fileOf(change);
  const target = { nodes, registers, tokens, fingerprint: change, allowsMissing: true };
  const latest = yield* latestLayout(first, target);
  return yield* changeLayout(latest, target, nonce);
}
