import { systemClock } from '@synod/kernel';
import { buildText, ownBuild } from '@synod/kernel/internal/build-info';
import { realTime } from '@synod/kernel/internal/real-time';
import { Metrics } from '@synod/metrics';
import {
  Backlog,
  Generation,
  linkVersions,
  PeerLinks,
  RefusalLog,
  Silences,
  wholeServer,
} from '@synod/rpc/internal/server-parts';
import type { AccessControl, NodeDescription, ServerTls, Topic } from '@synod/rpc/server';
import { AuditLog } from './access/audit-log.js';
import { rolesFor } from './access/roles.js';
import type { Application, Build } from './application.js';
import { Backups } from './backups.js';
import { AdminHandler } from './handlers/admin-handler.js';
import { NodeHandler } from './handlers/node-handler.js';
import { Failpoints } from './failpoints.js';
import { isAlone } from './internal/alone.js';
import { EventLog } from './observation/event-log.js';
import type { Instruments } from './observation/instruments.js';
import { MessageTrace } from './observation/message-trace.js';
import { Monitor } from './observation/monitor.js';
import { Members } from './members.js';
import type { Opened } from './opened.js';
import { checkJoin, type ServerOptions } from './options.js';
import type { ServedProtocol } from './served-protocol.js';
import { ServerDiscovery } from './server-discovery.js';
import { openTls } from './tls.js';

/** How many completed requests the metrics keep individual records of, for the `Performance` call. */
const keepRequests = 100_000;

/** The parts of a server that can be constructed before it binds a port or opens its store. */
export interface Assembly<P extends ServedProtocol> extends Instruments {
  readonly application: Application<P>;
  readonly links: PeerLinks<P['message']>;
  /** Finds peers through the option `discover`. Started only if the application has `dynamic.instances`. */
  readonly instanceDiscovery: ServerDiscovery;
  readonly failpoints: Failpoints<P>;
  readonly trace: MessageTrace<P>;
  readonly monitor: Monitor;
  readonly node: NodeHandler;
  readonly admin: AdminHandler<P>;
  readonly backups: Backups<P>;
  readonly audit: AuditLog;
  readonly roleOf: AccessControl['roleOf'];
  readonly security: Security;
}

/** The certificates and the log of refused connections, which the gRPC listener and the links to peers share. */
interface Security {
  readonly tls: ServerTls | undefined;
  readonly refusals: RefusalLog;
}

/**
 * The callbacks through which the assembled parts end the server. Failures of the state machine or the storage are
 * reported through `NodeLoop`'s `onFatal` instead.
 */
export interface Ends {
  /** Stops the server gracefully. Called when the admin service is asked to shut it down. */
  readonly stop: () => void;
  /**
   * Fails the server. Called when a peer reports that another disk has taken this server's place in the cluster, or
   * that another process is already running under its id.
   */
  readonly replaced: (reason: string) => void;
}

/** Throws `SynodError` `config` if the application rejects the options, or a failpoint does not exist. */
export function assemble<P extends ServedProtocol>(
  options: ServerOptions,
  build: Build<P>,
  ends: Ends,
  opened: Opened,
): Assembly<P> {
  const { id: server } = options;
  const metrics = opened.keep(new Metrics({ server, now: realTime.cachedNow, keepRequests }));
  const events = new EventLog(server);
  events.add('info', 'server-starting', `starting ${buildText(ownBuild())}`, { ...ownBuild() });
  const silence: Silences = opened.keep(new Silences(systemClock, () => application.door.changes.notify('state')));
  const members = new Members(options, events);
  const roleOf = rolesFor(options, (): readonly string[] => {
    if (!application.dynamic?.instances) return members.ids;
    // Leave out the servers that were only discovered: anybody may answer at such an address, so that must not grant
    // the peer role.
    return members.addresses.map(({ id }) => id).concat(tls?.service ?? []);
  });
  const audit = new AuditLog(events);
  const instruments = { server, metrics, events, members, silence, backlog: new Backlog() };
  const application = build(instruments);
  opened.keep({ close: () => application.close?.() });
  const tls = openTls(options, events, isAlone(options) ? {} : application.dynamic?.instances);
  if (tls) opened.keep(tls);
  const security = { tls, refusals: new RefusalLog((...event) => events.add(...event)) };
  checkJoin(options, application.dynamic?.instances ? [members.ownAddress] : (application.dynamic?.join ?? []));
  const failpoints = new Failpoints<P>(application.failpointTypes, () => process.kill(process.pid, 'SIGKILL'));
  for (const text of options.failpoints ?? []) failpoints.arm(text);
  const generation = new Generation();
  const instanceDiscovery = new ServerDiscovery();
  const links = linksOf(
    options,
    application,
    instruments,
    ends.replaced,
    security,
    roleOf,
    generation,
    instanceDiscovery,
  );
  opened.keep(links);
  members.linkedBy(links);
  const backups = new Backups(application, links, generation, events);
  const admin = new AdminHandler({ backups, links, failpoints, silence, application, members, stop: ends.stop });
  const trace = new MessageTrace<P>(server, application, (message) => audibleOf(message, application, silence));
  const monitor = new Monitor(server, application, links.health, members);
  const description = (): NodeDescription => describe(options, application, members, instanceDiscovery);
  const node = new NodeHandler(description, trace.listeners, instruments, monitor);
  return {
    ...instruments,
    application,
    backups,
    links,
    instanceDiscovery,
    failpoints,
    trace,
    monitor,
    node,
    admin,
    security,
    audit,
    roleOf,
  };
}

