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
  // grpc-js prints a line of its own to stderr when a bind fails, and only a logger for the whole process could stop that.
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

/** As for grpc-js, one address of the host is enough. A host that cannot be resolved is left to it. */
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
