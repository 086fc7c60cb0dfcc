import { SynodError } from '@synod/kernel';
import type { Instruments } from '@synod/server';
import { decodeToken, tokenKey, type SearchOptions, type Token, type TokenManager } from '@synod/tokens';
import type {
  TokenBackend,
  TokenChanged,
  TokenRead,
  TokenWrite,
  TokenWritten,
} from '@synod/transport/server/registers';
import type { RegisterHandler } from './register-handler.js';

/** Handles the tokens' client requests. Each operation is timed, logged, and awaited at shutdown. */
export class TokenHandler implements TokenBackend {
  readonly #tokens: TokenManager;
  readonly #gate: RegisterHandler;
  readonly #instruments: Instruments;
  /** The ids of this node's tokens as JSON, cached so that all log events share one string. */
  #ids: string | undefined;

  constructor(tokens: TokenManager, gate: RegisterHandler, instruments: Instruments) {
    this.#tokens = tokens;
    this.#gate = gate;
    this.#instruments = instruments;
  }

  create(id: string, options?: SearchOptions): Promise<TokenChanged> {
    return this.#do('create', id, () => this.#tokens.create(id, options));
  }

  drop(id: string, options?: SearchOptions): Promise<TokenChanged> {
    return this.#do('drop', id, () => this.#tokens.drop(id, options));
  }

  write({ id, name, domain }: TokenWrite, options?: SearchOptions): Promise<TokenWritten> {
    const write = () => this.#tokens.write({ id, name, domain }, options);
    return this.#do('write', id, write, ({ partial }) => ({ name, domain, partial }));
  }

  read(id: string, options?: SearchOptions): Promise<TokenRead> {
    return this.#do(
      'read',
      id,
      () => this.#tokens.read(id, options),
      ({ token }) => token,
    );
  }

  list(): readonly string[] {
    return this.#tokens.list();
  }

  /** Called when this node's tokens have changed. */
  refresh(): void {
    this.#ids = undefined;
  }

  keyOf(id: string): string {
    return tokenKey(id);
  }

  async #do<T>(
    what: string,
    id: string,
    operate: () => Promise<T>,
    found: (answer: T) => Partial<Token> = () => ({}),
  ): Promise<T> {
    const arrived = performance.now();
    const ended = (status: string, token?: Partial<Token>): void => {
      this.#instruments.metrics.decided(tokenKey(id), status, performance.now() - arrived);
      void this.#log(what, id, status, token);
    };
    try {
      const answer = await this.#gate.during(operate);
      ended(what, found(answer));
      return answer;
    } catch (error) {
      ended(error instanceof SynodError ? error.code : 'internal');
      throw error;
    }
  }

  /**
   * Logs a request at debug level, with the token from the response or else from the local replica, and all token ids.
   */
  async #log(what: string, id: string, status: string, answered: Partial<Token> | undefined): Promise<void> {
    const { events } = this.#instruments;
    if (!events.wantsDebug) return;
    const { name, domain, partial, final } = answered ?? (await this.#held(id));
    const fields: Record<string, string> = { id, status, tokens: (this.#ids ??= JSON.stringify(this.list())) };
    if (name !== undefined) fields.name = name;
    if (domain) fields.domain = `[${domain.low}, ${domain.mid}, ${domain.high})`;
    if (partial) fields.partial = `${partial.x} (${partial.hash})`;
    if (final) fields.final = `${final.x} (${final.hash})`;
    events.add('debug', 'token-request', `${what} token ${JSON.stringify(id)}: ${status}`, fields);
  }

  async #held(id: string): Promise<Partial<Token>> {
    try {
      const { cell } = await this.#gate.ask({ type: 'inspect', key: tokenKey(id) }, 'cell');
      const value = cell?.value && decodeToken(cell.value);
      return value && value.kind === 'written' ? value : {};
    } catch {
      return {}; // not a token of this node, or the node is stopping
    }
  }
}
