import type { NodeId } from '@synod/kernel';
import type { CallOptions } from '../connection/call-options.js';
import { ServiceConnection } from '../connection/service-connection.js';
import { ReplicaServiceService as methods } from '../gen/synod/replica/v1/replica_service.js';
import type { NewMember, ReplicaStatus } from './replica-backend.js';
import { readStatus } from './status-wire.js';

/** Operates a cluster of replicas through one member. Every method rejects with `SynodError`. */
export class ReplicaConnection extends ServiceConnection {
  /** Returns this server's view of the cluster. It needs no majority, so it may be stale. */
  async status(options?: CallOptions): Promise<ReplicaStatus> {
    return readStatus(await this.connection.unary(methods.status, {}, { ...options, readOnly: true }));
  }

  /** Adds a server. Idempotent: repeat the call if its outcome is unknown. */
  async addServer(server: NewMember, options?: CallOptions): Promise<void> {
    await this.connection.unary(methods.addServer, server, { ...options, readOnly: false });
  }

  /** Removes a server, which then stops with `removed`. */
  async removeServer(id: NodeId, options?: CallOptions): Promise<void> {
    await this.connection.unary(methods.removeServer, { id }, { ...options, readOnly: false });
  }
}
