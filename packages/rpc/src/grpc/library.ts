// A single-node store builds the same links and services as any server, but opens no port, and must not pay for loading
// grpc-js. Those parts therefore do not import the library. They get it from here when they dial or answer, which they
// do only beside a `GrpcHost`, whose module provides it.
import type { Client, credentials, Metadata } from '@grpc/grpc-js';
import { invariant } from '@synod/kernel';
import type { TlsCredentials } from '../tls/tls-credentials.js';

export interface GrpcLibrary {
  readonly Client: typeof Client;
  readonly credentials: typeof credentials;
  readonly Metadata: typeof Metadata;
  /** It extends a class of the library. */
  readonly TlsCredentials: typeof TlsCredentials;
}

let provided: GrpcLibrary | undefined;

export function provideGrpc(library: GrpcLibrary): void {
  provided = library;
}

export function grpc(): GrpcLibrary {
  invariant(provided, 'the module of `GrpcHost` is loaded before a link dials or a service answers');
  return provided;
}
