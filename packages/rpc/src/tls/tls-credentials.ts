import { isIP, type Socket } from 'node:net';
import { checkServerIdentity, type PeerCertificate, type TLSSocket } from 'node:tls';
import { CallCredentials, ChannelCredentials, type experimental } from '@grpc/grpc-js';
import { describe, holderOf, namesServer, serverUnit, whyNotServer, whyUntrusted } from './certificate.js';
import { tlsClient } from './handshake.js';
import type { TlsSource } from './tls-source.js';

/** Returns why a certificate that the CA has signed is not that of the wanted server. */
export type ServerCheck = (certificate: PeerCertificate, host: string) => string | undefined;

const handshakeMs = 10_000;

/**
 * Returns why a client must refuse a certificate, or undefined if it may accept it. The certificate must be a server's,
 * and must name the host or the id, or have the organizational unit `serverUnit`.
 */
export function whyNotServerAt(certificate: PeerCertificate, host: string, id: string | undefined): string | undefined {
  const holder = holderOf(certificate);
  if (!holder.serverNames) return whyNotServer(holder);
  const units: unknown[] = [certificate.subject.OU].flat();
  if (units.includes(serverUnit) || (id !== undefined && namesServer(holder, id))) return undefined;
  if (!checkServerIdentity(host, certificate)) return undefined;
  return `${describe(holder)} does not name the host ${host}${id === undefined ? '' : ` or the server ${id}`}`;
}

/**
 * TLS for one channel. Unlike the credentials of grpc-js, it takes the current certificates for every connection, and
 * keeps the reason why a handshake failed.
 */
export class TlsCredentials extends ChannelCredentials {
  readonly #source: TlsSource;
  readonly #host: string;
  readonly #check: ServerCheck;
  #failure: { readonly reason: string; readonly at: number } | undefined;

  /** `address`: `host:port` */
  constructor(source: TlsSource, address: string, check: ServerCheck) {
    super();
    this.#source = source;
    this.#host = address.replace(/:\d+$/, '').replace(/^\[(.*)\]$/, '$1');
    this.#check = check;
  }

  /**
   * Why the latest handshake failed, if TLS was the cause. A reason older than `handshakeMs` is not returned, because
   * the server that caused it is presumably gone.
   */
  get failure(): string | undefined {
    return this.#failure && performance.now() - this.#failure.at < handshakeMs ? this.#failure.reason : undefined;
  }

  _isSecure(): boolean {
    return true;
  }

  _equals(other: ChannelCredentials): boolean {
    return other === this;
  }

  _createSecureConnector(): experimental.SecureConnector {
    const pending = new Set<Socket>();
    let isDestroyed = false;
    return {
      connect: async (socket) => {
        if (isDestroyed) throw new Error('the channel is closed');
        pending.add(socket);
        try {
          return { socket: await this.#handshake(socket), secure: true };
        } finally {
          pending.delete(socket);
        }
      },
      waitForReady: () => Promise.resolve(),
      getCallCredentials: () => CallCredentials.createEmpty(),
      destroy: () => {
        isDestroyed = true;
        for (const socket of pending) socket.destroy();
      },
    };
  }

  #handshake(plain: Socket): Promise<TLSSocket> {
    const host = this.#host;
    return new Promise((resolve, reject) => {
      const loaded = this.#source.current();
      const socket = tlsClient(loaded, { socket: plain, servername: isIP(host) ? undefined : host });
      let isSettled = false;
      const settle = (error?: Error, failure?: string): void => {
        if (isSettled) return;
        isSettled = true;
        clearTimeout(timer);
        this.#failure = failure === undefined ? undefined : { reason: failure, at: performance.now() };
        if (!error) return resolve(socket);
        socket.destroy();
        reject(error);
      };
      const refuse = (failure: string): void => settle(new Error(failure), failure);
      const timer = setTimeout(() => settle(new Error('the TLS handshake timed out')), handshakeMs).unref();
      socket.once('close', () => settle(new Error('the connection closed during the TLS handshake')));
      socket.on('error', (error: Error & { code?: string; reason?: string }) => {
        if (!error.code?.startsWith('ERR_SSL_')) return settle(error);
        const isPlain = /WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG/.test(error.code);
        refuse(isPlain ? 'the server does not use TLS' : `the TLS handshake failed: ${error.reason ?? error.code}`);
      });
      socket.once('secureConnect', () => {
        const certificate = socket.getPeerCertificate();
        const problem = socket.authorized
          ? this.#check(certificate, host)
          : whyUntrusted(socket.authorizationError, certificate, 'this side', loaded.roots);
        if (problem !== undefined) return refuse(problem);
        this.#source.hasWorked = true;
        settle();
      });
    });
  }
}
