// A single-node store builds the same links and services as any server, but it opens no port, so it should not spend
// time on loading grpc-js. The links and services therefore do not import that library, but get it from here when they
// dial or answer. They do that only in a process with a `GrpcHost`, whose module calls `provideGrpc`.
import type { Client, credentials, Metadata } from '@grpc/grpc-js';
import { invariant } from '@synod/kernel';
import type { TlsCredentials } from '../tls/tls-credentials.js';

export interface GrpcLibrary {
  readonly Client: typeof Client;
  readonly credentials: typeof credentials;
  readonly Metadata: typeof Metadata;
  /** This class is Synod's own. It is provided here because it extends a class of grpc-js. */
  readonly TlsCredentials: typeof TlsCredentials;
}

let provided: GrpcLibrary | undefined;

export function useLibrary(library: GrpcLibrary): void {
  provided = library;
}

export function grpc(): GrpcLibrary {
  invariant(provided, '`provideGrpc` is called before a link dials or a service answers');
  return provided;
}
