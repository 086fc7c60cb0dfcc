import 'reflect-metadata';
import {
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  randomBytes,
  webcrypto,
  X509Certificate,
  type KeyObject,
} from 'node:crypto';
import { isIP } from 'node:net';
import * as x509 from '@peculiar/x509';
import { SynodError } from '@synod/kernel';
import { serverUnit } from '@synod/transport/client';

const dayMs = 86_400_000;
const caDays = 3650;
/** Certificates are valid from an hour ago, for machines whose clocks are behind. */
const skewMs = 3_600_000;
const curves: Readonly<Record<string, string>> = { prime256v1: 'P-256', secp384r1: 'P-384', secp521r1: 'P-521' };
const algorithms: Readonly<Record<string, { name: string; hash?: string }>> = {
  rsa: { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-256' },
  ed25519: { name: 'Ed25519' },
};

/** The server or client that a certificate is issued to. */
export interface Subject {
  readonly name: string;
  /** The DNS names and IP addresses of a server; absent for a client. */
  readonly hosts?: readonly string[];
}

/** A new private key (ECDSA, P-256) as PEM. */
export function newKey(): string {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  return privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
}

/** The self-signed certificate of a new CA with this key, as PEM. */
export async function newCa(key: string): Promise<string> {
  const name = nameOf(`Synod CA ${randomBytes(4).toString('hex')}`);
  const publicKey = publicKeyOf(key);
  const certificate = await x509.X509CertificateGenerator.create({
    ...{ subject: name, issuer: name, publicKey, ...validity(caDays), ...(await signerOf(createPrivateKey(key))) },
    extensions: [
      new x509.BasicConstraintsExtension(true, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
    ],
  });
  return `${certificate.toString('pem')}\n`;
}

/** A CA that issues certificates. */
export class Authority {
  readonly #key: KeyObject;
  readonly #certificate: x509.X509Certificate;
  /** What follows an issued certificate in its file: the CA's own, if it is an intermediate. */
  readonly #chain: string;

  /** `certificates` may hold several CAs. Throws `SynodError` `config` if none is usable with this key. */
  constructor(certificates: string, key: string) {
    this.#key = createPrivateKey(key);
    const own = (certificates.match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g) ?? [])
      .map((pem) => new X509Certificate(pem))
      .filter((one) => one.ca && one.checkPrivateKey(this.#key))
      .sort((a, b) => Date.parse(b.validTo) - Date.parse(a.validTo))[0];
    if (!own) throw new SynodError('config', 'ca.key does not belong to any CA certificate in ca.pem');
    this.#certificate = new x509.X509Certificate(new Uint8Array(own.raw));
    this.#chain = own.checkIssued(own) ? '' : own.toString();
    const { notAfter } = this.#certificate;
    if (notAfter.getTime() < Date.now()) {
      throw new SynodError(
        'config',
        `the CA expired on ${notAfter.toISOString()}; make a new one in an empty directory`,
      );
    }
  }

  /** Returns the certificate for this key as PEM, and its end, which is never after that of the CA. */
  async issue({ name, hosts }: Subject, key: string, days: number): Promise<{ pem: string; notAfter: Date }> {
    const { serverAuth, clientAuth } = x509.ExtendedKeyUsage;
    const publicKey = publicKeyOf(key);
    const extensions: x509.Extension[] = [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension(hosts ? [serverAuth, clientAuth] : [clientAuth]),
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
    ];
    const issuerId = this.#certificate.getExtension(x509.SubjectKeyIdentifierExtension)?.keyId;
    if (issuerId) extensions.push(new x509.AuthorityKeyIdentifierExtension(issuerId));
    const names = hosts?.map((value) => ({ type: isIP(value) ? ('ip' as const) : ('dns' as const), value }));
    if (names) extensions.push(new x509.SubjectAlternativeNameExtension(names));
    const certificate = await x509.X509CertificateGenerator.create({
      ...{ subject: nameOf(name, hosts && serverUnit), issuer: this.#certificate.subjectName, publicKey, extensions },
      ...validity(days, this.#certificate.notAfter),
      ...(await signerOf(this.#key)),
    });
    return { pem: `${certificate.toString('pem')}\n${this.#chain}`, notAfter: certificate.notAfter };
  }
}

/** The DNS names and IP addresses in a certificate, and its role. Without an extended key usage it has either role. */
export function readIssued(pem: string): { hosts: string[]; role?: 'server' | 'client' } {
  const certificate = new x509.X509Certificate(new Uint8Array(new X509Certificate(pem).raw));
  const usages = certificate.getExtension(x509.ExtendedKeyUsageExtension)?.usages;
  const names = certificate.getExtension(x509.SubjectAlternativeNameExtension)?.names.items ?? [];
  return {
    hosts: names.filter(({ type }) => type === 'dns' || type === 'ip').map(({ value }) => value),
    role: usages && (usages.includes(x509.ExtendedKeyUsage.serverAuth) ? 'server' : 'client'),
  };
}

/** Values are given with their type, or the library would interpret quotes and a leading `#`. */
function nameOf(commonName: string, unit?: string): x509.Name {
  const parts: x509.JsonNameParams = [{ CN: [{ utf8String: commonName }] }];
  if (unit !== undefined) parts.unshift({ OU: [{ utf8String: unit }] });
  return new x509.Name(parts);
}

function validity(days: number, latest?: Date): { notBefore: Date; notAfter: Date } {
  const now = Date.now();
  const notAfter = new Date(Math.min(now + days * dayMs, latest?.getTime() ?? Infinity));
  return { notBefore: new Date(now - skewMs), notAfter };
}

function publicKeyOf(key: string): x509.PublicKey {
  return new x509.PublicKey(new Uint8Array(createPublicKey(key).export({ type: 'spki', format: 'der' })));
}

async function signerOf(key: KeyObject) {
  const namedCurve = curves[key.asymmetricKeyDetails?.namedCurve ?? ''];
  const signingAlgorithm = namedCurve
    ? { name: 'ECDSA', namedCurve, hash: 'SHA-256' }
    : algorithms[key.asymmetricKeyType ?? ''];
  if (!signingAlgorithm) {
    throw new SynodError('config', 'ca.key must be an RSA or Ed25519 key, or an EC key on P-256, P-384 or P-521');
  }
  const bytes = key.export({ type: 'pkcs8', format: 'der' });
  const signingKey = await webcrypto.subtle.importKey('pkcs8', bytes, signingAlgorithm, false, ['sign']);
  return { signingKey, signingAlgorithm };
}
