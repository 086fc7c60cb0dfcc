import { randomBytes, sign, type KeyObject } from 'node:crypto';

const attributes = { CN: '550403', O: '55040a', OU: '55040b' };
const altNameTags = { DNS: 0x82, URI: 0x86, IP: 0x87 };
const purposes = { serverAuth: '2b06010505070301', clientAuth: '2b06010505070302', any: '551d2500' };

/** A distinguished name. An array is a repeated attribute. */
export type Name = Partial<Record<keyof typeof attributes, string | readonly string[]>>;

/** What a certificate says. An extension that is not given is left out. */
export interface CertificateContent {
  readonly subject: Name;
  readonly isCa?: boolean;
  readonly usages?: readonly (keyof typeof purposes)[];
  /** The subject alternative names. An IP address must be IPv4. */
  readonly altNames?: readonly (readonly [type: keyof typeof altNameTags, value: string])[];
  /** Unix milliseconds. Default: an hour ago, and in a year. */
  readonly notBefore?: number;
  readonly notAfter?: number;
}

const hex = (text: string): Buffer => Buffer.from(text, 'hex');
const sequence = (...parts: Buffer[]): Buffer => der(0x30, ...parts);
const oid = (encoded: string): Buffer => der(0x06, hex(encoded));
const extension = (id: string, ...values: Buffer[]): Buffer => sequence(oid(id), der(0x04, sequence(...values)));
const ecdsaWithSha256 = sequence(oid('2a8648ce3d040302'));

/** A certificate for a public key, as PEM. The issuer's private key is an EC key. */
export function writeCertificate(
  content: CertificateContent,
  key: KeyObject,
  issuer: { readonly subject: Name; readonly privateKey: KeyObject },
): string {
  const { notBefore = Date.now() - 3_600_000, notAfter = Date.now() + 365 * 86_400_000 } = content;
  const body = sequence(
    hex('a003020102'), // version 3
    der(0x02, hex('01'), randomBytes(8)),
    ecdsaWithSha256,
    nameOf(issuer.subject),
    sequence(timeOf(notBefore), timeOf(notAfter)),
    nameOf(content.subject),
    key.export({ type: 'spki', format: 'der' }),
    der(0xa3, sequence(...extensionsOf(content))),
  );
  const signed = sequence(body, ecdsaWithSha256, der(0x03, hex('00'), sign('sha256', body, issuer.privateKey)));
  const lines = signed.toString('base64').replace(/.{1,64}/g, '$&\n');
  return `-----BEGIN CERTIFICATE-----\n${lines}-----END CERTIFICATE-----\n`;
}

function extensionsOf({ isCa, usages, altNames }: CertificateContent): Buffer[] {
  const extensions = [extension('551d13', hex(isCa ? '0101ff' : ''))];
  if (usages) extensions.push(extension('551d25', ...usages.map((usage) => oid(purposes[usage]))));
  const names = altNames?.map(([type, value]) =>
    der(altNameTags[type], type === 'IP' ? Buffer.from(value.split('.').map(Number)) : Buffer.from(value)),
  );
  if (names) extensions.push(extension('551d11', ...names));
  return extensions;
}

function der(tag: number, ...parts: Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  const { length } = content;
  const size = length < 128 ? [length] : length < 256 ? [0x81, length] : [0x82, length >> 8, length & 255];
  return Buffer.concat([Buffer.from([tag, ...size]), content]);
}

function nameOf(name: Name): Buffer {
  const parts = Object.entries(attributes).flatMap(([type, id]) =>
    [name[type as keyof Name] ?? []].flat().map((value) => der(0x31, sequence(oid(id), der(0x0c, Buffer.from(value))))),
  );
  return sequence(...parts);
}

function timeOf(ms: number): Buffer {
  return der(0x18, Buffer.from(new Date(ms).toISOString().replace(/[-:T]|\.\d+/g, '')));
}