function linksOf<P extends ServedProtocol>(
  { id, cluster, links: which }: ServerOptions,
  application: Application<P>,
  { events, silence, members }: Instruments,
  replaced: Ends['replaced'],
  security: Security,
  roleOf: AccessControl['roleOf'],
  generation: Generation,
  discovery: ServerDiscovery,
): PeerLinks<P['message']> {
  const { fingerprint, dynamic, codec } = application;
  const links = new PeerLinks<P['message']>({
    self: id,
    cluster: cluster.id,
    fingerprint,
    alternatives: application.alternativeFingerprints ?? [],
    generation,
    explainFingerprint: application.explainFingerprint?.bind(application),
    onOtherFingerprint: () => application.onOtherFingerprint?.(),
    onUnknownNode: (node) => application.onUnknownNode?.(node),
    mayHaveOtherId: (peer) => application.mayHaveOtherId?.(peer) ?? false,
    versions: {
      get min() {
        return application.oldestLinkVersion?.() ?? linkVersions.min;
      },
      max: linkVersions.max,
    },
    dynamic: dynamic && {
      address: () => members.ownAddress,
      admits: (peer) => !roleOf || roleOf({ name: security.tls?.service ?? peer, serverNames: [] })?.type === 'peer',
      accepts: (peer, founding) => !dynamic.instances || discovery.running?.accepts(peer, founding) === true,
    },
    peers: new Map(cluster.servers.map((server) => [server.id, server.address])),
    codec,
    audible: (message) => audibleOf(message, application, silence),
    isSilent: () => silence.mutes(wholeServer),
    replaced,
    ...security,
    report: ({ level, kind, message, ...fields }) => events.add(level, kind, message, fields),
  });
  if (which === 'none') links.setLinks([]);
  return links;
}

/**
 * Returns the part of a peer message that may be sent despite the silences that the admin service has injected, or
 * undefined if none.
 */
function audibleOf<P extends ServedProtocol>(
  message: P['message'],
  { audiblePart = unlessSilent }: Application<P>,
  silence: Instruments['silence'],
): P['message'] | undefined {
  return silence.isEmpty ? message : audiblePart(message, (topic) => silence.mutes(topic));
}

function unlessSilent<M>(message: M, mutes: (topic: Topic) => boolean): M | undefined {
  return mutes(wholeServer) ? undefined : message;
}

function describe<P extends ServedProtocol>(
  { id: server, cluster }: ServerOptions,
  { services }: Application<P>,
  { addresses, acquaintances, disk }: Members,
  { running: discovery }: ServerDiscovery,
): NodeDescription {
  return {
    cluster: cluster.id,
    server,
    servers: discovery?.namesAcquaintances ? [...addresses, ...acquaintances] : addresses,
    services: services.map(({ name }) => name),
    disk: disk?.identity ?? '',
    waits: disk?.waits ?? false,
    since: disk?.since ?? 0,
    build: ownBuild(),
    ...(discovery && { instance: discovery.description }),
  };
}
