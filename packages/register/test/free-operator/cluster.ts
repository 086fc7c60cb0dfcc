// The register servers that the free operator works on: the production loop and machines in the simulator, with what real
// servers do around them. It checks safety as it runs. Reads and writes must be linearizable, and no two layouts that a node has
// stored, or a command has taken for chosen, may have one number.
import { SynodError, type NodeId } from '@synod/kernel';
import { Simulation } from '@synod/simulator';
import type { World } from '@synod/simulator/internal/testing/disk-search';
import { stageOf, type Layout } from '../../src/layout/layout.js';
import type { RegisterProtocol } from '../../src/protocol.js';
import { registerKeys } from '../../src/replica/records.js';
import { RegisterHistory } from '../../src/simulation/register-history.js';
import { fileOf } from '../disk-search/files.js';
import { RegisterServers } from '../disk-search/register-servers.js';
import { conflictAmong } from '../disk-search/register-subject.js';
import { latestLayoutIn, membersOf, nodeIn } from '../disk-search/stored-disk.js';

type Disk = NonNullable<ReturnType<World<RegisterProtocol>['mounted']['get']>>;

/** How often the servers do their background work, in virtual ms. */
const tendMs = 100;

export class Cluster {
  readonly nodes: readonly NodeId[];
  readonly firstLayout: Layout;
  readonly simulation: Simulation<RegisterProtocol>;
  readonly history = new RegisterHistory();
  /** How often each thing of note has happened. */
  readonly counts = new Map<string, number>();
  readonly #servers: RegisterServers;
  /** The disk of each node, and of each that runs. */
  readonly #disks = new Map<NodeId, Disk>();
  readonly #mounted = new Map<NodeId, Disk>();
  readonly #layouts = new Set<Layout>();
  /** The nodes that a `replace` command has ever named. */
  readonly #replaced = new Set<NodeId>();
  readonly #stopped = new Set<NodeId>();
  #reviewLinks: (node: NodeId) => void = () => {};
  #tendedAt = 0;
  #newDisks = 0;
  #writes = 0;

