import type { X509Certificate } from 'node:crypto';
import type { PeerCertificate } from 'node:tls';
import { fieldsOf } from './certificate-fields.js';

const serverAuth = '1.3.6.1.5.5.7.3.1';

/** The organizational unit of a certificate that clients accept as a server's at any address. */
export const serverUnit = 'Synod server';

/** The names in a certificate. */
export interface Holder {
  /** The only common name, or else the first DNS name of a certificate that lists the `serverAuth` usage. */
  readonly name: string | undefined;
  /**
   * The DNS names. The field is absent if the extended key usage excludes `serverAuth`, as in a client's certificate.
   */
  readonly serverNames?: readonly string[];
  /** The DNS names and URIs of a certificate without a `name`. Absent if there is a name, or no certificate. */
  readonly altNames?: readonly string[];
}

/** Reads the names in a certificate. */
export function holderOf({ subject, subjectaltname = '', ext_key_usage: usages }: PeerCertificate): Holder {
  const dnsNames = altNamesOf(subjectaltname, 'DNS:');
  const isServer = usages?.includes(serverAuth);
  // Several common names, which arrive as an array, are all ignored, because an issuer may have checked only one.
  const common: unknown = subject.CN;
  const name = (typeof common === 'string' && common) || (isServer ? dnsNames[0] : undefined);
  // A certificate without the extension may be used for any purpose (RFC 5280, 4.2.1.12).
  const holder = { name, ...((isServer ?? true) && { serverNames: dnsNames }) };
  if (name !== undefined) return holder;
  // Only URIs with a colon and DNS names without one are kept, so that neither type can pass for the other.
  const uris = altNamesOf(subjectaltname, 'URI:').filter((uri) => uri.includes(':'));
  return { ...holder, altNames: [...dnsNames.filter((dns) => !dns.includes(':')), ...uris] };
}

/**
 * Returns the alternative names of one type from Node's list. Node writes a name with special characters as a JSON
 * string, in which commas are escaped, so the list can be split at commas.
 */
function altNamesOf(list: string, prefix: string): string[] {
  return list
    .split(', ')
    .filter((entry) => entry.startsWith(prefix))
    .map((entry) => entry.slice(prefix.length))
    .map((name) => (name.startsWith('"') ? (JSON.parse(name) as string) : name));
}

/** Whether a certificate is a server's and has this id as its common name or as a DNS name. Wildcards never match. */
export function namesServer({ name, serverNames }: Holder, id: string): boolean {
  if (!serverNames) return false;
  return name === id || serverNames.some((dns) => dns.toLowerCase() === id.toLowerCase());
}

/**
 * Returns why a certificate does not belong to the server `id`, or undefined if it does. Without `id`, any server's
 * certificate passes.
 */
export function whyNotServer(holder: Holder, id?: string): string | undefined {
  if (!holder.serverNames) return `${describe(holder)} is not a server's: it lacks the serverAuth usage`;
  if (id === undefined || namesServer(holder, id)) return undefined;
  return `${describe(holder)} does not name server ${JSON.stringify(id.slice(0, 64))}`;
}

/** Names a certificate in an error message or a log line. */
export function describe(holder: Holder): string {
  const name = holder.name ?? holder.altNames?.[0];
  return name === undefined ? 'the certificate' : `the certificate of ${JSON.stringify(name.slice(0, 64))}`;
}

/** Why a certificate is not valid at this time, as the end of a sentence; undefined if it is. */
export function whyOutOfDate(validFrom: string, validTo: string): string | undefined {
  if (Date.now() > Date.parse(validTo)) return `expired on ${new Date(validTo).toISOString()}`;
  if (Date.now() < Date.parse(validFrom)) return `is not valid before ${new Date(validFrom).toISOString()}`;
  return undefined;
}

/**
 * Explains why OpenSSL has refused the other end's certificate. `verdict` is OpenSSL's code, `verifier` names the side
 * that refuses, and `authorities` are the CAs that it knows. If an issuer is out of date, the code does not say which
 * one, so the text names up to three of the CAs that are out of date.
 */
export function whyUntrusted(
  verdict: unknown,
  certificate: PeerCertificate,
  verifier: string,
  authorities: readonly X509Certificate[],
): string {
  const code = String(verdict);
  const subject = describe(holderOf(certificate));
  if (code === 'CERT_HAS_EXPIRED' || code === 'CERT_NOT_YET_VALID') {
    const own = whyOutOfDate(certificate.valid_from, certificate.valid_to);
    if (own !== undefined) return `${subject} ${own}`;
    const dates = authorities.map(fieldsOf).flatMap((issuer) => {
      const problem = whyOutOfDate(issuer.valid_from, issuer.valid_to);
      return problem === undefined ? [] : [`${describe(holderOf(issuer))} ${problem}`];
    });
    return [`${subject} has an issuer whose certificate is expired or not valid yet`, ...dates.slice(0, 3)].join('; ');
  }
  if (code === 'INVALID_PURPOSE') {
    return `${subject} lacks a key usage: servers need serverAuth and clientAuth, clients need clientAuth`;
  }
  return isUnknownIssuer(code)
    ? `${subject} is not signed by a CA that ${verifier} trusts`
    : `${subject} is not valid (${code})`;
}

/** Whether OpenSSL's verdict says that a certificate does not lead to a trusted root. */
export function isUnknownIssuer(verdict: string | undefined): boolean {
  return /ISSUER|SELF_SIGNED|SIGNATURE/.test(verdict ?? '');
}
