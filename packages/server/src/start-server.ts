import { existsSync } from 'node:fs';
import type { ClusterServer } from '@synod/cluster';
import { historyRecord, NodeLoop, SynodError, systemClock, type Storage } from '@synod/kernel';
import { realTime } from '@synod/kernel/internal/real-time';
import { pollInBackground } from '@synod/kernel/internal/system-clock';
import type { LevelStorage } from '@synod/storage';
import type { GrpcHost } from '@synod/rpc/server';
import { checkPlaceFor, StoreWatch, type CheckPlace, type Displacement } from '@synod/storage/internal/store-watch';
import type { Build } from './application.js';
import { assemble, type Assembly, type Ends } from './assembly.js';
import { claimStore } from './claim-store.js';
import { DataDirectoryError, explainDamage, logIn, refusedByStore, storeIn } from './data-directory.js';
import { warnOfHttp2Abort } from './http2-abort.js';
import { importGrpc, type GrpcModules } from './import-grpc.js';
import type { Discovery } from './join-discovery.js';
import { isAlone } from './internal/alone.js';
import { certificateMetrics } from './observation/certificate-metrics.js';
import { DirectorySize } from './observation/directory-size.js';
import type { EventLog } from './observation/event-log.js';
import { HealthPage } from './observation/health-page.js';
import { openLog } from './observation/log.js';
import { buildMetric, processMetrics } from './observation/process-metrics.js';
import { ReadinessLog, type Readiness } from './observation/readiness-log.js';
import { ServerObserver } from './observation/server-observer.js';
import { Slowdowns } from './observation/slowdowns.js';
import { statusMetrics } from './observation/status-metrics.js';
import { Opened } from './opened.js';
import { checkOptions, usableOptions, type GivenRunOptions, type ServerOptions } from './options.js';
import { RunningServer, type Host } from './running-server.js';
import type { ServedProtocol } from './served-protocol.js';
import type { ServerDiscovery } from './server-discovery.js';
import { warnOfPlainText } from './tls.js';

/**
 * How long a starting server waits for its peers to accept or refuse its disk, before it serves without their answer.
 */
const judgedWithinMs = 1_000;
/**
 * An extra wait at startup if servers with another cluster id have stopped this one in its last run. It gives them time
 * to dial this server, and stop it again before it serves.
 */
const outvotedWaitMs = 3_000;
/** How often a server checks whether it has become ready. */
const readyStepMs = 250;
/** How often a server checks that no other process has opened its store. Each write checks that too. */
const ownerCheckMs = 1_000;

/**
 * Starts one server of an application. Rejects with `SynodError` `config`, having written nothing, if an option is
 * wrong or an address cannot be bound, and with `DataDirectoryError` if it cannot use the data directory.
 */
export function startServer<P extends ServedProtocol>(
  options: GivenRunOptions<ServerOptions>,
  build: Build<P>,
): Promise<RunningServer> {
  const stop = (): void => {
    started.then(
      (server) => server.stop(),
      () => {}, // the caller of startServer gets the error
    );
  };
  const started = start(options, build, stop);
  return started;
}

async function start<P extends ServedProtocol>(
  options: GivenRunOptions<ServerOptions>,
  build: Build<P>,
  stop: Ends['stop'],
): Promise<RunningServer> {
  const opened = new Opened();
  try {
    return await open(usableOptions(options), build, stop, opened);
  } catch (error) {
    await opened.close();
    throw error;
  }
}

/**
 * Checks the options and binds the addresses before it opens the data directory, so that a start that fails at those
 * steps writes nothing.
 */
