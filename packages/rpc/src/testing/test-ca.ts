import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { writeCertificate, type CertificateContent } from './write-certificate.js';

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

const loopback = [
  ['DNS', 'localhost'],
  ['IP', '127.0.0.1'],
] as const;

/** A certificate authority for tests. It is synchronous, and shares no code with `synod certs`. */
export class TestCa {
  /** The root certificate. */
  readonly ca: string;
  readonly #issuer = {
    subject: { CN: `test CA ${randomBytes(4).toString('hex')}` },
    ...generateKeyPairSync('ec', { namedCurve: 'P-256' }),
  };
  readonly #intermediates: string;

  /** With a `parent`, it is an intermediate of that CA. */
  constructor(parent?: TestCa) {
    const { subject, publicKey } = this.#issuer;
    const own = writeCertificate({ subject, isCa: true }, publicKey, (parent ?? this).#issuer);
    this.ca = parent?.ca ?? own;
    this.#intermediates = parent ? own + parent.#intermediates : '';
  }

  server(id: string, options: TestCertificateOptions = {}): TestCertificates {
    const altNames = options.dnsNames?.map((name) => ['DNS', name] as const) ?? loopback;
    return this.#issue({ subject: { CN: id }, usages: ['serverAuth', 'clientAuth'], altNames }, options);
  }

  client(name: string, options: TestCertificateOptions = {}): TestCertificates {
    return this.#issue({ subject: { CN: name }, usages: ['clientAuth'] }, options);
  }

  #issue(content: CertificateContent, { rsa, notBefore, notAfter }: TestCertificateOptions): TestCertificates {
    const { publicKey, privateKey } = rsa
      ? generateKeyPairSync('rsa', { modulusLength: 2048 })
      : generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const cert = writeCertificate({ ...content, notBefore, notAfter }, publicKey, this.#issuer) + this.#intermediates;
    return { ca: this.ca, cert, key: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString() };
  }
}
