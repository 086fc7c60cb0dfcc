// This module of Node keeps the timers that it finds when it is loaded, and a test may fake them before it opens a store.
import 'node:http2';
import { readOptions, SynodError, type GivenOptions } from '@synod/kernel';
import { textOf } from '@synod/kernel/internal/arguments';
import { lateImport } from '@synod/kernel/internal/late-import';
import type { EmbeddedKv, FullKv, KvInstance } from './protocol/api.js';
import { optionCheck } from './protocol/requests.js';
import { KvClient } from './client/kv-client.js';
import { withJobs } from './jobs/client-jobs.js';
import { embeddedReporter, remoteReporter } from './protocol/reporter.js';
import { realClock } from './common/clock.js';
import { embeddedOptionNames, likelyTypo, remoteOptionNames } from './protocol/options.js';
import type {
  AloneOptions,
  EmbeddedOptions,
  KvInstanceOptions,
  MemoryOptions,
  RemoteOptions,
  SharedOptions,
} from './protocol/options.js';
import type { Backend } from './protocol/protocol.js';
import { logRefusals } from './server/refusal-log.js';

// These imports are dynamic, so that a remote client loads no server, and a store on one host no gRPC.
const importClient = lateImport('the remote client', () => import('./client/remote/port-backend.js'), {
  neededFiles: 16,
});
// The next two import a common part first, because Node would otherwise open up to 27 files at once instead of 17.
const importShared = lateImport(
  'the shared store',
  async () => {
    await import('@synod/server/internal/shared-directory');
    return import('./shared/open-shared.js');
  },
  { neededFiles: 20 },
);
const importServer = lateImport("the store's server", async () => {
  await import('@synod/server/internal/shared-directory');
  const { startNode } = await import('./server/start-node.js');
  const { writeOwnBackup } = await import('./server/own-backup.js');
  return { startNode, writeOwnBackup };
});

const checkShared = optionCheck('openKv', 'shared');

type TlsMayBeOff<O extends { readonly tls?: unknown }> = GivenOptions<O, never>;
type ServerOptions =
  | TlsMayBeOff<EmbeddedOptions>
  | TlsMayBeOff<KvInstanceOptions>
  | TlsMayBeOff<AloneOptions>
  | MemoryOptions;
type MayBeShared = { readonly [Name in keyof SharedOptions]?: unknown };

// The next three types do not widen what `openKv` accepts. They only decide which options an editor suggests, and which
// option a compile error names.

/** In a valid call, an editor offers only the options of the overload that matches, so each one must name `shared`. */
type NotShared<O> = O | (O & { readonly [Name in keyof SharedOptions]?: undefined });

/**
 * Keeps `shared` among an editor's suggestions while a call is still being typed. The editor then merges the overloads,
 * and drops each type that only adds options to another one. This type extends no other, so it stays. No value can have
 * it, because the symbol does not exist at run time.
 */
type Unfinished = Partial<SharedOptions> & { readonly [unfinished]: never };
declare const unfinished: unique symbol;

/**
 * The parameter of the last overload. The compiler reports the first option that the last overload does not know, so
 * that one must know them all. It cannot accept them all, because programs also read it as `Parameters<typeof openKv>`.
 */
type OpenKvOptions = MayBeShared &
  (
    | TlsMayBeOff<RemoteOptions>
    | TlsMayBeOff<EmbeddedOptions>
    | (EmbeddedOptions & Partial<KvInstanceOptions & MemoryOptions>)
  );

/**
 * Opens the store. With `endpoints`, it is a client of Synod's servers or of etcd, and connects at the first request.
 * With the options of a replica, this process becomes one of the store's servers. With only `dataDirectory` it is
 * the only one and opens no port, and with `memory: true` it has no files either. With `shared: true`, several
 * processes can open one `dataDirectory`.
 *
 * @throws {@link SynodError} `config` if an option is invalid, and whatever `startReplica` throws.
 *
 * @example
 * ```ts
 * import { openKv } from '@synod/kv';
 *
 * const kv = await openKv({ dataDirectory: 'data/kv' });
 * await kv.lock('report', async ({ token }) => console.log(`locked with the token ${token}`));
 * await kv.close();
 * ```
 */
