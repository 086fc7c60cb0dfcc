import { tlsFilesOf } from '@synod/cluster/vocabulary';
import { ServerTls } from '@synod/rpc/internal/server-parts';
import type { GrpcHost, ServerCertificates } from '@synod/rpc/server';
import type { Instances } from './application.js';
import { readCertificates } from './internal/certificate-files.js';
import type { EventLog } from './observation/event-log.js';
import type { ServerOptions } from './options.js';

/**
 * The certificates of a server, from its options or else from the files that its cluster names; undefined without TLS.
 * Throws `SynodError` `config`.
 */
export function openTls(
  { tls, cluster, id }: ServerOptions,
  events: EventLog,
  shared?: Pick<Instances, 'name'>,
): ServerTls | undefined {
  const options = tls === undefined ? certificatesOf(cluster, id) : tls;
  return options === undefined ? undefined : new ServerTls(options, id, (...event) => events.add(...event), shared);
}

/** Returns a function that reads the files which the cluster names for a server; undefined without TLS. */
export function certificatesOf(cluster: ServerOptions['cluster'], id: string): (() => ServerCertificates) | undefined {
  const files = tlsFilesOf(cluster, id);
  // Read the files by path each time, because Kubernetes renews mounted certificates by swapping symbolic links.
  return files && (() => ({ ...readCertificates(files), clientCertificate: cluster.tls?.clientCertificate }));
}

/** Logs `tls-off` unless the host listens on a loopback address. Call this only for a host without TLS. */
export function warnOfPlainText(host: GrpcHost, events: Pick<EventLog, 'add'>): void {
  if (host.isLoopback) return;
  const risk = 'anybody who can reach this port can read and change all data; see synod init and the tls option';
  events.add('warn', 'tls-off', `listening on ${host.address} without TLS: ${risk}`);
}
