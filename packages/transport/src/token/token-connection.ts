import type { CallOptions } from '@synod/rpc/internal/connection/call-options';
import { ServiceConnection } from '@synod/rpc/internal/connection/service-connection';
import {
  TokenServiceService as methods,
  TokenServiceService,
  type WriteResponse,
  type Operation,
  type OperationResult,
} from '@synod/rpc/internal/gen/synod/token/v1/token_service';
import { SessionStream, type Session, type SessionOptions } from '@synod/rpc/internal/session/session-stream';
import type { SessionWire } from '@synod/rpc/internal/session/session-wire';
import type { TokenOperation, TokenOutcome } from './operation.js';
import type { TokenChanged, TokenRead, TokenWrite, TokenWritten } from './token-backend.js';
import { checkWrite, idOf, readChanged, readRead, readResult, writeOperation } from './token-wire.js';

/** One stream of token operations to one server. */
export type TokenSession = Session<TokenOperation, TokenOutcome>;

/** Calls the token service of one server, without retries or failover. Every method rejects with `SynodError`. */
export class TokenConnection extends ServiceConnection {
  async create(id: string, options?: CallOptions): Promise<TokenChanged> {
    return this.connection.change(methods.create, { id: idOf(id) }, readChanged, options);
  }

  async drop(id: string, options?: CallOptions): Promise<TokenChanged> {
    return this.connection.change(methods.drop, { id: idOf(id) }, readChanged, options);
  }

  async write(write: TokenWrite, options?: CallOptions): Promise<TokenWritten> {
    const read = (response: WriteResponse): TokenWritten => ({ partial: response.partial, ...readChanged(response) });
    return this.connection.change(methods.write, checkWrite(write), read, options);
  }

  async read(id: string, options?: CallOptions): Promise<TokenRead> {
    return readRead(await this.connection.unary(methods.read, { id: idOf(id) }, { ...options, readOnly: true }));
  }

  /** The ids of the tokens that this server holds, in natural order. */
  async list(options?: CallOptions): Promise<readonly string[]> {
    const { ids } = await this.connection.unary(methods.list, {}, { ...options, readOnly: true });
    return ids;
  }

  session(options: SessionOptions = {}): TokenSession {
    return new SessionStream(this.connection, tokenSessionWire, options);
  }
}

/** How a session encodes token operations, estimates their size and decodes their results. */
const tokenSessionWire: SessionWire<TokenOperation, TokenOutcome, Operation, OperationResult> = {
  method: TokenServiceService.session,
  stops: true,
  write: writeOperation,
  sizeOf({ operation }) {
    const value = operation!.value;
    return 48 + value.id.length + ('name' in value ? value.name.length : 0);
  },
  read: readResult,
};