export async function openKv(options: Exclude<ServerOptions, MemoryOptions> & SharedOptions): Promise<FullKv>;
export async function openKv(options: NotShared<TlsMayBeOff<EmbeddedOptions>>): Promise<EmbeddedKv>;
export async function openKv(options: NotShared<ServerOptions>): Promise<KvInstance>;
export async function openKv(
  options: TlsMayBeOff<RemoteOptions> | (ServerOptions & MayBeShared) | Unfinished,
): Promise<FullKv>;
export async function openKv(options: OpenKvOptions): Promise<FullKv>;
export async function openKv(given: object): Promise<FullKv> {
  try {
    return await open(given as TlsMayBeOff<RemoteOptions> | ServerOptions);
  } catch (error) {
    if (!(error instanceof SynodError && error.code === 'config')) throw error;
    // Name a misspelt option in the error itself. A warning would come too late, because the error ends most programs
    // first.
    const typo = likelyTypo({ ...given });
    if (typo === undefined) throw error;
    throw new SynodError('config', `${error.message}; ${typo}`, { cause: error });
  }
}

async function open(given: TlsMayBeOff<RemoteOptions> | ServerOptions): Promise<FullKv> {
  const isRemote = (given as Partial<RemoteOptions> | undefined)?.endpoints !== undefined;
  const plain = readOptions(
    given as TlsMayBeOff<RemoteOptions>,
    isRemote ? remoteOptionNames : embeddedOptionNames,
    'tls',
    'discover',
  );
  const options = { ...plain, tls: plain.tls === false ? undefined : plain.tls };
  const { endpoints, dataDirectory, memory, timeoutMs }: Partial<RemoteOptions & EmbeddedOptions & MemoryOptions> =
    options as object;
  if (isRemote ? dataDirectory !== undefined : dataDirectory === undefined && memory !== true) {
    const choice = 'either `endpoints` to connect, or `dataDirectory` or `memory: true` to embed the store';
    throw new SynodError('config', `openKv: give ${choice}`);
  }
  if (timeoutMs !== undefined && !(typeof timeoutMs === 'number' && timeoutMs > 0)) {
    throw new SynodError('config', `timeoutMs: must be a positive number, got ${textOf(timeoutMs)}`);
  }
  if (endpoints !== undefined) {
    const { PortBackend } = await importClient();
    return withJobs(new KvClient(new PortBackend(options), timeoutMs, realClock, undefined, remoteReporter(options)));
  }
  const embedded = { ...(options as object), timeoutMs: undefined } as EmbeddedOptions & MayBeShared;
  const { shared, ...serverOptions } = embedded;
  // The text "true" most likely comes from an environment variable and means true, so it must not be ignored. Other
  // wrong values only get a warning, because `shared` may be an unrelated setting of the program.
  if (shared === 'true') throw new SynodError('config', 'shared: must be true or false, got the text "true"');
  checkShared({ shared });
  if (shared === true) {
    const { openShared } = await importShared();
    return openShared(serverOptions, timeoutMs);
  }
  const { startNode, writeOwnBackup } = await importServer();
  const { node, clientAddress, stop } = await startNode(serverOptions);
  logRefusals(node);
  const { replica } = node;
  let end = stop;
  const backend: Backend = {
    ...node.backend(() => end()),
    defaultTimeoutMs: serverOptions.quorumTimeoutMs,
    startedAt: serverOptions.cluster === undefined ? realClock.wall!() : undefined,
    writeBackup: (file, callOptions) => writeOwnBackup(node, file, callOptions),
  };
  const kv = withJobs(
    new KvClient(backend, timeoutMs, realClock, undefined, embeddedReporter(replica, options.logger, node.clientUrl)),
  );
  let left: Promise<void> | undefined;
  const leave = async (): Promise<void> => {
    // Close the client before leaving the cluster, because it can release its locks only while its server is a member.
    end = () => (left ??= replica.leave({ timeoutMs })).then(stop, stop);
    await kv.close();
    if (!left) throw new SynodError('cancelled', 'the store was closed before it could leave');
    await left;
  };
  void replica.ended.then((error) => kv.end(error));
  return Object.assign(kv, { replica, clientAddress, leave });
}
