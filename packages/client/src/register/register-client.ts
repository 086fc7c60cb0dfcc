import { inspect, types } from 'node:util';
import { SynodError } from '@synod/kernel';
import { checkList, checkNotNull, checkString } from '@synod/kernel/internal/arguments';
import type { Cell, KeyedCell, Tag } from '@synod/register';
import type {
  OperationOutcome,
  RegisterLayout,
  KeyOperation,
  RegisterReport,
  RegisterValue,
} from '@synod/transport/client';
import { checkObject, nameOf } from '../calls/arguments.js';
import { resultOrError } from '../calls/validation-error.js';
import { ask, askMany, strange } from '../calls/ask.js';
import type { ClientCore } from '../client-core.js';
import { callOptions, changeOptions, warnOfUnknownOptions, warnOfWriteFields } from '../option-names.js';
import type { CallOptions, ChangeOptions } from '../options.js';
import { registerTraffic } from './register-traffic.js';
import { watchRegister } from './register-watch.js';
import { retry } from '../calls/retry.js';
import { watchServer, whileListening } from '../calls/watching.js';

/** The result of a write or delete that is durable on a majority. */
export interface RegisterWritten {
  /** The version that the change was given. */
  readonly tag: Tag;
}

/** One write of a batch. A string value is stored as UTF-8. */
export interface RegisterWrite {
  readonly key: string;
  readonly value: Uint8Array | string;
}

/**
 * The registers of a cluster, available as `client.registers`.
 *
 * Operations in a batch succeed or fail independently: a failed one has a {@link SynodError} in place of its result.
 * Methods with a `server` parameter (an id or `host:port`) query only that server, and reject on failure.
 */
export class RegistersClient {
  readonly #core: ClientCore;

  constructor(core: ClientCore) {
    this.#core = core;
  }

