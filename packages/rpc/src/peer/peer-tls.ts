import type { NodeId } from '@synod/kernel';
import { grpc } from '../grpc/library.js';
import { status } from '../grpc/status.js';
import { callerOf } from '../host/caller.js';
import { holderOf, whyNotServer, type Holder } from '../tls/certificate.js';
import type { RefusalLog } from '../tls/refusal-log.js';
import { ServerTls } from '../tls/server-tls.js';
import type { TlsCredentials } from '../tls/tls-credentials.js';
import { sourceOf, type TlsOptions, type TlsSource } from '../tls/tls-source.js';
import type { Greet } from './inbound-stream.js';

/** How links are secured. */
export interface PeerTlsOptions {
  /**
   * Makes the links dial with TLS, and requires in both directions that a peer's certificate names that peer. The
   * `GrpcHost` must be given TLS too.
   */
  readonly tls?: TlsOptions | TlsSource;
  /** Receives the streams that are refused because of their certificate. */
  readonly refusals?: RefusalLog;
}

/** Makes credentials that accept only this peer, at whatever address; undefined without TLS. */
export function credentialsFor(
  peer: NodeId,
  { tls }: PeerTlsOptions,
): ((address: string) => TlsCredentials) | undefined {
  if (tls === undefined) return undefined;
  const source = sourceOf(tls);
  return (address) => new (grpc().TlsCredentials)(source, address, (shown) => whyNotPeer(tls, holderOf(shown), peer));
}

/** With TLS, lets `greet` see a hello only if the caller's certificate is that of the server that it claims to be. */
export function authenticated(call: object, { tls, refusals }: PeerTlsOptions, greet: Greet): Greet {
  if (tls === undefined) return greet;
  const caller = callerOf(call);
  return (stream, hello) => {
    const isAnonymous = caller.name === undefined && !caller.altNames;
    const problem = isAnonymous ? 'it has shown no named certificate' : whyNotPeer(tls, caller, hello.from);
    if (problem === undefined) return greet(stream, hello);
    const reason = `not accepted as a peer: ${problem}`;
    refusals?.add(caller.address, reason);
    stream.end(status.UNAUTHENTICATED, reason);
    return undefined;
  };
}

function whyNotPeer(tls: PeerTlsOptions['tls'], holder: Holder, peer: NodeId): string | undefined {
  return tls instanceof ServerTls ? tls.whyNotServer(holder, peer) : whyNotServer(holder, peer);
}