async function open<P extends ServedProtocol>(
  options: ServerOptions,
  build: Build<P>,
  stop: Ends['stop'],
  opened: Opened,
): Promise<RunningServer> {
  const { dataDirectory, logLevel, console, diskIo = 'auto' } = options;
  const own = checkOptions(options);
  const replaced = (reason: string): void => server.fail(new SynodError('replaced', reason));
  const assembly = assemble(options, build, { stop, replaced }, opened);
  const { application, events, links } = assembly;
  const grpc = isAlone(options) ? undefined : await importGrpc();
  const host = grpc ? opened.keep(await listen(options, own, assembly, grpc)) : withoutPort(assembly);
  const page = own.admin === undefined ? undefined : opened.keep(await openPage(own.admin, dataDirectory, assembly));
  const isInstance = application.dynamic?.instances !== undefined;
  const storage = opened.keep(await claimStore(options, application.store, isInstance));
  // This check must come before the log file is created, because it takes an existing log as evidence of an earlier
  // store.
  if (storage.fresh && isSingleNode(options, assembly)) warnIfStoreWasDeleted(options, events);
  const rotation = { maxBytes: options.logMaxBytes, files: options.logFiles };
  const log = opened.keep(
    openLog({ file: logIn(dataDirectory), level: logLevel, console, sync: diskIo === 'auto', ...rotation }),
  );
  warnOfMendedKeys(storage, events, isAlone(options));
  assembly.backups.open(storage);
  links.hold(true);
  const wasOutvoted = historyRecord.decode(storage.get(historyRecord.key)).stop !== '';
  await application.beforeRecovery?.({ storage, tls: assembly.security.tls });
  const report = events.add.bind(events);
  const slowdowns = opened.keep(new Slowdowns(report, storage.waits));
  assembly.monitor.writeWait = () => slowdowns.writeWait;
  const loop = await recover(options, assembly, slowdowns.watched(storage), (error) => server.fail(error));
  const { instances } = application.dynamic ?? {};
  const discovery = grpc && startDiscovery(options, assembly, grpc);
  if (discovery) opened.keep(discovery);
  const troubleLogs: { close(): void }[] = [slowdowns];
  // An application with `logsReadiness` logs its own problems once the peers have admitted this disk, so `ReadinessLog`
  // only covers the wait for that. A single-node store has no such wait, and a server with the option `discover`
  // (`instances`) logs the wait by itself.
  const logsAllItself = application.logsReadiness && (isAlone(options) || instances !== undefined);
  if (!logsAllItself) troubleLogs.push(opened.keep(new ReadinessLog(() => readinessToLog(assembly), report)));
  slowdowns.start();
  const explain = (error: Error): Error => explainDamage(error, dataDirectory, application.store);
  const isRoutineEnd = application.isRoutineEnd?.bind(application);
  const server = new RunningServer({
    ...assembly,
    host,
    page,
    storage,
    loop,
    discovery,
    troubleLogs,
    explain,
    isRoutineEnd,
  });
  void server.ended.then(() => assembly.security.tls?.close());
  events.writeTo(log, options.logger);
  server.awaitAtStop(log.closed);
  failWhenOpenedElsewhere(server, storage);
  if (isAlone(options)) await failWhenDisplaced(server, dataDirectory, checkPlaceFor(diskIo));
  // A peer may know that this disk has lost writes, so wait until each has been tried, for at most `judgedWithinMs`,
  // before this server votes or serves.
  await Promise.race([links.tried(), server.ended, realTime.sleep(judgedWithinMs, { ref: false })]);
  if (wasOutvoted) await Promise.race([server.ended, realTime.sleep(outvotedWaitMs, { ref: false })]);
  if (server.failed) return server;
  links.hold(false);
  application.door.open(loop);
  application.started?.();
  void serveWhenReady(host, assembly);
  announce(server.address, assembly);
  return server;
}

/** Starts to look for the cluster. Undefined for an application whose members are all in its configuration. */
function startDiscovery<P extends ServedProtocol>(
  options: ServerOptions,
  assembly: Assembly<P>,
  { discoverInstances, Discovery }: GrpcModules,
): Discovery | ServerDiscovery | undefined {
  const { cluster } = options;
  const { join, instances } = assembly.application.dynamic ?? {};
  if (!join) return undefined;
  const parts = { ...assembly, cluster: cluster.id, tls: assembly.security.tls };
  if (instances) return assembly.instanceDiscovery.start((signal) => discoverInstances(instances, parts, signal));
  const joiner = { address: cluster.servers.find(({ id }) => id === options.id)!.address, showsLog: showsLog(options) };
  const discovery = new Discovery(join, parts, joiner);
  assembly.monitor.joinProblems = () => discovery.problems;
  return discovery;
}

