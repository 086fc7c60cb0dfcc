import { SynodError } from '@synod/kernel';
import type { CallOptions } from '@synod/replica';
import { ServedMethods } from '@synod/rpc/internal/etcd-connection';
import { realClock, type KvClock } from '../../common/clock.js';
import type { RemoteOptions } from '../../protocol/options.js';
import { Channel } from './channel.js';
import { GrpcTransport } from './grpc-transport.js';
import type { Credentials } from './login.js';
import { RemoteBackend } from './remote-backend.js';

/** A remote backend whose endpoints are real ports, and not those of a simulation. */
export class PortBackend extends RemoteBackend {
  readonly #tls: RemoteOptions['tls'];
  readonly #served: ServedMethods;

  /** Throws `SynodError` `config` if the endpoints, certificates or credentials are invalid. */
  constructor(options: RemoteOptions, clock: KvClock = realClock) {
    const served = new ServedMethods();
    super(
      options,
      clock,
      (address) => new Channel(new GrpcTransport(address, options.tls, credentialsOf(options), served), clock),
    );
    this.#tls = options.tls;
    this.#served = served;
  }

  writeBackup(file: string, options: CallOptions): Promise<void> {
    return this.download(file, { addresses: this.addresses, tls: this.#tls, served: this.#served }, options);
  }
}

function credentialsOf({ user, password }: RemoteOptions): Credentials | undefined {
  if (user === undefined && password === undefined) return undefined;
  if (typeof user === 'string' && user !== '' && typeof password === 'string') return { name: user, password };
  throw new SynodError('config', 'user and password: give both as strings, or neither');
}
