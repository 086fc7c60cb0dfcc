import { jest } from '@jest/globals';
import { replicaService, type ReplicaBackend } from '@synod/server/embed';
import type { ReplicaMember, ReplicaStatus } from '@synod/transport/client';
import { GrpcHost, nodeService, type NodeBackend } from '@synod/transport/server';

/** Serves the replica service without a protocol behind it: a test sets what each server reports and returns. */
export class FakeReplicas {
  members: ReplicaMember[] = [];
  leader: string | undefined = 'S1';
  /** Overrides the status of single servers. */
  readonly statuses: Record<string, Partial<ReplicaStatus>> = {};
  /** Called with the id of the server that was asked, and the argument. */
  readonly change = jest.fn<(server: string, argument: unknown) => Promise<void>>();
  readonly #hosts = new Map<string, GrpcHost>();

  static async start(...ids: readonly string[]): Promise<FakeReplicas> {
    const replicas = new FakeReplicas();
    for (const id of ids) await replicas.add(id);
    return replicas;
  }

  async add(id: string, role: ReplicaMember['role'] = 'voter'): Promise<void> {
    const status = (): ReplicaStatus => {
      const { leader, members } = this;
      const progress = { height: 10, index: 20, lag: 0, firstHeight: 1, snapshot: undefined };
      return { id, leader, hasMajority: leader !== undefined, members, ...progress, ...this.statuses[id] };
    };
    const backend: ReplicaBackend = {
      status,
      addServer: (server) => this.change(id, server),
      removeServer: (server) => this.change(id, server),
    };
    const service = replicaService(backend);
    const description = { cluster: 'words', server: id, services: [service.name], disk: '', waits: false, since: 0 };
    const node = {
      get description() {
        return { ...description, servers: status().members };
      },
    };
    const services = [service, nodeService(node as unknown as NodeBackend)];
    const host = await GrpcHost.listen({ address: '127.0.0.1:0', services });
    this.#hosts.set(id, host);
    this.members = [...this.members, { id, address: host.address, role, connected: true, lag: undefined }];
  }

  addressOf(id: string): string {
    return this.#hosts.get(id)!.address;
  }

  update(id: string, changed: Partial<ReplicaMember>): void {
    this.members = this.members.map((member) => (member.id === id ? { ...member, ...changed } : member));
  }

  async stop(id: string): Promise<void> {
    this.update(id, { connected: false });
    await this.#hosts.get(id)!.close(0);
  }

  async close(): Promise<void> {
    await Promise.all([...this.#hosts.values()].map((host) => host.close(0)));
  }
}