/**
 * Returns the status for `ReadinessLog`. Reports no problem while the application logs its own, so that none is logged
 * twice.
 */
async function readinessToLog<P extends ServedProtocol>({ application, monitor }: Assembly<P>): Promise<Readiness> {
  const isLogged = application.logsReadiness && (await application.ready().catch(() => false));
  return isLogged ? { peers: [] } : monitor.observe();
}

/**
 * Fails a single-node store's server as soon as its store is moved or deleted, and not only at its next write. Such a
 * server has no peer port and no peers, so nothing else would keep it from serving beside a second one on a new store
 * at the same path.
 */
async function failWhenDisplaced(server: RunningServer, dataDirectory: string, checksOn: CheckPlace): Promise<void> {
  const directory = storeIn(dataDirectory);
  const fail = (problem: string): void =>
    server.fail(new DataDirectoryError('storage_failed', `the store in ${directory} ${problem}`));
  const onChange = (displacement: Displacement | undefined): void => {
    const advice = 'Keep the data directory outside the folders that a deployment replaces';
    if (displacement) fail(`was ${displacement} while it was in use. ${advice}`);
  };
  try {
    const watch = await StoreWatch.start({ directory, holdsLock: true, checksOn, onChange });
    watch.setPolling(true);
    server.awaitAtStop(server.ended.then(() => watch.close()));
  } catch (error) {
    fail(`cannot be watched: ${(error as Error).message}`);
  }
}

/** Without this, a server that has nothing to write would go on answering reads from a store that is no longer its own. */
function failWhenOpenedElsewhere(server: RunningServer, storage: LevelStorage): void {
  // A disk that hangs must not collect checks, which would fill Node's thread pool.
  let checking: Promise<void> | undefined;
  const stopChecks = pollInBackground(ownerCheckMs, () => {
    checking ??= storage
      .requireOnlyOwner()
      .catch((error: Error) => server.fail(error))
      .finally(() => (checking = undefined));
  });
  void server.ended.then(stopChecks);
}

/** Whether no other server is known or expected that could fill an empty store. */
function isSingleNode<P extends ServedProtocol>(options: ServerOptions, { application }: Assembly<P>): boolean {
  const { join = [], instances } = application.dynamic ?? {};
  const findsPeers = join.length > 0 || instances !== undefined;
  return isAlone(options) || (options.cluster.servers.length === 1 && !findsPeers);
}

/**
 * Warns if a store that has just been created replaces one that was deleted. The log file is created only after the
 * store, by the process that holds it, so a log that is there already was written beside an earlier store. Other files
 * prove nothing: workers that race for a new directory make the folder `shared` first, and a program may keep its own
 * files there.
 */
function warnIfStoreWasDeleted(options: ServerOptions, events: EventLog): void {
  const { dataDirectory } = options;
  if (!existsSync(logIn(dataDirectory))) return;
  const message =
    `the store in ${storeIn(dataDirectory)} starts empty, although server.log shows that there was one before. Its data is ` +
    'gone, so finished jobs can run again and tokens can repeat. If that is not intended, stop all its processes, and put ' +
    'the old folder back or restore a backup';
  events.add('warn', 'store-starts-empty', message);
  if (!showsLog(options)) process.emitWarning(message, { code: 'SYNOD_STORE_STARTS_EMPTY' });
}

/** Whether the log goes anywhere but to its file. */
function showsLog({ logger, console }: ServerOptions): boolean {
  return Boolean(logger) || Boolean(console);
}

/**
 * Warns once if the storage has repaired records whose old values LevelDB had brought back. The server may have acted
 * on those values before the repair.
 */
