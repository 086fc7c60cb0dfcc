import { historyRecord, type Clock, type HistoryClaim, type NodeId } from '@synod/kernel';
import type { Config } from '@synod/paxos/multi';
import { InstanceDiscovery } from '@synod/server/internal/discovery/instance-discovery';
import type { DiscoveryPorts, OwnState, Profile, Reply } from '@synod/server/internal/discovery/model';
import type { SimulationControls } from '@synod/simulator';
import type { ReplicaNode } from '../node/replica-node.js';
import type { Topology } from './simulated-cluster.js';

/** An address at which discovery requests time out. At any other unused address, they fail at once. */
export const blackHole = 'nowhere';
const askTimeoutMs = 3_000;
/** All simulated deployments share this cluster name, so the name does not keep them apart. */
const cluster = 'app';
const silence: Reply = { type: 'silence', reason: 'no Synod server answers there' };

type Server = Profile['servers'][number];
/** The part of a `ReplicaDriver` that discovery uses. `node` is available once the server has read its disk. */
interface Discovering {
  readonly node: Pick<ReplicaNode<never, never>, 'needsDiscovery' | 'logState' | 'discovered' | 'report'>;
}

export interface DatacenterOptions {
  /** Simulates a node's option `discover`. Returns addresses, or the message of a failed lookup. */
  readonly discover: (node: NodeId) => readonly string[] | string;
  /** The application's `version`. Default: the same everywhere. */
  readonly versionOf?: (node: NodeId) => number;
  /** How much longer each message to or from a node travels. */
  readonly distanceMs?: (node: NodeId) => number;
  /** Called when a discovery request of `node` ends. `asked` is the node that was running at the address, if any. */
  readonly onReply?: (node: NodeId, asked: NodeId | undefined, reply: Reply) => void;
}

/** One start of an instance. */
interface Host extends Server {
  readonly node: NodeId;
  readonly version: number;
  readonly clock: Clock;
  readonly driver: Discovering;
  readonly discovery: InstanceDiscovery;
  disk: string;
  members: readonly Server[];
  discovered: readonly Server[];
  /** The peers whose handshake this host has accepted, with the cluster id that each had at that time. */
  readonly greeted: Map<Host, readonly string[]>;
  readonly refusals: Map<NodeId, string>;
}

/**
 * Simulates the networking of instances, which are servers with the option `discover`. Each runs the production
 * discovery code, and two of them open a link only if one dials the other's address, they run one version, and both
 * discoveries accept it.
 */
export class Datacenter implements Topology {
  readonly #options: DatacenterOptions;
  readonly #simulation: () => SimulationControls;
  /** The last start of each node. Its messages may still be on their way after it has ended. */
  readonly #hosts = new Map<NodeId, Host>();
  #network!: Parameters<Topology['start']>[0];
  #starts = 0;

  /** `simulation` is a function, because the simulation is created later, with this object as its topology. */
  constructor(options: DatacenterOptions, simulation: () => SimulationControls) {
    this.#options = options;
    this.#simulation = simulation;
  }

  start(network: Parameters<Topology['start']>[0]): void {
    this.#network = network;
  }

