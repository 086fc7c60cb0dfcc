import { X509Certificate } from 'node:crypto';
import type { PeerCertificate } from 'node:tls';
import { SynodError } from '@synod/kernel';

/** The extended key usages of TLS. */
export const usages = { serverAuth: '1.3.6.1.5.5.7.3.1', clientAuth: '1.3.6.1.5.5.7.3.2' } as const;

/** The organizational unit of a certificate that clients accept as a server's at any address. */
export const serverUnit = 'Synod server';

/** Who holds a certificate. */
export interface Holder {
  /** The common name, or for a server without one its first DNS name. */
  readonly name: string | undefined;
  /** The DNS names. Absent unless the certificate has the `serverAuth` usage, so a client's has none. */
  readonly serverNames?: readonly string[];
}

/** Reads the names in a certificate. */
export function holderOf({ subject, subjectaltname = '', ext_key_usage = [] }: PeerCertificate): Holder {
  // A subject with several common names has an array here, and names nobody.
  const common: unknown = (subject as PeerCertificate['subject'] | undefined)?.CN;
  const name = typeof common === 'string' ? common : undefined;
  if (!ext_key_usage.includes(usages.serverAuth)) return { name };
  // Node escapes commas inside a name.
  const serverNames = subjectaltname.split(', ').flatMap((entry) => (entry.startsWith('DNS:') ? [entry.slice(4)] : []));
  return { name: name ?? serverNames[0], serverNames };
}

/** Whether a certificate is a server's and has this id as its common name or as a DNS name. Wildcards never match. */
export function namesServer({ name, serverNames }: Holder, id: string): boolean {
  if (!serverNames) return false;
  return name === id || serverNames.some((dns) => dns.toLowerCase() === id.toLowerCase());
}

/** Why a certificate is not that of this server, or without an id of any server; undefined if it is. */
export function whyNotServer(holder: Holder, id?: string): string | undefined {
  if (!holder.serverNames) return `${describe(holder)} is not a server's: it lacks the serverAuth usage`;
  if (id === undefined || namesServer(holder, id)) return undefined;
  return `${describe(holder)} does not name server ${JSON.stringify(id.slice(0, 64))}`;
}

/** A certificate, for messages. */
export function describe({ name }: Holder): string {
  return name === undefined ? 'the certificate' : `the certificate of ${JSON.stringify(name.slice(0, 64))}`;
}

/** Why a certificate is not valid at this time, as the end of a sentence; undefined if it is. */
export function whyOutOfDate(validFrom: string, validTo: string): string | undefined {
  if (Date.now() > Date.parse(validTo)) return `expired on ${new Date(validTo).toISOString()}`;
  if (Date.now() < Date.parse(validFrom)) return `is not valid before ${new Date(validFrom).toISOString()}`;
  return undefined;
}

/** Puts OpenSSL's verdict on the other end's certificate into words. `verifier` is the side that refuses it. */
export function whyUntrusted(verdict: unknown, certificate: PeerCertificate, verifier: string): string {
  const code = String(verdict);
  const subject = describe(holderOf(certificate));
  if (code === 'CERT_HAS_EXPIRED' || code === 'CERT_NOT_YET_VALID') {
    const own = whyOutOfDate(certificate.valid_from, certificate.valid_to);
    return `${subject} ${own ?? 'has an issuer whose certificate is expired or not valid yet'}`;
  }
  if (code === 'INVALID_PURPOSE') {
    return `${subject} lacks a key usage: servers need serverAuth and clientAuth, clients need clientAuth`;
  }
  return /ISSUER|SELF_SIGNED|SIGNATURE/.test(code)
    ? `${subject} is not signed by a CA that ${verifier} trusts`
    : `${subject} is not valid (${code})`;
}

/** All certificates in a PEM text, at least one. Throws `SynodError` `config`, which names `field`. */
export function parseCertificates(pem: string, field: string): [X509Certificate, ...X509Certificate[]] {
  const blocks = pem.split(/(?=-----BEGIN )/).filter((block) => block.startsWith('-----BEGIN CERTIFICATE-----'));
  try {
    const [first, ...rest] = blocks.map((block) => new X509Certificate(block));
    if (first) return [first, ...rest];
  } catch (cause) {
    throw new SynodError('config', `${field}: a certificate is damaged or incomplete`, { cause });
  }
  throw new SynodError('config', `${field}: expected PEM text with -----BEGIN CERTIFICATE-----`);
}
