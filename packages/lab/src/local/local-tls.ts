import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Cluster } from '@synod/cluster';
import { tlsFilesOf } from '@synod/cluster/vocabulary';
import type { TlsOptions } from '@synod/transport/client';
import { givenTls, tlsOptionsOf, useTlsAt, type TlsFiles } from '@synod/transport/internal/client-tls';

export interface LocalTls {
  readonly files: TlsFiles;
  readonly options: TlsOptions;
}

/**
 * Connects to servers that this process starts as their configuration demands. Without `--cert` it uses the client
 * `admin` beside the CA, as `synod init` writes it, or else a server's certificate. Returns the files and their
 * contents, or undefined without TLS. Throws as `useTls` does.
 */
export function useLocalTls(cluster: Pick<Cluster, 'servers' | 'tls'>): LocalTls | undefined {
  const own = tlsFilesOf(cluster, cluster.servers[0]!.id);
  if (!own) return undefined;
  const given = givenTls();
  const admin = { cert: join(dirname(own.ca), 'admin.pem'), key: join(dirname(own.ca), 'admin.key') };
  const identity = (given.cert ?? given.key) !== undefined ? given : existsSync(admin.key) ? admin : own;
  const files = { ...identity, ca: own.ca };
  const options = tlsOptionsOf(files)!;
  const addresses = cluster.servers.map(({ address }) => address);
  useTlsAt(addresses, options);
  return { files, options };
}
