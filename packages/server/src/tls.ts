import { readFileSync } from 'node:fs';
import { tlsFilesOf } from '@synod/cluster/vocabulary';
import { SynodError } from '@synod/kernel';
import { ServerTls, type ServerCertificates } from '@synod/rpc/server';
import type { EventLog } from './observation/event-log.js';
import type { ServerOptions } from './options.js';

/**
 * The certificates of a server, from its options or else from the files that its cluster names; undefined without TLS.
 * Throws `SynodError` `config`.
 */
export function openTls({ tls, cluster, id }: ServerOptions, events: EventLog): ServerTls | undefined {
  const files = tlsFilesOf(cluster, id);
  // Reading by path every time also follows the symbolic links that Kubernetes swaps.
  const fromFiles =
    files &&
    ((): ServerCertificates => ({
      ca: read('ca', files.ca),
      cert: read('cert', files.cert),
      key: read('key', files.key),
      clientCertificate: cluster.tls?.clientCertificate,
    }));
  const options = tls === undefined ? fromFiles : tls;
  return options === undefined ? undefined : new ServerTls(options, id, (...event) => events.add(...event));
}

function read(field: string, path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw new SynodError(
      'config',
      `tls.${field}: ${path} ${code === 'ENOENT' ? 'does not exist' : `cannot be read (${code})`}`,
    );
  }
}
