import type { X509Certificate } from 'node:crypto';
import { SynodError, type EventLevel, type NodeId } from '@synod/kernel';
import { describe, holderOf, usages, whyNotServer, whyOutOfDate } from './certificate.js';
import { loadTls, type LoadedTls, type TlsCertificates, type TlsSource } from './tls-source.js';

/** The certificates of a server. `cert` names its id and has the usages `serverAuth` and `clientAuth`. */
export interface ServerCertificates extends TlsCertificates {
  readonly cert: string | Uint8Array;
  readonly key: string | Uint8Array;
  /** `optional` also serves clients without a certificate. Peers always need one. Default `required`. */
  readonly clientCertificate?: 'required' | 'optional' | undefined;
}

/** A server's certificates, or a function that returns the current ones. It is called once a second. */
export type ServerTlsOptions = ServerCertificates | (() => ServerCertificates);

/** Receives a line for the server's log. */
export type TlsReport = (level: EventLevel, kind: string, message: string) => void;

const dayMs = 86_400_000;
const pollMs = 1_000;

/** A server's certificates for listening and dialling: checked, reloaded, and watched for their expiry. */
export class ServerTls implements TlsSource {
  readonly #read: () => ServerCertificates;
  readonly #id: NodeId;
  readonly #report: TlsReport;
  readonly #timer: NodeJS.Timeout;
  #loaded: LoadedTls;
  #isOptional: boolean;
  #problem: string | undefined;
  #warned: { readonly message: string; readonly at: number } | undefined;

  /** Throws `SynodError` `config` if the server cannot run with these certificates. */
  constructor(options: ServerTlsOptions, id: NodeId, report: TlsReport) {
    this.#read = typeof options === 'function' ? options : () => options;
    this.#id = id;
    this.#report = report;
    const given = this.#read();
    this.#loaded = this.#checked(loadTls(given));
    this.#isOptional = isOptional(given);
    if (!pathOf(this.#loaded)) report('warn', 'tls-untrusted', `${unsigned}; peers with this CA will refuse it`);
    this.#warnOfExpiry();
    this.#timer = setInterval(() => this.poll(), pollMs).unref();
  }

  get requiresClientCertificate(): boolean {
    return !this.#isOptional;
  }

  current(): LoadedTls {
    return this.#loaded;
  }

  /** Takes up changed certificates, unless they are unusable. Runs once a second. */
  poll(): void {
    try {
      this.#reload();
      this.#problem = undefined;
    } catch (error) {
      const problem = error instanceof Error ? error.message : String(error);
      const message = `cannot reload the certificates, and keeps the previous ones: ${problem}`;
      if (problem !== this.#problem) this.#report('error', 'tls-reload-failed', message);
      this.#problem = problem;
    }
    this.#warnOfExpiry();
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #reload(): void {
    const given = this.#read();
    const next = loadTls(given, this.#loaded);
    this.#isOptional = isOptional(given);
    if (next === this.#loaded) return;
    if (!pathOf(next) && pathOf(this.#loaded)) throw new SynodError('config', unsigned);
    this.#loaded = this.#checked(next);
    const until = new Date(next.chain[0]!.validTo).toISOString();
    this.#report('info', 'tls-reloaded', `reloaded the certificates; this server's is valid until ${until}`);
  }

  #checked(loaded: LoadedTls): LoadedTls {
    const [own] = loaded.chain;
    if (!own) throw new SynodError('config', 'tls.cert: is missing: a server needs cert and key');
    const legacy = own.toLegacyObject();
    const holder = holderOf(legacy);
    const outOfDate = whyOutOfDate(own.validFrom, own.validTo);
    const canDial = legacy.ext_key_usage?.includes(usages.clientAuth);
    const problem =
      whyNotServer(holder, this.#id) ??
      (outOfDate && `${describe(holder)} ${outOfDate}; issue a new one, for example with synod certs --renew`) ??
      (canDial ? undefined : `${describe(holder)} lacks the clientAuth usage, which a server needs to dial its peers`);
    if (problem !== undefined) throw new SynodError('config', `tls.cert: ${problem}`);
    return loaded;
  }

  /** Once a day in the last 30 days. Short-lived certificates are usually renewed before their last quarter. */
  #warnOfExpiry(): void {
    const now = Date.now();
    const [due] = (pathOf(this.#loaded) ?? this.#loaded.chain)
      .map((certificate) => ({ certificate, end: Date.parse(certificate.validTo) }))
      .filter(({ certificate, end }) => end - now < Math.min(30 * dayMs, (end - Date.parse(certificate.validFrom)) / 4))
      .sort((a, b) => a.end - b.end);
    if (!due) return;
    const subject = describe(holderOf(due.certificate.toLegacyObject()));
    const date = new Date(due.end).toISOString();
    const hasExpired = now > due.end;
    const message = hasExpired
      ? `${subject} expired on ${date}; new connections fail until it is renewed`
      : `${subject} expires on ${date}; renew it`;
    if (this.#warned?.message === message && now - this.#warned.at < dayMs) return;
    this.#warned = { message, at: now };
    this.#report(hasExpired ? 'error' : 'warn', hasExpired ? 'tls-expired' : 'tls-expiring', message);
  }
}

const unsigned = 'tls.cert: does not lead to a root certificate in tls.ca';

function isOptional({ clientCertificate = 'required' }: ServerCertificates): boolean {
  if (['required', 'optional'].includes(clientCertificate)) return clientCertificate === 'optional';
  throw new SynodError('config', 'tls.clientCertificate: must be required or optional');
}

const paths = new WeakMap<LoadedTls, X509Certificate[] | undefined>();

/** The certificates from a server's own to its root; undefined if there is no such path. Only for diagnosis. */
function pathOf(loaded: LoadedTls): X509Certificate[] | undefined {
  if (paths.has(loaded)) return paths.get(loaded);
  const { chain, roots } = loaded;
  // Of a CA that was renewed with the same key, the latest certificate counts.
  const issuers = [...roots, ...chain].sort((a, b) => Date.parse(b.validTo) - Date.parse(a.validTo));
  const path: X509Certificate[] = [];
  let next = chain[0];
  while (next && !path.includes(next)) {
    const last: X509Certificate = next;
    path.push(last);
    next = issuers.find((issuer) => last.checkIssued(issuer) && last.verify(issuer.publicKey));
  }
  paths.set(loaded, next && roots.includes(next) ? path : undefined);
  return paths.get(loaded);
}
