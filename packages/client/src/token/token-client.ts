import { SynodError } from '@synod/kernel';
import { checkString, invalid } from '@synod/kernel/internal/arguments';
import { lostWriterAdvice, tokenKey } from '@synod/tokens/internal/vocabulary';
import type { Domain } from '@synod/tokens/vocabulary';
import type {
  RegisterValue,
  TokenChanged,
  TokenLayout,
  TokenOperation,
  TokenOutcome,
  TokenRead,
  TokenWritten,
} from '@synod/transport/client';
import { checkObject } from '../calls/arguments.js';
import { ask, strange } from '../calls/ask.js';
import type { ClientCore } from '../client-core.js';
import { callOptions, changeOptions, warnOfUnknownOptions, warnOfWriteFields } from '../option-names.js';
import type { CallOptions, ChangeOptions } from '../options.js';
import { retry } from '../calls/retry.js';
import { storedTokenTraffic, tokenTraffic } from './token-traffic.js';

/** The tokens of a cluster, available as `client.tokens`. */
export class TokensClient {
  readonly #core: ClientCore;

  constructor(core: ClientCore) {
    this.#core = core;
  }

  /**
   * Returns the configured tokens and the nodes that may write and read each.
   *
   * @throws {@link SynodError} `unavailable` if no server can be reached.
   */
  async list(options: CallOptions = {}): Promise<readonly TokenLayout[]> {
    warnOfUnknownOptions('list', options, callOptions);
    const deadline = this.#core.deadline(options);
    const { tokens } = await retry(deadline, this.#core.closed, () => this.#core.layout.learn(deadline.rest()));
    return tokens;
  }
}

/**
 * One token, returned by `client.token(id)`. Failed calls reject with {@link SynodError}; the codes `exists`, `dropped`
 * and `never_written` report the token's state. A hash search that a call starts ends with that call.
 *
 * @example
 * ```ts
 * import { connect } from '@synod/client';
 *
 * const client = connect('127.0.0.1:7001');
 * const token = client.token('101');
 * await token.write({ name: 'abc', domain: { low: 0n, mid: 10n, high: 100n } });
 * console.log((await token.read()).token);
 * client.close();
 * ```
 */
export class TokenHandle {
  readonly id: string;
  readonly #core: ClientCore;

  constructor(core: ClientCore, id: string) {
    this.id = id;
    this.#core = core;
  }

  /**
   * Creates the token again after a `drop`. Configured tokens exist from the start, and need no `create`.
   *
   * @throws {@link SynodError} `exists` if the token was not dropped, `unknown_token` if it is not configured,
   *   `unavailable` if its writer cannot be reached, or `no_quorum` if no majority answers. With `definite: false`, the
   *   change may have happened.
   */
  create(options: ChangeOptions = {}): Promise<TokenChanged> {
    warnOfUnknownOptions('create', options, changeOptions);
    return this.#ask({ type: 'create', id: this.id }, options, changedAs('created'));
  }

  /**
   * Removes the token's name, domain and state. The token cannot be used until it is created again.
   *
   * @throws {@link SynodError} `dropped` if the token is dropped already, `unknown_token` if it is not configured,
   *   `unavailable` if its writer cannot be reached, or `no_quorum` if no majority answers. With `definite: false`, the
   *   change may have happened.
   */
  drop(options: ChangeOptions = {}): Promise<TokenChanged> {
    warnOfUnknownOptions('drop', options, changeOptions);
    return this.#ask({ type: 'drop', id: this.id }, options, changedAs('dropped'));
  }

  /**
   * Sets the token's name and domain.
   *
   * @returns The tag and the partial state: the number in [low, mid) with the smallest hash, or undefined if `low`
   *   equals `mid`.
   * @throws {@link SynodError} `invalid_argument` if the name or domain is invalid, `dropped` if the token was dropped,
   *   `unknown_token` if it is not configured, `unavailable` if its writer cannot be reached, or `no_quorum` if no
   *   majority answers. With `definite: false`, the change may have happened.
   */
  async write(
    token: { readonly name: string; readonly domain: Domain },
    options: ChangeOptions = {},
  ): Promise<TokenWritten> {
    warnOfUnknownOptions('write', options, changeOptions);
    checkObject('token', token);
    warnOfWriteFields('write', token, { name: true, domain: true });
    const name = Buffer.isBuffer(token.name) ? token.name.toString() : checkString('name', token.name);
    const domain = domainOf(token.domain);
    return this.#ask({ type: 'write', id: this.id, name, domain }, options, (outcome) =>
      outcome.type === 'written' ? { partial: outcome.partial, tag: outcome.tag } : strange(outcome),
    );
  }

  /**
   * Reads the token with its final state: the number in [low, high) with the smallest hash. The call is retried on
   * other readers until its time limit.
   *
   * @throws {@link SynodError} `never_written` if the token has no name and domain yet, `dropped` if it was dropped, or
   *   `unknown_token` if it is not configured. The error always has `definite: true`.
   */
  read(options: CallOptions = {}): Promise<TokenRead> {
    warnOfUnknownOptions('read', options, callOptions);
    return this.#ask({ type: 'read', id: this.id }, options, (outcome) =>
      outcome.type === 'read' ? { token: outcome.token, tag: outcome.tag } : strange(outcome),
    );
  }

  /** @internal Reads the token's register without a search, at a server that would get an operation of this type. */
  readRegister(type: 'read' | 'write', options: CallOptions): Promise<RegisterValue> {
    const read = { type: 'read', key: tokenKey(this.id) } as const;
    const answer = ask(this.#core, storedTokenTraffic(this.id, type), read, options, (outcome) =>
      outcome.type === 'value' ? outcome : strange(outcome),
    );
    return type === 'read' ? answer : this.#fromWriter(answer);
  }

  /** Adds advice on what to do to the error if the token's writer cannot be reached, but the layout was fetched. */
  async #fromWriter<Result>(answer: Promise<Result>): Promise<Result> {
    try {
      return await answer;
    } catch (error) {
      const isWriterAway = error instanceof SynodError && error.code === 'unavailable' && this.#core.layout.routes;
      if (!isWriterAway) throw error;
      const { code, message, definite } = error;
      throw new SynodError(code, `${message}. ${lostWriterAdvice}`, { definite, cause: error });
    }
  }

  async #ask<Result>(
    operation: TokenOperation,
    options: ChangeOptions,
    view: (outcome: TokenOutcome) => Result | SynodError,
  ): Promise<Result> {
    const id = checkString('id', operation.id);
    const answer = ask(this.#core, tokenTraffic, { ...operation, id }, options, view);
    return operation.type === 'read' ? answer : this.#fromWriter(answer);
  }
}

function changedAs(type: 'created' | 'dropped'): (outcome: TokenOutcome) => TokenChanged | SynodError {
  return (outcome) => (outcome.type === type ? { tag: outcome.tag } : strange(outcome));
}

/** Returns a copy, because the request is encoded later. */
function domainOf(domain: Domain): Domain {
  checkObject('domain', domain);
  warnOfWriteFields('write', domain, { low: true, mid: true, high: true });
  const copy = { low: domain.low, mid: domain.mid, high: domain.high };
  for (const [name, bound] of Object.entries(copy)) {
    if (typeof bound !== 'bigint') throw invalid(`domain.${name}`, 'be a bigint', bound);
  }
  return copy;
}
