import type { NodeId } from '@synod/kernel';
import type { TransferCommand, TransferOutcome } from '@synod/ledger';
import {
  ServerConnection,
  type ConnectionOptions,
  type OperationOutcome,
  type RegisterOperation,
  type TokenOperation,
  type TokenOutcome,
} from '@synod/transport/client';
import { ReconnectingSession } from './reconnecting-session.js';
import type { ServerAddress } from '../options.js';
import { ServerHealth } from './server-health.js';

/** One server: its calls, its sessions, and how it has answered so far. */
export class ServerLink {
  readonly address: string;
  readonly calls: ServerConnection;
  readonly health = new ServerHealth();
  readonly transfers: ReconnectingSession<TransferCommand, TransferOutcome>;
  readonly registers: ReconnectingSession<RegisterOperation, OperationOutcome>;
  readonly tokens: ReconnectingSession<TokenOperation, TokenOutcome>;
  #id: NodeId | undefined;

  constructor({ id, address }: ServerAddress, options: ConnectionOptions) {
    this.address = address;
    const calls = new ServerConnection(address, options);
    this.calls = calls;
    if (id !== undefined) this.isCalled(id);
    this.transfers = new ReconnectingSession((options) => calls.ledger.session(options), this.health);
    this.registers = new ReconnectingSession((options) => calls.registers.session(options), this.health);
    this.tokens = new ReconnectingSession((options) => calls.tokens.session(options), this.health);
  }

  /** Undefined until the caller, the cluster or the server itself has given the id. */
  get id(): NodeId | undefined {
    return this.#id;
  }

  /**
   * Records the server's id, unless one is known. From now on calls name that id, so another server at this address
   * refuses them. Otherwise one server could answer under two names, and count as two votes.
   */
  isCalled(id: NodeId): void {
    if (this.#id !== undefined) return;
    this.#id = id;
    this.calls.means(id);
  }

  close(): void {
    this.calls.close();
  }

  /** The server has moved. Calls in flight here fail, and may be retried at its new address. */
  leave(): void {
    this.calls.leave();
  }
}
