import type { X509Certificate } from 'node:crypto';
import type { PeerCertificate, TLSSocket } from 'node:tls';

/**
 * A certificate in the form of `toLegacyObject`, without the fields about its key. From Node 24 on, that method and
 * `getPeerCertificate` crash the process if the key is on a curve without a NIST name.
 */
export function fieldsOf(certificate: X509Certificate): PeerCertificate {
  const { raw, ca, serialNumber, fingerprint, fingerprint256, fingerprint512 } = certificate;
  return {
    ...{ raw, ca, serialNumber, fingerprint, fingerprint256, fingerprint512 },
    subject: attributesOf(certificate.subject),
    issuer: attributesOf(certificate.issuer),
    subjectaltname: certificate.subjectAltName ?? undefined, // null if it is malformed
    valid_from: certificate.validFrom,
    valid_to: certificate.validTo,
    ext_key_usage: certificate.keyUsage,
  };
}

/**
 * Replaces a socket's `getPeerCertificate`, which Node and grpc-js call on their own, with one that cannot crash. It
 * reads the certificate only once, because on a client some versions of Node remove it from the socket as they read it.
 */
export function guardCertificate(socket: TLSSocket): void {
  let fields: PeerCertificate | undefined;
  const getPeerCertificate = (): Partial<PeerCertificate> => {
    const certificate = fields ? undefined : socket.getPeerX509Certificate();
    if (certificate) fields = fieldsOf(certificate);
    return fields ?? {};
  };
  Object.assign(socket, { getPeerCertificate });
}

/** Reads a name as OpenSSL prints it, with the escapes of RFC 2253. An attribute that is repeated becomes an array. */
function attributesOf(name = ''): PeerCertificate['subject'] {
  const attributes: Record<string, string | string[]> = {};
  for (const attribute of name.split(/\n| \+ /).filter(Boolean)) {
    const type = attribute.slice(0, attribute.indexOf('='));
    const value = attribute
      .slice(type.length + 1)
      .replace(/\\([0-9A-F]{2}|.)/g, (_, code: string) =>
        code.length === 2 ? String.fromCharCode(parseInt(code, 16)) : code,
      );
    const earlier = attributes[type];
    attributes[type] = earlier === undefined ? value : [earlier, value].flat();
  }
  return attributes;
}
