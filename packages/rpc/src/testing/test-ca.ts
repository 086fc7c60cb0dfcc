import { generateKeyPairSync, randomBytes, sign, type KeyObject } from 'node:crypto';

/** What a test may choose about a certificate. */
export interface TestCertificateOptions {
  /** Default: `localhost`, and the address 127.0.0.1. */
  readonly dnsNames?: readonly string[];
  /** Unix milliseconds. Default: an hour ago, and in a year. */
  readonly notBefore?: number;
  readonly notAfter?: number;
  /** An RSA key instead of an EC key. */
  readonly rsa?: boolean;
}

/** PEM texts, as the `tls` options take them. */
export interface TestCertificates {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

const hex = (text: string): Buffer => Buffer.from(text, 'hex');
const sequence = (...parts: Buffer[]): Buffer => der(0x30, ...parts);
const oid = (encoded: string): Buffer => der(0x06, hex(encoded));
const extension = (id: string, value: Buffer): Buffer => sequence(oid(id), der(0x04, value));
const ecdsaWithSha256 = sequence(oid('2a8648ce3d040302'));
const [serverAuth, clientAuth] = [oid('2b06010505070301'), oid('2b06010505070302')];
const isCa = extension('551d13', sequence(hex('0101ff')));

/** A certificate authority for tests. It is synchronous, and shares no code with `synod certs`. */
export class TestCa {
  /** The root certificate. */
  readonly ca: string;
  readonly #name = `test CA ${randomBytes(4).toString('hex')}`;
  readonly #keys = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  readonly #intermediates: string;

  /** With a `parent`, it is an intermediate of that CA. */
  constructor(parent?: TestCa) {
    const own = (parent ?? this).#sign(this.#name, this.#keys.publicKey, [isCa], {});
    this.ca = parent?.ca ?? own;
    this.#intermediates = parent ? own + parent.#intermediates : '';
  }

  server(id: string, options: TestCertificateOptions = {}): TestCertificates {
    const names = (options.dnsNames ?? ['localhost']).map((name) => der(0x82, Buffer.from(name)));
    if (!options.dnsNames) names.push(der(0x87, hex('7f000001')));
    const usage = extension('551d25', sequence(serverAuth, clientAuth));
    return this.#issue(id, [usage, extension('551d11', sequence(...names))], options);
  }

  client(name: string, options: TestCertificateOptions = {}): TestCertificates {
    return this.#issue(name, [extension('551d25', sequence(clientAuth))], options);
  }

  #issue(name: string, extensions: Buffer[], options: TestCertificateOptions): TestCertificates {
    const { publicKey, privateKey } = options.rsa
      ? generateKeyPairSync('rsa', { modulusLength: 2048 })
      : generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const cert = this.#sign(name, publicKey, extensions, options) + this.#intermediates;
    return { ca: this.ca, cert, key: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString() };
  }

  #sign(name: string, key: KeyObject, extensions: Buffer[], options: TestCertificateOptions): string {
    const { notBefore = Date.now() - 3_600_000, notAfter = Date.now() + 365 * 86_400_000 } = options;
    const body = sequence(
      hex('a003020102'), // version 3
      der(0x02, hex('01'), randomBytes(8)),
      ecdsaWithSha256,
      nameOf(this.#name),
      sequence(timeOf(notBefore), timeOf(notAfter)),
      nameOf(name),
      key.export({ type: 'spki', format: 'der' }),
      der(0xa3, sequence(...extensions)),
    );
    const signed = sequence(body, ecdsaWithSha256, der(0x03, hex('00'), sign('sha256', body, this.#keys.privateKey)));
    const lines = signed.toString('base64').replace(/.{1,64}/g, '$&\n');
    return `-----BEGIN CERTIFICATE-----\n${lines}-----END CERTIFICATE-----\n`;
  }
}

function der(tag: number, ...parts: Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  const { length } = content;
  const size = length < 128 ? [length] : length < 256 ? [0x81, length] : [0x82, length >> 8, length & 255];
  return Buffer.concat([Buffer.from([tag, ...size]), content]);
}

function nameOf(commonName: string): Buffer {
  return sequence(der(0x31, sequence(oid('550403'), der(0x0c, Buffer.from(commonName)))));
}

function timeOf(ms: number): Buffer {
  return der(0x18, Buffer.from(new Date(ms).toISOString().replace(/[-:T]|\.\d+/g, '')));
}
