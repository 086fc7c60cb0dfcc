import type { NodeId } from '@synod/kernel';
import { AdminConnection } from '@synod/rpc/internal/admin/admin-connection';
import type { ConnectionOptions } from '@synod/rpc/internal/connection/call-options';
import { Connection } from '@synod/rpc/internal/connection/connection';
import { NodeConnection } from '@synod/rpc/internal/node/node-connection';
import { ReplicaConnection } from '@synod/rpc/internal/replica/replica-connection';
import { LedgerConnection } from '../ledger/ledger-connection.js';
import { RegisterConnection } from '../register/register-connection.js';
import { TokenConnection } from '../token/token-connection.js';

/** Calls all services of one server over one connection, without retries or failover. Connects on first use. */
export class ServerConnection {
  readonly node: NodeConnection;
  readonly ledger: LedgerConnection;
  readonly registers: RegisterConnection;
  readonly tokens: TokenConnection;
  readonly replica: ReplicaConnection;
  readonly admin: AdminConnection;
  readonly #connection: Connection;

  /** `address` is the server's `host:port`. */
  constructor(address: string, options?: ConnectionOptions) {
    this.#connection = new Connection(address, options);
    this.node = new NodeConnection(this.#connection);
    this.ledger = new LedgerConnection(this.#connection);
    this.registers = new RegisterConnection(this.#connection);
    this.tokens = new TokenConnection(this.#connection);
    this.replica = new ReplicaConnection(this.#connection);
    this.admin = new AdminConnection(this.#connection);
  }

  get address(): string {
    return this.#connection.address;
  }

  /** From now on calls name this server: another one that is at its address refuses them with `unavailable`. */
  means(server: NodeId): void {
    this.#connection.means(server);
  }

  /** Ends every call in flight with `cancelled`. */
  close(): void {
    this.#connection.close();
  }

  /** Closes the connection because the server has moved. Calls in flight end with `unavailable`. */
  leave(): void {
    this.#connection.leave();
  }
}