  /**
   * Reads several registers, each independently of the others.
   *
   * @returns For each key, in order, its value or the error that {@link RegisterHandle.read} would throw.
   * @throws {@link SynodError} `invalid_argument` if `keys` is not a list.
   */
  async readMany(keys: readonly string[], options: CallOptions = {}): Promise<(RegisterValue | SynodError)[]> {
    warnOfUnknownOptions('readMany', options, callOptions);
    const commands = checkList('keys', keys).map((key) => commandOf('read', key, 'each of keys'));
    return askMany(this.#core, registerTraffic, commands, options, valueOf);
  }

  /**
   * Writes several registers, each independently of the others. Two writes to the same key are both applied, in either
   * order.
   *
   * @returns For each write, in order, its result or the error that {@link RegisterHandle.write} would throw.
   * @throws {@link SynodError} `invalid_argument` if `writes` is not a list.
   */
  async writeMany(
    writes: readonly RegisterWrite[],
    options: ChangeOptions = {},
  ): Promise<(RegisterWritten | SynodError)[]> {
    warnOfUnknownOptions('writeMany', options, changeOptions);
    const commands = checkList('writes', writes).map((write) => resultOrError(() => listedWriteOf(write)));
    return askMany(this.#core, registerTraffic, commands, options, writtenOf);
  }

  /**
   * Returns the configured registers and tokens with their writers and replicas. Without `server`, it uses the first
   * server that answers.
   *
   * @throws {@link SynodError} `unknown_server` if the cluster has no such server, or `unavailable` if it cannot be
   *   reached.
   */
  async layout(server?: string, options: CallOptions = {}): Promise<RegisterLayout> {
    warnOfUnknownOptions('layout', options, callOptions);
    const deadline = this.#core.deadline(options);
    if (server === undefined) {
      return retry(deadline, this.#core.closed, () => this.#core.layout.ask(deadline.rest()));
    }
    const { calls } = await this.#core.servers.named(server, deadline);
    return calls.registers.layout(deadline.rest());
  }

  /**
   * Returns one server's local copy of a register, which may be stale, or undefined if it has none.
   *
   * @throws {@link SynodError} `unknown_server` if the cluster has no such server, or `unavailable` if it cannot be
   *   reached.
   */
  async inspect(server: string, key: string, options: CallOptions = {}): Promise<Cell | undefined> {
    warnOfUnknownOptions('inspect', options, callOptions);
    const deadline = this.#core.deadline(options);
    const { calls } = await this.#core.servers.named(server, deadline);
    return calls.registers.inspect(nameOf('key', key), deadline.rest());
  }

  /**
   * Streams all local copies that one server holds, including deleted registers and tokens.
   *
   * @throws {@link SynodError} `unknown_server` if the cluster has no such server, or `unavailable` if it cannot be
   *   reached.
   */
  async *cells(server: string, options: CallOptions = {}): AsyncGenerator<KeyedCell> {
    warnOfUnknownOptions('cells', options, callOptions);
    const deadline = this.#core.deadline(options);
    const { calls } = await this.#core.servers.named(server, deadline);
    yield* calls.registers.cells(deadline.rest());
  }

  /**
   * Returns a server's status report.
   *
   * @throws {@link SynodError} `unknown_server` if the cluster has no such server, or `unavailable` if it cannot be
   *   reached.
   */
  async status(server: string, options: CallOptions = {}): Promise<RegisterReport> {
    warnOfUnknownOptions('status', options, callOptions);
    const deadline = this.#core.deadline(options);
    const { calls } = await this.#core.servers.named(server, deadline);
    return calls.registers.status(deadline.rest());
  }

  /**
   * Streams a server's status: the current report, then newer ones as it changes, until `signal` aborts. A slow reader
   * gets only the latest.
   *
   * @throws {@link SynodError} if the connection to the server is lost.
   */
  watchStatus(server: string, signal?: AbortSignal): AsyncGenerator<RegisterReport> {
    return watchServer(this.#core, server, signal, ({ registers }, until) => registers.watchStatus({ signal: until }));
  }
}

/**
 * One atomic register, returned by `client.register(key)`. Failed calls reject with {@link SynodError}; the code is
 * `unknown_key` if the register is not configured.
 *
 * @example
 * ```ts
 * import { connect } from '@synod/client';
 *
 * const client = connect('127.0.0.1:7001');
 * const colour = client.register('config/colour');
 * await colour.write('blue');
 * const { value } = await colour.read();
 * console.log(value && Buffer.from(value).toString()); // blue
 * client.close();
 * ```
 */
export class RegisterHandle {
  readonly key: string;
  readonly #core: ClientCore;

  constructor(core: ClientCore, key: string) {
    this.key = key;
    this.#core = core;
  }

  /**
   * Reads the register. The value is never older than that of any read or write that completed earlier, on any client.
   * The call is retried on other replicas until its time limit.
   *
   * @returns The value and its tag. The value is undefined if the register was deleted or never written.
   * @throws {@link SynodError} `unknown_key` if the register is not configured, or `no_quorum`, `unavailable` or
   *   `deadline` if too few replicas answer in time. The error always has `definite: true`.
   */
  read(options: CallOptions = {}): Promise<RegisterValue> {
    warnOfUnknownOptions('read', options, callOptions);
    return ask(this.#core, registerTraffic, commandOf('read', this.key), options, valueOf);
  }

  /**
   * Writes the register. Resolves once the value is durable on a majority.
   *
   * @param value - Bytes, or a string to store as UTF-8.
   * @throws {@link SynodError} `unknown_key` if the register is not configured, `unavailable` if its writer cannot be
   *   reached, or `no_quorum` if no majority answers. With `definite: false` the outcome is unknown: the value may have
   *   been written, or may still be.
   */
  write(value: Uint8Array | string, options: ChangeOptions = {}): Promise<RegisterWritten> {
    warnOfUnknownOptions('write', options, changeOptions);
    const command = resultOrError(() => writeOf(checkString('key', this.key), value));
    return ask(this.#core, registerTraffic, command, options, writtenOf);
  }

  /** Deletes the value by writing a tombstone, even if there was no value. It resolves and fails like `write`. */
  delete(options: ChangeOptions = {}): Promise<RegisterWritten> {
    warnOfUnknownOptions('delete', options, changeOptions);
    return ask(this.#core, registerTraffic, commandOf('delete', this.key), options, writtenOf);
  }

  /**
   * Streams the current value, then newer values once a majority holds them. Tags increase, but values may be skipped.
   * If the replica fails or lags, the stream moves to another one, without a time limit. After ten seconds or more without a
   * working replica, it gives the process warning `SYNOD_REGISTER_UNREACHABLE`. It ends when `options.signal` aborts.
   *
   * @throws {@link SynodError} `unknown_key` if the register is not configured.
   */
  watch(options: { readonly signal?: AbortSignal } = {}): AsyncGenerator<RegisterValue> {
    warnOfUnknownOptions('watch', options, { signal: true });
    checkNotNull('options', options);
    return whileListening(options.signal, (until) => watchRegister(this.#core, this.key, { signal: until }));
  }
}

function valueOf(outcome: OperationOutcome): RegisterValue | SynodError {
  return outcome.type === 'value' ? { value: outcome.value, tag: outcome.tag } : strange(outcome);
}

function writtenOf(outcome: OperationOutcome): RegisterWritten | SynodError {
  return outcome.type === 'written' ? { tag: outcome.tag } : strange(outcome);
}

function commandOf(type: 'read' | 'delete', key: string, name = 'key'): KeyOperation | SynodError {
  return resultOrError(() => ({ type, key: checkString(name, key) }));
}

const writeFields = { key: true, value: true } as const;

function listedWriteOf(write: RegisterWrite): KeyOperation | SynodError {
  checkObject('each of writes', write);
  warnOfWriteFields('writeMany', write, writeFields);
  return writeOf(checkString('key', write.key), write.value);
}

function writeOf(key: string, value: RegisterWrite['value']): KeyOperation | SynodError {
  // `types.isUint8Array` is slower than `instanceof`, but also recognises arrays from other realms.
  if (value instanceof Uint8Array || types.isUint8Array(value)) return { type: 'write', key, value };
  // Any other type is refused, because converting it to a buffer would mostly give an empty value.
  if (typeof value !== 'string') {
    return new SynodError(
      'invalid_argument',
      `value: must be a string or a Uint8Array, got ${inspect(value, { depth: 0 })}`,
    );
  }
  // Encoding as UTF-8 would silently replace an unpaired surrogate, and so write another text.
  if (/\p{Surrogate}/u.test(value)) {
    return new SynodError(
      'invalid_argument',
      'value: the string is not well-formed Unicode; pass a Uint8Array instead',
    );
  }
  return { type: 'write', key, value: Buffer.from(value) };
}
