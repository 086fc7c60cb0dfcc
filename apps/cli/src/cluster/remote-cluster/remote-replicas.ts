import { SynodError, type NodeId } from '@synod/kernel';
import { olderBuild } from '@synod/kernel/internal/build-info';
import { ReplicaConnection, type ReplicaMember, type ReplicaStatus } from '@synod/transport/client';
import type { ReplicaOverview, ReplicaRow } from '@synod/tui';
import type { FoundCluster } from './find-clusters.js';

/** A server that has responded. */
export interface Responder {
  readonly connection: ReplicaConnection;
  readonly status: ReplicaStatus;
}

/** A running cluster of replicas. It follows changes of membership, so it outlives the servers that it started from. */
export class RemoteReplicas {
  readonly #found: FoundCluster;
  /** By address. */
  readonly #connections = new Map<string, ReplicaConnection>();
  #members: readonly ReplicaMember[] = [];
  #closed = false;

  constructor(found: FoundCluster) {
    this.#found = found;
  }

  /** Asks every member for its status, and waits up to `timeoutMs` for each. If none responds, all are `down`. */
  async inspect(timeoutMs: number): Promise<{ overview: ReplicaOverview; responders: readonly Responder[] }> {
    const responders: Responder[] = [];
    const asked = new Set<string>();
    for (;;) {
      const addresses = [...this.#addresses()].filter((address) => !asked.has(address));
      if (addresses.length === 0) break;
      for (const address of addresses) asked.add(address);
      responders.push(...(await Promise.all(addresses.map((address) => this.#ask(address, timeoutMs)))).flat());
      this.#members = bestInformed(responders)?.members ?? this.#members;
    }
    this.#closeExcept(this.#addresses());
    const view = bestInformed(responders);
    const members = this.#members.map((member) => rowOf(member, responders, view));
    const overview = {
      cluster: this.#found.id,
      leader: view?.leader,
      hasMajority: view?.hasMajority ?? false,
      members,
    };
    return { overview, responders };
  }

  close(): void {
    this.#closed = true;
    this.#closeExcept(new Set());
  }

  /** The addresses that the cluster was reached at stay in use, because a member's own may not work from here. */
  #addresses(): Set<string> {
    const servers = this.#members.length > 0 ? this.#members : this.#found.servers;
    return new Set(this.#closed ? [] : [...this.#found.reachedAt, ...servers.map(({ address }) => address)]);
  }

  async #ask(address: string, timeoutMs: number): Promise<Responder[]> {
    const connection = this.#connections.get(address) ?? new ReplicaConnection(address, { cluster: this.#found.id });
    this.#connections.set(address, connection);
    try {
      const status = await connection.status({ timeoutMs });
      // A server that waits to join, or to replace a member of the same id, knows no members.
      return status.members.length > 0 ? [{ connection, status }] : [];
    } catch (error) {
      if (error instanceof SynodError && error.code !== 'permission_denied') return [];
      throw error;
    }
  }

  #closeExcept(kept: ReadonlySet<string>): void {
    for (const [address, connection] of this.#connections) {
      if (kept.has(address)) continue;
      connection.close();
      this.#connections.delete(address);
    }
  }
}

/** Returns the leader's status, or else the most recent one: a server that was cut off knows an old membership. */
function bestInformed(responders: readonly Responder[]): ReplicaStatus | undefined {
  const statuses = responders.map(({ status }) => status);
  const [newest] = statuses.sort((a, b) => b.height - a.height || Number(b.hasMajority) - Number(a.hasMajority));
  return statuses.find(({ id, leader }) => id === newest?.leader && id === leader) ?? newest;
}

function rowOf(member: ReplicaMember, responders: readonly Responder[], view: ReplicaStatus | undefined): ReplicaRow {
  const { id, address, role } = member;
  const own = statusOf(id, address, responders);
  const linked = isLinked(member, view, own !== undefined);
  const lag = view && (member.lag ?? (own && Math.max(0, view.height - own.height)));
  const state = own ? (linked ? 'up' : 'disconnected') : linked ? 'unreachable' : 'down';
  const build = own && (own.build ?? olderBuild);
  return { id, address, role, state, height: own?.height, index: own?.index, lag, snapshot: own?.snapshot, build };
}

/** Whether a member has a link to the leader. Without a leader, every member that responds counts as linked. */
function isLinked({ connected, lag }: ReplicaMember, view: ReplicaStatus | undefined, responds: boolean): boolean {
  if (view?.leader === undefined) return responds;
  // The link may lead to a waiting replacement, whose lag the leader does not track.
  return connected && (responds || lag !== undefined);
}

/** A replacement has the id of the server that it replaces, so the member's address decides between them. */
function statusOf(id: NodeId, address: string, responders: readonly Responder[]): ReplicaStatus | undefined {
  const named = responders.filter(({ status }) => status.id === id);
  return (named.find(({ connection }) => connection.address === address) ?? named[0])?.status;
}
