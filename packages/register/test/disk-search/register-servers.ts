import { historyRecord, SynodError } from '@synod/kernel';
import type { MachineDefinition, NodeId, Observer, Random } from '@synod/kernel';
import type { Records, Servers, World } from '@synod/simulator/internal/testing/disk-search';
import { changeLayout, latestLayout } from '../../src/layout/change-layout.js';
import { openLayout, stepAfterSeal } from '../../src/layout/finish-layout.js';
import { groupsOf } from '../../src/layout/groups.js';
import { nodesIn, patternsIn, type Layout } from '../../src/layout/layout.js';
import type { Polls } from '../../src/layout/polls.js';
import { registerMachine } from '../../src/machine.js';
import type { LayoutCommand, LayoutReport, RegisterProtocol } from '../../src/protocol.js';
import { WaitingDisks } from '../../src/simulation/waiting-disks.js';
import { fileOf } from './files.js';
import { foundingIn, key, latestLayoutIn, membersOf, nodeIn } from './stored-disk.js';

/** How long a poll waits for its answers, and the pause after a failed attempt, in virtual ms. */
const pollMs = 8;
const pauseMs = 150;
/** The operator interrupts a command after this many failed attempts. */
const attempts = 3;

/** How the servers of a search start. */
export interface Starts {
  /** The name of the file that the cluster is founded with. By default all founders hold the register. */
  readonly firstFile?: string;
  /** The file with which a founder starts on a later disk. A node that a change adds always has the file of that change. */
  readonly laterFile?: 'first' | 'last';
  /** False for servers that learn layouts only through their links, as if they had kept running. */
  readonly fetches?: boolean;
}

/**
 * The register servers of one step, with what the real ones do around their machines: they fetch the layout before they
 * start, link only under one fingerprint, and open sealed layouts.
 *
 * A change is the name of its file. With ` slowly` after that, the command stalls once its layout is chosen, and the change
 * `resume` lets it go on with that layout. With ` losing A`, the command no longer reaches A once the vote begins.
 */
export class RegisterServers implements Servers<RegisterProtocol> {
  readonly #world: World<RegisterProtocol>;
  readonly #starts: Starts;
  /** The layouts of the running machines. */
  readonly #layouts = new Map<NodeId, Layout>();
  readonly #waitingDisks: WaitingDisks;

  constructor(world: World<RegisterProtocol>, starts: Starts) {
    this.#world = world;
    this.#starts = starts;
    this.#waitingDisks = new WaitingDisks(world.reviewLinks);
  }