  /** Registers a starting node under the id and address of `server`, and gives it its own discovery. */
  add(node: NodeId, server: Server, driver: Discovering, clock: Clock): void {
    this.#starts++;
    this.#hosts.set(node, {
      ...server,
      node,
      version: this.#options.versionOf?.(node) ?? 1,
      clock,
      driver,
      discovery: new InstanceDiscovery(this.#portsOf(node, driver, clock)),
      disk: '',
      members: [],
      discovered: [],
      greeted: new Map(),
      refusals: new Map(),
    });
  }

  setMembership(node: NodeId, { members }: Config, disk: string): void {
    const host = this.#hosts.get(node)!;
    host.disk = disk;
    host.members = members;
    this.#network.reviewLinks(node);
  }

  distanceMs(from: NodeId, to: NodeId): number {
    const { distanceMs } = this.#options;
    return distanceMs ? distanceMs(from) + distanceMs(to) : 0;
  }

  accepts(node: NodeId, peer: NodeId, claim: HistoryClaim | undefined): boolean {
    const host = this.#hosts.get(node)!;
    const other = this.#hosts.get(peer)!;
    const { founding } = claim!;
    // An open link stays while either end lists the other's id, at whatever address.
    const isOpen = host.greeted.has(other) && (lists(host, other) || lists(other, host));
    if (isOpen && host.greeted.get(other) === founding) return true;
    host.greeted.delete(other);
    const isDialled = dials(host, other) || dials(other, host);
    if (host.id === other.id || !(isOpen || isDialled)) return false;
    if (host.version !== other.version) {
      other.refusals.set(host.id, "the application's `version` differs");
      return false;
    }
    if (!host.discovery.accepts(other.id, founding)) return false;
    // The simulated network itself refuses a peer with another cluster id, right after this check. Return early, so
    // that messages for its server id are not routed to that peer.
    if (historyRecord.differ(founding, this.#network.claimOf(node)!.founding)) return true;
    const isDuplicate = this.#linkedTo(node).some((linked) => linked.id === other.id && linked.node !== peer);
    if (isDuplicate) return false;
    this.#simulation().direct(node, other.id, peer);
    host.greeted.set(other, founding);
    other.refusals.delete(host.id);
    return true;
  }

  #portsOf(node: NodeId, driver: Discovering, clock: Clock): DiscoveryPorts {
    // Look up the node's latest start. That is the right one, because only a running process calls these ports.
    const host = (): Host => this.#hosts.get(node)!;
    return {
      clock,
      run: String(this.#starts).padStart(6, '0'),
      own: () => this.#stateOf(host()),
      isNeeded: () => driver.node.needsDiscovery,
      lookUp: (done) => clock.soon(() => done(this.#options.discover(node))),
      ask: (address, done) => this.#ask(host(), address, done),
      linked: () => this.#linkedTo(node),
      notListening: () => this.#notListening(host()),
      refusalOf: (peer) => host().refusals.get(peer),
      linkTo: (servers) => this.#linkTo(host(), servers),
      found: (result, findings) => driver.node.discovered(result, findings),
      otherHistory: (peer, reason) => driver.node.report('error', 'link-other-history', reason, { peer }),
      warn: (kind, message) => driver.node.report('warn', kind, message),
    };
  }

  #stateOf({ node, id, disk, driver }: Host): OwnState {
    const { founding, view } = this.#network.claimOf(node)!;
    const isEmpty = founding.length === 0 && view!.role === 'empty joiner';
    return { cluster, server: id, disk, founding, isEmpty, ...driver.node.logState };
  }

  #profileOf({ node, id, address, disk, members, discovery }: Host): Profile {
    const linked = this.#linkedTo(node);
    const reached = [{ id, address }, ...linked];
    // Like a real server, list each linked member at the address of its link, which may differ from the stored one.
    const located = members.map((member) => reached.find((server) => server.id === member.id) ?? member);
    const acquaintances = members.length === 0 && discovery.namesAcquaintances ? linked : [];
    return { cluster, server: id, disk, servers: [...located, ...acquaintances], ...discovery.description };
  }

  #linkedTo(node: NodeId): Host[] {
    return this.#network.linkedTo(node).map((peer) => this.#hosts.get(peer)!);
  }

  #listenerAt(address: string): Host | undefined {
    return [...this.#hosts.values()].find((host) => host.address === address && this.#simulation().isUp(host.node));
  }

  #notListening({ members }: Host): NodeId[] {
    return members.filter(({ address }) => !this.#listenerAt(address)).map(({ id }) => id);
  }

  #linkTo(host: Host, servers: readonly Server[]): void {
    const isSame =
      servers.length === host.discovered.length && servers.every((each) => includes(host.discovered, each));
    host.discovered = servers;
    if (!isSame) this.#network.reviewLinks(host.node);
  }

  /**
   * Simulates a discovery request. The request and its reply each cross the network, and wait if their receiver is
   * paused.
   */
  #ask(host: Host, address: string, done: (reply: Reply) => void): void {
    const { clock } = host;
    const asked = this.#listenerAt(address);
    let hasEnded = false;
    const end = (reply: Reply): void => {
      if (hasEnded) return;
      hasEnded = true;
      cancelTimeout();
      this.#options.onReply?.(host.node, asked?.node, reply);
      done(reply);
    };
    const waitMs = asked || address === blackHole ? askTimeoutMs : 1;
    const cancelTimeout = clock.at(clock.now() + waitMs, () => end(silence));
    if (!asked) return;
    this.#carry(host, asked, () => {
      const profile = this.#profileOf(asked);
      this.#carry(asked, host, () => end({ type: 'answer', profile }));
    });
  }

  #carry(from: Host, to: Host, arrive: () => void): void {
    const ms = from === to ? 0 : this.#network.travelMs(from.node, to.node);
    if (ms !== undefined) this.#simulation().after(ms, () => to.clock.soon(arrive));
  }
}

function dials({ members, discovered }: Host, other: Server): boolean {
  return includes(members, other) || includes(discovered, other);
}

function lists({ members, discovered }: Host, { id }: Server): boolean {
  return members.some((server) => server.id === id) || discovered.some((server) => server.id === id);
}

function includes(servers: readonly Server[], { id, address }: Server): boolean {
  return servers.some((server) => server.id === id && server.address === address);
}