function warnOfMendedKeys(storage: LevelStorage, events: EventLog, runsAlone: boolean): void {
  const { mended } = storage;
  if (mended.isReported) return;
  const what = 'under an earlier release, LevelDB had brought back old values of records in this store';
  const toBeSure = runsAlone ? 'check its data, or restore a backup' : 'treat its disk as lost to be sure';
  const advice = `They have their newest values again. If the server ran in between, ${toBeSure}`;
  events.add('warn', 'store-mended', `${what}. ${advice}`, { keys: mended.keys.join(' ') });
}

/** Stands in for the peer port of a single-node store. Closing a real port closes the links too. */
function withoutPort<P extends ServedProtocol>({ links }: Assembly<P>): Host {
  return { address: 'no peer port', setServing() {}, close: async () => links.close() };
}

async function listen<P extends ServedProtocol>(
  { cluster, listen, allowFaults = false }: ServerOptions,
  own: ClusterServer,
  { links, application, node, admin, metrics, backlog, security, events, audit, roleOf }: Assembly<P>,
  { adminService, GrpcHost, nodeService }: GrpcModules,
): Promise<GrpcHost> {
  const host = await GrpcHost.listen({
    address: listen ?? own.address,
    services: [links.service, nodeService(node), ...application.services, adminService(admin, { allowFaults })],
    cluster: cluster.id,
    server: own.id,
    calls: metrics,
    backlog,
    ...security,
    report: (...event) => events.add(...event),
    access: { roleOf, audit },
  });
  if (!security.tls) warnOfPlainText(host, events);
  warnOfHttp2Abort(host, events);
  host.setServing(false);
  return host;
}

function openPage<P extends ServedProtocol>(
  address: string,
  dataDirectory: string,
  { server, metrics, application, links, monitor, events, security }: Assembly<P>,
): Promise<HealthPage> {
  const directorySize = new DirectorySize(dataDirectory);
  return HealthPage.listen(address, {
    async metrics() {
      const [observation, ofDirectory] = await Promise.all([monitor.observe(), directorySize.metrics()]);
      const ofStatus = statusMetrics(server, observation, application.gauges?.());
      return metrics.prometheus([
        ...ofStatus,
        ...certificateMetrics(security.tls),
        ...ofDirectory,
        buildMetric(),
        ...processMetrics(),
      ]);
    },
    status: () => monitor.observe(),
    ready: () => application.ready(),
    missing: () => links.missing,
    report: (...event) => events.add(...event),
  });
}

/** Recovers the machine from the store, and links it to its peers. */
async function recover<P extends ServedProtocol>(
  { allowFaults, dataDirectory }: ServerOptions,
  { server, application, links, failpoints, trace, metrics }: Assembly<P>,
  storage: Storage,
  onFatal: (error: Error) => void,
): Promise<NodeLoop<P>> {
  return NodeLoop.open<P>({
    self: server,
    definition: application.definition,
    storage,
    transport: links,
    clock: systemClock,
    observer: new ServerObserver<P>(metrics, trace, application.observer),
    failpoints: allowFaults ? failpoints : undefined,
    onFatal,
  }).catch((error: unknown) => {
    throw refusedByStore(error, dataDirectory, application.store);
  });
}

/**
 * Sets gRPC's health service to serving once `GET /health` would succeed. Readiness is not checked again after that.
 */
async function serveWhenReady<P extends ServedProtocol>(
  host: Host,
  { application, links }: Assembly<P>,
): Promise<void> {
  const { door } = application;
  while (!door.refusal) {
    const isReady = await application.ready().catch(() => false);
    if (isReady && !door.refusal) {
      links.health.setServing(true);
      return host.setServing(true);
    }
    await realTime.sleep(readyStepMs, { ref: false });
  }
}

/** Logs what was recovered. If the server fails first, `ended` reports why. */
function announce<P extends ServedProtocol>(address: string, { application, events }: Assembly<P>): void {
  application.recovered().then(
    ({ text, fields }) =>
      events.add('info', 'server-started', `serving on ${address}: ${text}`, { address, ...fields }),
    () => {},
  );
}
