import cluster from 'node:cluster';
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { experimental, ServerCredentials, type ChannelOptions, type Server } from '@grpc/grpc-js';
import { SynodError } from '@synod/kernel';

const exclusiveScheme = 'synod-exclusive';

/**
 * Binds `host:port` for this process alone. Resolves to the port, and rejects with
 * `SynodError` `config`.
 */
export async function bind(server: Server, address: string): Promise<number> {
  // The address is tried first, because grpc-js prints its own line to stderr when a bind fails. Only replacing its
  // logger for the whole process could prevent that.
  const refusal = await whyUnbindable(address);
  if (refusal) throw bindError(address, refusal);
  return new Promise((resolve, reject) => {
    server.bindAsync(targetOf(address), ServerCredentials.createInsecure(), (error, port) => {
      if (error) reject(bindError(address, error));
      else resolve(port);
    });
  });
}

function bindError(address: string, cause: Error): SynodError {
  // grpc-js passes on the system's error only as text.
  const problem = cause.message.includes('EADDRINUSE') ? 'is already in use' : `cannot be bound: ${cause.message}`;
  return new SynodError('config', `address ${address} ${problem}`, { cause });
}

/**
 * Returns the error if none of the host's IP addresses can be bound. One is enough, as it is for grpc-js. If the host
 * cannot be resolved, it returns undefined and leaves the error to grpc-js.
 */
async function whyUnbindable(address: string): Promise<Error | undefined> {
  const [, host, port] = /^\[?(.+?)\]?:([1-9]\d*)$/.exec(address) ?? [];
  if (host === undefined) return undefined;
  const found = await lookup(host, { all: true }).catch(() => []);
  let refusal: Error | undefined;
  for (const { address: ip } of found) {
    refusal = await tryToListen(ip, Number(port));
    if (!refusal) return undefined;
  }
  return refusal;
}

async function tryToListen(host: string, port: number): Promise<Error | undefined> {
  const probe = createServer((socket) => socket.destroy());
  try {
    probe.listen({ host, port, exclusive: true });
    await once(probe, 'listening');
  } catch (error) {
    return error as Error;
  }
  probe.close();
  await once(probe, 'close');
  return undefined;
}

function targetOf(address: string): string {
  if (!cluster.isWorker) return address;
  experimental.registerResolver(exclusiveScheme, ExclusiveResolver);
  return `${exclusiveScheme}://dns/${address}`;
}

/**
 * Makes a worker of `node:cluster`, as under pm2, listen on its port alone. By default the primary process listens, and
 * distributes the connections among all workers that asked for the address, so two servers could appear to be one.
 * grpc-js has no option to prevent that, but it passes each resolved address to `listen` unchanged. This resolver
 * therefore wraps the one that the target's authority names, and adds `exclusive` to each of its addresses.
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
