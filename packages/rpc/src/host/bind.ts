import cluster from 'node:cluster';
import { experimental, ServerCredentials, type ChannelOptions, type Server } from '@grpc/grpc-js';
import { SynodError } from '@synod/kernel';

const exclusiveScheme = 'synod-exclusive';

/**
 * Binds `host:port`, or the path of a socket, for this process alone. Resolves to the port, and rejects with
 * `SynodError` `config`.
 */
export function bind(server: Server, address: string, isSocket: boolean): Promise<number> {
  return new Promise((resolve, reject) => {
    server.bindAsync(targetOf(address, isSocket), ServerCredentials.createInsecure(), (error, port) => {
      if (!error) return resolve(port);
      // grpc-js passes on the system's error only as text.
      const problem = error.message.includes('EADDRINUSE') ? 'is already in use' : `cannot be bound: ${error.message}`;
      reject(new SynodError('config', `address ${address} ${problem}`, { cause: error }));
    });
  });
}

function targetOf(address: string, isSocket: boolean): string {
  if (!cluster.isWorker) return isSocket ? `unix:${address}` : address;
  experimental.registerResolver(exclusiveScheme, ExclusiveResolver);
  return `${exclusiveScheme}://${isSocket ? 'unix' : 'dns'}/${address}`;
}

/**
 * In a worker of `node:cluster`, as under pm2, Node lets the primary listen, and deals the connections out to all workers
 * that asked for the address. Two servers would then pass for one. grpc-js has no option against that, but it passes
 * each resolved address to `listen` as it is. So this adds `exclusive` to those of the resolver that the authority names.
 */
class ExclusiveResolver implements experimental.Resolver {
  readonly #resolver: experimental.Resolver;

  static getDefaultAuthority({ path }: experimental.GrpcUri): string {
    return path;
  }

  constructor(
    { authority, path }: experimental.GrpcUri,
    listener: experimental.ResolverListener,
    options: ChannelOptions,
  ) {
    const resolved: experimental.ResolverListener = (endpoints, ...rest) => {
      if (!endpoints.ok) return listener(endpoints, ...rest);
      const value = endpoints.value.map(({ addresses }) => ({
        addresses: addresses.map((address) => ({ ...address, exclusive: true })),
      }));
      return listener({ ok: true, value }, ...rest);
    };
    this.#resolver = experimental.createResolver({ scheme: authority, path }, resolved, options);
  }

  updateResolution(): void {
    this.#resolver.updateResolution();
  }

  destroy(): void {
    this.#resolver.destroy();
  }
}
