import { readFileSync } from 'node:fs';
import { SynodError } from '@synod/kernel';
import { setDefaultTls } from '@synod/rpc/internal/connection/call-options';
import { checkTls, type TlsOptions } from '@synod/rpc/internal/tls/tls-source';

/** Paths of the PEM files with which `synod` connects. */
export interface TlsFiles {
  readonly ca?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

let given: TlsFiles = {};
let remote: TlsFiles | undefined;
const local = new Map<string, TlsOptions>();

/**
 * Sets the certificates of all connections of this process. With `isRemote` false they are only kept for `givenTls`.
 * Throws `SynodError` `config` or `invalid_argument`.
 */
export function useTls(files: TlsFiles, isRemote: boolean): void {
  given = files;
  local.clear();
  remote = isRemote ? files : undefined;
  const options = remote && tlsOptionsOf(remote);
  setDefaultTls((address) => local.get(address) ?? options);
}

/** The files for a running cluster, to pass on to a child process. */
export function remoteTls(): TlsFiles {
  return remote ?? {};
}

/** The files that `useTls` was given, whether or not they are for a running cluster. */
export function givenTls(): TlsFiles {
  return given;
}

/** Sets the certificates for servers that this process starts. From then on, it connects to any other without TLS. */
export function useTlsAt(addresses: readonly string[], options: TlsOptions): void {
  for (const address of addresses) local.set(address, options);
  setDefaultTls((address) => local.get(address));
}

/** The files are read again for every new connection, so that a long session outlives a certificate. */
export function tlsOptionsOf({ ca, cert, key }: TlsFiles): TlsOptions | undefined {
  if ((cert === undefined) !== (key === undefined)) {
    throw new SynodError(
      'invalid_argument',
      `the ${cert === undefined ? 'certificate' : 'key'} is missing: give both --cert and --key`,
    );
  }
  if (ca === undefined) {
    if (cert === undefined) return undefined;
    throw new SynodError('invalid_argument', '--cert needs --ca, or --config with a tls section');
  }
  const options = () => ({ ca: read(ca), cert: cert && read(cert), key: key && read(key) });
  try {
    checkTls(options);
  } catch (cause) {
    const paths: Record<string, string | undefined> = { ca, cert, key };
    const message = (cause as Error).message.replace(/tls\.(ca|cert|key)\b/g, (_, field: string) => paths[field]!);
    throw new SynodError('config', message, { cause });
  }
  return options;
}

function read(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    // Keep a key out of the logs if it was put into SYNOD_KEY in place of its path.
    if (/-----BEGIN|\n/.test(path) || path.length > 200)
      throw new SynodError('config', 'expected the path of a PEM file, not its content');
    throw new SynodError(
      'config',
      `${path}: ${code === 'ENOENT' ? 'there is no such file' : `cannot be read (${code})`}`,
    );
  }
}
