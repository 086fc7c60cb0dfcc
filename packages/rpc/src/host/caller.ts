import type { Http2Session } from 'node:http2';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { http2StreamOf } from '../stream/layers.js';
import { fieldsOf } from '../tls/certificate-fields.js';
import { holderOf, type Holder } from '../tls/certificate.js';

/** The other end of a call. It has a name only if it has shown a certificate that the CA has signed. */
export interface Caller extends Holder {
  /** `host:port` */
  readonly address: string;
}

/** Stands for the address of a connection that has ended. */
export const unknownAddress = 'an unknown address';

const unknown: Caller = { name: undefined, address: unknownAddress };
const callers = new WeakMap<Http2Session, Caller>();

/**
 * Returns the caller of a call, which may come from a handler or an interceptor. All calls of a connection get the same
 * object. Use it when the call begins: a call that has ended has lost its connection, and with it the caller's name.
 */
export function callerOf(call: object): Caller {
  const session = http2StreamOf(call)?.session;
  if (!session || session.destroyed) return (session && callers.get(session)) ?? unknown;
  let caller = callers.get(session);
  if (!caller) callers.set(session, (caller = callerAt(session.socket as TLSSocket)));
  return caller;
}

/**
 * Attributes the calls of an in-memory connection to the client at `socket`, with its address, certificate and
 * encryption.
 */
export function actFor(session: Http2Session, socket: Socket): void {
  callers.set(session, callerAt(socket as TLSSocket));
  Object.defineProperty(session, 'encrypted', { value: (socket as TLSSocket).encrypted });
}

function callerAt(socket: TLSSocket): Caller {
  const certificate = socket.authorized ? socket.getPeerX509Certificate() : undefined;
  return { ...(certificate ? holderOf(fieldsOf(certificate)) : { name: undefined }), address: addressOf(socket) };
}

/** `host:port` of the other end of a socket. */
export function addressOf({ remoteAddress: host, remotePort }: Socket): string {
  if (host === undefined) return unknown.address;
  return `${host.includes(':') ? `[${host}]` : host}:${remotePort}`;
}
