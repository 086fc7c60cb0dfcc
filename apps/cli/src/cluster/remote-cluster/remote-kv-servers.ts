import { olderBuild, type SeenBuild } from '@synod/kernel/internal/build-info';
import { Login, type Credentials } from '@synod/kv/internal/login';
import { Connection } from '@synod/rpc/client';
import { ClusterService, MaintenanceService, type Member, type StatusResponse } from '@synod/rpc/etcd';
import type { LocalSocket } from '@synod/rpc/internal/connection/local-socket';
import type { KvOverview, ReplicaOverview, ReplicaRow } from '@synod/tui';

const findMs = 5_000;
/** The version of etcd that Synod gave as its own up to release 0.6.0. */
const etcdVersionOfOlderSynod = '3.5.13';

export interface ServersOverview extends ReplicaOverview, Pick<KvOverview, 'clientPorts'> {
  /** What each member that has responded says is wrong, by its id. */
  readonly errors?: ReadonlyMap<string, readonly string[]>;
}

interface Answer extends StatusResponse {
  readonly address: string;
  readonly members: readonly Member[];
}

/** The servers of a running key-value store. It uses only client ports, because a client may reach no others. */
export class RemoteKvServers {
  readonly endpoints: readonly string[];
  readonly #connections = new Map<string, Connection>();
  readonly #credentials: Credentials | undefined;
  readonly #localSocket: LocalSocket | undefined;
  #latest: Answer | undefined;
  #isClosed = false;

  /** Resolves to undefined if no endpoint is a store's client port. */
  static find(endpoints: readonly string[], credentials?: Credentials): Promise<RemoteKvServers | undefined> {
    return new RemoteKvServers(endpoints, credentials, undefined).#ifResponding();
  }

  /** Resolves to undefined if no server answers at the socket of a shared store. */
  static findAt(socket: LocalSocket): Promise<RemoteKvServers | undefined> {
    return new RemoteKvServers([socket.address], undefined, socket).#ifResponding();
  }

  private constructor(
    endpoints: readonly string[],
    credentials: Credentials | undefined,
    localSocket: LocalSocket | undefined,
  ) {
    this.#localSocket = localSocket;
    this.#credentials = credentials;
    this.endpoints = endpoints;
  }

  /** The name of the member that has given the latest answer. Undefined if it has not joined its cluster yet. */
  get responder(): string | undefined {
    const { members, header } = this.#latest!;
    return members.find(({ ID }) => ID === header!.memberId)?.name;
  }

  /** Asks the endpoints and the members that are known so far. */
  async inspect(timeoutMs: number): Promise<ServersOverview> {
    const { clusterId } = this.#latest!.header!;
    const advertised = this.#latest!.members.flatMap(({ clientURLs }) => addressIn(clientURLs) ?? []);
    const addresses = new Set(this.#isClosed ? [] : [...this.endpoints, ...advertised]);
    this.#closeExcept(addresses);
    const asked = await Promise.all([...addresses].map((address) => this.#ask(address, timeoutMs).catch(() => [])));
    const answers = asked.flat().filter(({ header }) => header?.clusterId === clusterId);
    // A server that is cut off knows an old membership.
    const [best] = answers.toSorted(
      (a, b) => Number(b.leader !== 0n) - Number(a.leader !== 0n) || Number(b.raftIndex - a.raftIndex),
    );
    this.#latest = best ?? this.#latest!;
    const clientPorts = new Map<string, { address: string; revision: number | undefined }>();
    const errors = new Map<string, readonly string[]>();
    const members = this.#latest.members.map(({ ID, name: id, peerURLs, clientURLs, isLearner }): ReplicaRow => {
      const own = answers.find(({ header }) => header!.memberId === ID);
      const address = own?.address ?? addressIn(clientURLs);
      if (address !== undefined) clientPorts.set(id, { address, revision: own && Number(own.header!.revision) });
      if (own) errors.set(id, own.errors);
      const state = own ? 'up' : best ? 'unreachable' : 'down';
      const build = own && buildOf(own);
      const unknown = { height: undefined, index: undefined, lag: undefined, snapshot: undefined };
      return {
        id,
        address: addressIn(peerURLs) ?? '',
        role: isLearner ? 'learner' : 'voter',
        state,
        build,
        ...unknown,
      };
    });
    const leader = best?.members.find(({ ID }) => ID === best.leader)?.name;
    return { cluster: clusterId.toString(16), leader, hasMajority: leader !== undefined, members, clientPorts, errors };
  }

  close(): void {
    this.#isClosed = true;
    this.#closeExcept(new Set());
  }

  async #ifResponding(): Promise<this | undefined> {
    try {
      this.#latest = await Promise.any(this.endpoints.map((address) => this.#ask(address, findMs)));
      return this;
    } catch {
      this.close();
      return undefined;
    }
  }

  async #ask(address: string, timeoutMs: number): Promise<Answer> {
    const connection = this.#connections.get(address) ?? new Connection(address, { localSocket: this.#localSocket });
    this.#connections.set(address, connection);
    // Newer releases of etcd want a user for these calls too. Older ones answer although the login has failed.
    const login = this.#credentials && new Login(connection, this.#credentials);
    const metadata = await login?.sign(undefined, { timeoutMs }).catch(() => undefined);
    const options = { readOnly: true, timeoutMs, metadata };
    const [status, { members }] = await Promise.all([
      connection.unary(MaintenanceService.status, { withSynodBuild: true }, options),
      connection.unary(ClusterService.memberList, { linearizable: false }, options),
    ]);
    return { ...status, address, members };
  }

  #closeExcept(kept: ReadonlySet<string>): void {
    for (const [address, connection] of this.#connections) {
      if (kept.has(address)) continue;
      connection.close();
      this.#connections.delete(address);
    }
  }
}

/** Undefined for etcd itself. */
function buildOf({ synodBuild, version }: StatusResponse): SeenBuild | undefined {
  if (synodBuild) return synodBuild;
  return version === etcdVersionOfOlderSynod ? olderBuild : undefined;
}

function addressIn([url]: readonly string[]): string | undefined {
  return url?.replace(/^https?:\/\//, '');
}
