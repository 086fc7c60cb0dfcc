import { Metadata, status, type ServiceError } from '@grpc/grpc-js';
import { SynodError } from '@synod/kernel';
import { restate } from '@synod/kernel/internal/error-fields';
import type { Connection } from '@synod/rpc/client';
import { connectionErrors } from '@synod/rpc/internal/error-fields';
import { after, realClock } from '../../common/clock.js';
import { pb } from '../../protocol/protocol.js';
import { follow } from '../../common/signals.js';

const timeoutMs = 5_000;
/**
 * The errors by which etcd rejects a missing or outdated token, before the request has any effect. Only their texts
 * tell etcd's errors apart.
 */
const staleToken =
  /etcdserver: (invalid auth token|user name is empty|revision of auth store is old)|auth: revision in header is old/;

export interface Credentials {
  readonly name: string;
  readonly password: string;
}

/** The token of one connection to an etcd that demands a password. */
export class Login {
  readonly #connection: Connection;
  readonly #credentials: Credentials;
  #pending: Promise<string> | undefined;
  /**
   * The authentication token. Undefined before a login and after the server has rejected the token. Empty if the server
   * has no authentication.
   */
  #token: string | undefined;

  constructor(connection: Connection, credentials: Credentials) {
    this.#connection = connection;
    this.#credentials = credentials;
  }

  /** Adds the token to a copy of the metadata. Concurrent calls share one login. */
  async sign(
    base = new Metadata(),
    limit: { signal?: AbortSignal | undefined; timeoutMs: number } = { timeoutMs },
  ): Promise<Metadata> {
    const undo: (() => void)[] = [];
    const token =
      this.#token ??
      (await new Promise<string>((resolve, reject) => {
        const giveUp = (code: 'deadline' | 'cancelled') =>
          reject(new SynodError(code, 'not logged in yet', { definite: true }));
        undo.push(after(realClock, Math.min(limit.timeoutMs, timeoutMs), () => giveUp('deadline')));
        if (limit.signal) undo.push(follow({ abort: () => giveUp('cancelled') }, limit.signal));
        (this.#pending ??= this.#authenticate().finally(() => (this.#pending = undefined))).then(resolve, reject);
      }).finally(() => undo.forEach((each) => each())));
    const metadata = base.clone();
    if (token) metadata.set('token', token);
    return metadata;
  }

  /** If the text says that the token in `used` is no longer valid, forgets it and returns an error that allows a retry. */
  expiry(text: string, used: Metadata): SynodError | undefined {
    if (!staleToken.test(text)) return undefined;
    if (this.#token === (used.get('token')[0] ?? '')) this.#token = undefined;
    return new SynodError('unavailable', text, { definite: true });
  }

  /** Like `expiry`, for a watch response. etcd 3.4 gives one reason for a missing right and an old token, so a read decides. */
  async watchExpiry(message: Buffer, metadata: Metadata): Promise<SynodError | undefined> {
    const { cancelReason } = pb.WatchResponse.decode(message);
    if (!cancelReason.includes('permission denied')) return this.expiry(cancelReason, metadata);
    const request = pb.RangeRequest.create({ key: Buffer.of(0), serializable: true, countOnly: true });
    return this.#connection.unary(pb.KVService.range, request, { readOnly: true, metadata, timeoutMs }).then(
      () => undefined,
      (error: SynodError) =>
        error.message.includes('permission denied') ? undefined : (this.expiry(error.message, metadata) ?? error),
    );
  }

  async #authenticate(): Promise<string> {
    try {
      const { token } = await this.#connection.unary(pb.AuthService.authenticate, this.#credentials, {
        readOnly: true,
        timeoutMs,
      });
      return (this.#token = token);
    } catch (cause) {
      const error = cause as SynodError;
      // A proxy's own answer does not tell whether the server has authentication, so the next call logs in again.
      if (connectionErrors.of(error).isHttpAnswer) throw error;
      const { code, details } = (error.cause ?? {}) as Partial<ServiceError>;
      if (code === status.UNIMPLEMENTED || details === 'etcdserver: authentication is not enabled')
        return (this.#token = '');
      // The request that waits for the token has not been sent, whatever became of the login.
      throw code === status.UNAVAILABLE ? restate(error, 'unavailable', { definite: true }) : error;
    }
  }
}
