import type { NodeId } from '@synod/kernel';
import type { Cluster } from './cluster.js';

/** The paths of a server's CA, certificate and key; undefined if the cluster has no TLS. */
export function tlsFilesOf(
  { tls, servers }: Pick<Cluster, 'tls' | 'servers'>,
  id: NodeId,
): { readonly ca: string; readonly cert: string; readonly key: string } | undefined {
  if (!tls) return undefined;
  const { cert = '', key = '' } = servers.find((server) => server.id === id)?.tls ?? tls;
  return { ca: tls.ca, cert: cert.replaceAll('{id}', () => id), key: key.replaceAll('{id}', () => id) };
}