  define(self: NodeId, random: Random): MachineDefinition<RegisterProtocol> {
    const first = this.#fileOf(self);
    this.#layouts.delete(self);
    this.#waitingDisks.restart(self);
    const onLayout = (layout: Layout): void => {
      const isFirst = !this.#layouts.has(self);
      this.#layouts.set(self, layout);
      if (isFirst) this.#world.reviewLinks(self);
    };
    const ownSets = first.registers.map(({ replicas }) => replicas).filter((replicas) => replicas.includes(self));
    return registerMachine({
      self,
      members: [...new Set([self, ...ownSets.flat()])].sort(),
      replicaSetOf: patternsIn(first),
      replicaSets: first.registers,
      replacement: this.#world.mounted.get(self)!.kind === 'replacement' || this.#world.replacing === self,
      onDisk: (disk) => this.#waitingDisks.onDisk(self, disk),
      onReplacements: (replacements) => this.#waitingDisks.onReplacements(self, replacements),
      layouts: { first, fetched: this.#fetch(self), isNewNode: this.#isNewNode(self), onLayout },
      random,
    });
  }

  observer(node: NodeId): Observer<RegisterProtocol> {
    const { admit, admitFirst } = this.#world;
    return {
      released: ({ persist }) => {
        if (persist.length === 0 || this.#isInSecondHistory(node)) return;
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
    return this.#haveOneFingerprint(node, peer) && this.#waitingDisks.accepts(node, peer);
  }

  read(node: NodeId, done: (value: number) => void): void {
    if (this.#isInSecondHistory(node)) return;
    this.#world.simulation.invoke(node, { type: 'read', key }, (result) => {
      if (result.type === 'value') done(result.value?.[0] ?? 0);
    });
  }

  write(node: NodeId, value: number, done: () => void): void {
    if (value === 1) this.#fillOtherSets();
    this.#world.simulation.invoke(node, { type: 'write', key, value: Uint8Array.of(value) }, ({ type }) => {
      if (type === 'written') done();
    });
  }

  /** A superseded disk without any cell claims its place again, so two of them could take turns without end. */
  #fillOtherSets(): void {
    for (const set of fileOf(this.#firstFile).registers.slice(1)) {
      const writer = set.replicas.find((node) => this.#running.includes(node));
      if (writer) this.#world.simulation.invoke(writer, { type: 'write', key: set.key, value: Uint8Array.of(1) });
    }
  }

  replace(by: NodeId, node: NodeId, disk: string): void {
    this.#world.simulation.invoke(by, { type: 'replace', node, disk, address: node });
  }

  /** `synod cluster apply --allow-missing`. Returns the chosen layout, as JSON, if the command stalls. */
  change(change: string): string | undefined {
    const { simulation, stalled } = this.#world;
    const [file = '', trouble, lost] = change.split(' ');
    if (change === 'resume' && stalled === undefined) return undefined;
    const polls =
      change === 'resume'
        ? openLayout(JSON.parse(stalled!) as Layout)
        : applying(fileOf(this.#firstFile), file, String(simulation.seed));
    let failures = 0;
    let unreachable: NodeId | undefined;
    try {
      for (let next = polls.next([]); !next.done;) {
        const { nodes, request, problem } = next.value;
        if (trouble === 'slowly' && request.learn?.previous) return JSON.stringify(request.learn);
        if (problem !== undefined && ++failures > attempts) return undefined;
        if (problem !== undefined) simulation.run({ for: pauseMs });
        if (request.ballot !== undefined) unreachable = lost;
        const reached = membersOf({ nodes }).filter((node) => node !== unreachable);
        next = polls.next(this.#poll(reached, request));
      }
    } catch (error) {
      if (!(error instanceof SynodError && error.code === 'refused')) throw error;
    }
    return undefined;
  }

  tend(): void {
    for (const node of this.#running) {
      // A server asks its machine for a report when it starts. A waiting disk has no links, so that is its first step.
      if (!nodeIn(this.#world.simulation.durable(node))) this.#poll([node], {});
      const layout = this.#layouts.get(node);
      if (!layout) this.#followLayout(node);
      else if (layout.previous) this.#openLayout(node, layout);
    }
  }

  /** A server that is refused for its fingerprint asks for the layout again. */
  #followLayout(node: NodeId): void {
    const isRefused = this.#running.some((peer) => !this.#haveOneFingerprint(node, peer));
    const learn = isRefused ? this.#fetch(node) : undefined;
    if (learn) this.#poll([node], { learn });
  }

  #openLayout(node: NodeId, sealed: Layout): void {
    const reports = this.#poll(membersOf({ nodes: nodesIn(sealed, sealed.previous) }), {});
    const group = groupsOf(sealed).get(node);
    const unlinked = reports.filter((report) => report.isEmpty || !group?.has(report.node));
    const learn = { ...sealed, replaced: reports.find((report) => report.node === node)?.replaced };
    if (unlinked.length > 0)
      this.#poll(
        unlinked.map((report) => report.node),
        { learn },
      );
    const { next } = stepAfterSeal(sealed, reports);
    if (next) this.#poll([node], { learn: next });
  }

  #poll(nodes: readonly NodeId[], request: Omit<LayoutCommand, 'type'>): LayoutReport[] {
    const { simulation } = this.#world;
    const reports: LayoutReport[] = [];
    for (const node of nodes.filter((each) => this.#running.includes(each))) {
      simulation.invoke(node, { type: 'layout', ...request }, (result) => {
        if (result.type === 'layout') reports.push({ ...result.report, founding: this.#foundingOf(node) });
      });
    }
    simulation.run({ for: pollMs });
    return [...reports];
  }

  /** The latest layout of the peers that know this node's file. */
  #fetch(node: NodeId): Layout | undefined {
    if (this.#starts.fetches === false) return undefined;
    const own = this.#foundingOf(node);
    const peers = this.#peersWithHistory(node).filter((records) => !historyRecord.differ(own, foundingIn(records)));
    const layout = latestLayoutIn(peers);
    return layout?.fingerprints.includes(this.#fileOf(node).fingerprints[0]!) ? layout : undefined;
  }

  /** Whether the node finds a cluster that does not know its file. */
  #isNewNode(node: NodeId): boolean {
    const own = nodeIn(this.#world.simulation.durable(node));
    const isEmpty = own === undefined || own.standing === 'waiting';
    const isUnknown = this.#fileOf(node).fingerprints[0] !== this.#firstFile && !this.#fetch(node);
    return isEmpty && isUnknown && this.#peersWithHistory(node).length > 0;
  }

  #peersWithHistory(node: NodeId): Records[] {
    const { simulation, mounted } = this.#world;
    const peers = membersOf(this.#fileOf(node)).filter((peer) => peer !== node && mounted.has(peer));
    return peers.map((peer) => simulation.durable(peer)).filter((records) => records.has(historyRecord.key));
  }

  #foundingOf(node: NodeId): readonly string[] {
    return foundingIn(this.#world.simulation.durable(node));
  }

  /** Such a node owes nothing to the writes of the first history. */
  #isInSecondHistory(node: NodeId): boolean {
    const firstDisks = this.#world.bound.founders.map((founder) => `${founder}0`);
    return historyRecord.differ(this.#foundingOf(node), firstDisks);
  }

  #haveOneFingerprint(node: NodeId, peer: NodeId): boolean {
    return this.#fingerprintOf(node) === this.#fingerprintOf(peer);
  }

  #fingerprintOf(node: NodeId): string {
    const layout = this.#layouts.get(node) ?? this.#fileOf(node);
    return layout.fingerprints[0]!;
  }

  #fileOf(node: NodeId): Layout {
    const { bound, mounted } = this.#world;
    const isFounder = bound.founders.includes(node);
    const isFirstDisk = mounted.get(node)?.name === `${node}0`;
    const hasFirstFile = isFounder && (isFirstDisk || this.#starts.laterFile !== 'last');
    if (hasFirstFile) return fileOf(this.#firstFile);
    const files = bound.changes!.map((change) => change.split(' ')[0]!);
    return fileOf(files.findLast((file) => file.includes(node))!);
  }

  get #firstFile(): string {
    return this.#starts.firstFile ?? this.#world.bound.founders.join('');
  }

  get #running(): NodeId[] {
    const { simulation, mounted } = this.#world;
    return [...mounted.keys()].filter((node) => simulation.isUp(node));
  }
}

/** The steps of `synod cluster apply --allow-missing` with the file `change`. */
export function* applying(first: Layout, change: string, nonce: string): Polls<Layout> {
  const { nodes, registers, tokens } = fileOf(change);
  const target = { nodes, registers, tokens, fingerprint: change, allowsMissing: true };
  const latest = yield* latestLayout(first, target);
  return yield* changeLayout(latest, target, nonce);
}
