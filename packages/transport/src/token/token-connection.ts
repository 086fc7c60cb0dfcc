import type { CallOptions } from '@synod/rpc/internal/connection/call-options';
import { ServiceConnection } from '@synod/rpc/internal/connection/service-connection';
import {
  TokenServiceService as methods,
  type WriteResponse,
} from '@synod/rpc/internal/gen/synod/token/v1/token_service';
import { SessionStream, type Session, type SessionOptions } from '@synod/rpc/internal/session/session-stream';
import type { TokenOperation, TokenOutcome } from './operation.js';
import type { TokenChanged, TokenRead, TokenWrite, TokenWritten } from './token-backend.js';
import { tokenSessionWire } from './token-session-wire.js';
import { checkWrite, idOf, readChanged, readRead } from './token-wire.js';

/** One stream of token operations to one server. */
export type TokenSession = Session<TokenOperation, TokenOutcome>;

/** The tokens of one server, as they are: no retries, no failover. Every method rejects with `SynodError`. */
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
