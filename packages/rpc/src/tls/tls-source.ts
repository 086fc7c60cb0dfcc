import { createPrivateKey, X509Certificate, type KeyObject } from 'node:crypto';
import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
import { SynodError } from '@synod/kernel';

/** The certificates of one end of a connection. Each is PEM, as text or bytes, and not a path. */
export interface TlsCertificates {
  /** The root certificates that the other end's certificate must lead to. */
  readonly ca: string | Uint8Array;
  /** This end's certificate, followed by any intermediates. */
  readonly cert?: string | Uint8Array | undefined;
  /** The private key of `cert`, without a passphrase. */
  readonly key?: string | Uint8Array | undefined;
}

/** A client's certificates, or a function that returns the current ones. It is called for every new connection. */
export type TlsOptions = TlsCertificates | (() => TlsCertificates);

/** Certificates that were checked to fit together. */
export interface LoadedTls {
  readonly pem: { readonly ca: string; readonly cert?: string; readonly key?: string };
  readonly roots: readonly X509Certificate[];
  /** This end's certificate first; empty without one. */
  readonly chain: readonly X509Certificate[];
  readonly context: SecureContext;
}

/** Where connections get their certificates. */
export interface TlsSource {
  current(): LoadedTls;
  /**
   * True once a server has been verified with these certificates. A later failure is then blamed on one server, and not
   * on the certificates.
   */
  hasWorked?: boolean;
}

/** Returns `previous` if nothing has changed. Throws `SynodError` `config`, whose message never holds a key. */
export function loadTls(given: TlsCertificates, previous?: LoadedTls): LoadedTls {
  if (typeof given !== 'object' || (given as unknown) === null || given instanceof Promise) {
    throw new SynodError('config', 'tls: must be { ca, cert, key }, or a synchronous function that returns that');
  }
  const [ca, cert, key] = (['ca', 'cert', 'key'] as const).map((field) => textOf(given[field], field));
  if (ca === undefined) throw new SynodError('config', 'tls.ca: is missing');
  if (previous?.pem.ca === ca && previous.pem.cert === cert && previous.pem.key === key) return previous;
  if ((cert === undefined) !== (key === undefined)) {
    throw new SynodError('config', `tls.${cert === undefined ? 'cert' : 'key'}: is missing: give both cert and key`);
  }
  const roots = parseCertificates(ca, 'tls.ca');
  const chain = cert === undefined ? [] : parseCertificates(cert, 'tls.cert');
  if (key !== undefined && !chain[0]?.checkPrivateKey(parseKey(key))) {
    throw new SynodError('config', 'tls.key: does not belong to the certificate in tls.cert');
  }
  try {
    const pem = { ca, cert, key };
    return { pem, roots, chain, context: createSecureContext(contextOptions(pem)) };
  } catch (cause) {
    throw new SynodError('config', `tls: OpenSSL refuses the certificates: ${(cause as Error).message}`, { cause });
  }
}

/**
 * Builds the options for OpenSSL. They hold only the certificates that `loadTls` has read, because OpenSSL ignores
 * everything after a damaged PEM block.
 */
export function contextOptions({ ca, cert, key }: LoadedTls['pem']): SecureContextOptions {
  return {
    ca: certificatesIn(ca).join('\n'),
    cert: cert && certificatesIn(cert).join('\n'),
    key: key && tidy(key),
    minVersion: 'TLSv1.2',
  };
}

const sources = new WeakMap<TlsOptions, TlsSource>();

/**
 * Returns the source of certificates that all connections with these options share. Throws `SynodError` `config` if the
 * options cannot be used when the source is created.
 */
export function sourceOf(options: TlsOptions | TlsSource): TlsSource {
  if (isSource(options)) return options;
  const known = sources.get(options);
  if (known) return known;
  const read = typeof options === 'function' ? options : () => options;
  let loaded = loadTls(read());
  const current = (): LoadedTls => {
    try {
      loaded = loadTls(read(), loaded);
    } catch {
      // While the files are being replaced, they may not match each other. The last valid ones stay in use.
    }
    return loaded;
  };
  const source = { current };
  sources.set(options, source);
  return source;
}

/** Throws `SynodError` `config` if a client cannot connect with these certificates. */
export function checkTls(options: TlsOptions): void {
  sourceOf(options);
}

function isSource(options: unknown): options is TlsSource {
  return typeof options === 'object' && options !== null && 'current' in options;
}

function textOf(value: unknown, field: string): string | undefined {
  if (value === undefined || typeof value === 'string') return value;
  if (value instanceof Uint8Array) return Buffer.from(value).toString();
  throw new SynodError('config', `tls.${field}: must be PEM as text or bytes, got ${typeof value}`);
}

/** Puts each PEM marker at the start of a line. Files that are joined without a final newline have two on one line. */
function tidy(pem: string): string {
  return pem.replace(/(-----END [A-Z0-9 ]+-----)(?=.)/g, '$1\n').replace(/^[ \t\uFEFF]+/gm, '');
}

function certificatesIn(pem: string): string[] {
  return tidy(pem)
    .split(/^(?=-----BEGIN )/m)
    .filter((block) => /^-----BEGIN (TRUSTED |X509 )?CERTIFICATE-----/.test(block));
}

/** Returns at least one certificate. Throws `SynodError` `config`, which names `field`. */
function parseCertificates(pem: string, field: string): X509Certificate[] {
  const blocks = certificatesIn(pem);
  if (blocks.length === 0)
    throw new SynodError('config', `${field}: expected PEM text with -----BEGIN CERTIFICATE-----`);
  try {
    return blocks.map((block) => new X509Certificate(block));
  } catch (cause) {
    throw new SynodError('config', `${field}: a certificate is damaged or incomplete`, { cause });
  }
}

function parseKey(pem: string): KeyObject {
  const problem = 'tls.key: expected a complete private key in PEM, without a passphrase';
  // OpenSSL would ask for the passphrase on the terminal.
  if (/BEGIN ENCRYPTED|Proc-Type:.*ENCRYPTED/.test(pem)) throw new SynodError('config', problem);
  try {
    return createPrivateKey(tidy(pem));
  } catch {
    throw new SynodError('config', problem);
  }
}
