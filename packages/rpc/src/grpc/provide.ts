import { Client, credentials, Metadata } from '@grpc/grpc-js';
import { TlsCredentials } from '../tls/tls-credentials.js';
import { useLibrary } from './library.js';

/** Gives grpc-js to the links and services, which do not import it themselves (see `library.ts`). */
export function provideGrpc(): void {
  useLibrary({ Client, credentials, Metadata, TlsCredentials });
}