  /** Starts all nodes. */
  constructor(seed: number, firstFile: string) {
    this.firstLayout = fileOf(firstFile);
    this.nodes = membersOf(this.firstLayout);
    this.simulation = new Simulation<RegisterProtocol>({
      seed,
      nodes: this.nodes,
      probe: { traceLimit: 40 },
      topology: {
        start: (network) => (this.#reviewLinks = (node) => network.reviewLinks(node)),
        accepts: (node, peer) => this.#servers.mayLink(node, peer),
        distanceMs: () => 0,
      },
      definition: (node, random) => this.#servers.define(node, random),
      observer: () => ({
        released: ({ persist }) => {
          for (const { value } of persist) {
            if (value?.kind === 'node' && value.layouts?.layout) this.noteLayout(value.layouts.layout);
          }
        },
      }),
      expected: (error, node) => this.#mayStop(node, error),
    });
    const world: World<RegisterProtocol> = {
      bound: { founders: this.nodes, disks: {} },
      simulation: this.simulation,
      mounted: this.#mounted,
      replacing: undefined,
      stalled: undefined,
      admit: () => {},
      admitFirst: () => {},
      reviewLinks: (node) => this.#reviewLinks(node),
    };
    this.#servers = new RegisterServers(world, { firstFile });
    for (const node of this.nodes) this.#disks.set(node, { name: `${node}0`, node, kind: 'empty' });
    for (const node of this.nodes) this.start(node);
  }

  /** The latest layout that any disk of the cluster holds. */
  get layout(): Layout {
    return latestLayoutIn(this.nodes.map((node) => this.simulation.durable(node))) ?? this.firstLayout;
  }

  /** A later layout that only disks without the cluster id hold. They do not pass it on. */
  get strandedLayout(): Layout | undefined {
    const stored = this.nodes.flatMap((node) => nodeIn(this.simulation.durable(node))?.layouts?.layout ?? []);
    return stored.find((layout) => stageOf(layout) > stageOf(this.layout));
  }

  /** The nodes that were refused, and need a replacement. */
  get stopped(): NodeId[] {
    return [...this.#stopped];
  }

  /** The nodes that have yet to copy their data: after a lost disk, or because they were missing when they gained keys. */
  get unfilled(): NodeId[] {
    return this.nodes.filter((node) => !this.#isFilled(node));
  }

  count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1);
  }

  noteLayout(layout: Layout): void {
    if (this.#layouts.has(layout)) return;
    this.#layouts.add(layout);
    const conflict = conflictAmong([...this.#layouts]);
    if (conflict !== undefined) throw this.simulation.violation(conflict);
  }

  /** Runs so many events, or for so long, whichever ends first. */
  run(events: number, ms: number): void {
    const { simulation } = this;
    const lastEvent = simulation.events + events;
    const end = simulation.now + ms;
    while (simulation.events < lastEvent && simulation.now < end) {
      const tendAt = this.#tendedAt + tendMs;
      if (simulation.now < tendAt && Simulation.step(simulation, tendAt)) continue;
      this.#servers.tend();
      this.#tendedAt = simulation.now;
    }
  }

  start(node: NodeId): void {
    if (this.simulation.isUp(node)) return;
    this.#stopped.delete(node);
    this.#mounted.set(node, this.#disks.get(node)!);
    this.simulation.restart(node);
  }

  crash(node: NodeId): void {
    if (this.simulation.isUp(node)) this.simulation.crash(node);
    this.#mounted.delete(node);
  }

  /** Stops a node, and gives it an empty disk. The former one never runs again. */
  loseDisk(node: NodeId): void {
    this.crash(node);
    this.simulation.loseDisk(node);
    this.#newDisks++;
    this.#disks.set(node, { name: `${node}${this.#newDisks}`, node, kind: 'empty' });
  }

  /** Restarts a node with `--replacement`, which it keeps for as long as it has this disk. */
  startAsReplacement(node: NodeId): void {
    this.crash(node);
    this.#disks.set(node, { ...this.#disks.get(node)!, kind: 'replacement' });
    this.start(node);
  }

  isReplacement(node: NodeId): boolean {
    return this.#disks.get(node)!.kind === 'replacement';
  }

  /** `synod cluster replace`: asks a node for its disk, and then `by` to admit that disk. */
  replace(node: NodeId, by: NodeId): void {
    const { simulation } = this;
    if (!simulation.isUp(node)) return;
    simulation.invoke(node, { type: 'status' }, (result) => {
      if (result.type !== 'status' || !simulation.isUp(by)) return;
      this.#replaced.add(node);
      simulation.invoke(by, { type: 'replace', node, disk: result.status.identity, address: node }, ({ type }) => {
        if (type === 'replaced') this.count('replacements');
      });
    });
  }

  /** `succeeded` is called only if the read does. */
  read(node: NodeId, key: string, succeeded: () => void = () => {}): void {
    if (!this.simulation.isUp(node)) return;
    const operation = this.history.begin('read', key);
    this.simulation.invoke(node, { type: 'read', key }, (result) => {
      if (result.type !== 'value') return this.history.forget(operation);
      this.history.end(operation, result.tag, result.value ? Buffer.from(result.value).toString() : null);
      succeeded();
    });
  }

  write(node: NodeId, key: string, succeeded: () => void = () => {}): void {
    if (!this.simulation.isUp(node)) return;
    this.#writes++;
    const value = String(this.#writes);
    const operation = this.history.begin('write', key, value);
    this.simulation.invoke(node, { type: 'write', key, value: Buffer.from(value) }, (result) => {
      if (result.type === 'error' && result.error.definite) this.history.forget(operation);
      if (result.type !== 'written') return;
      this.history.end(operation, result.tag);
      succeeded();
    });
  }

  #isFilled(node: NodeId): boolean {
    const records = this.simulation.durable(node);
    const own = nodeIn(records);
    if (own?.standing !== 'member') return false;
    if (this.#disks.get(node)!.name === `${node}0`) return true;
    const isNamed = own.layouts?.layout?.nodes.some(({ disk }) => disk === own.identity) === true;
    return isNamed || this.firstLayout.registers.some(({ key }) => records.has(registerKeys.cell(key)));
  }

  /** A node that the operator has once replaced does not recover by itself. Its next disk stops, and must be replaced too. */
  #mayStop(node: NodeId, error: Error): boolean {
    const isRefused = error instanceof SynodError && error.code === 'replaced';
    if (!isRefused || !this.#replaced.has(node) || this.#isFilled(node)) return false;
    this.#mounted.delete(node);
    this.#stopped.add(node);
    return true;
  }
}
