import type { Client } from '@grpc/grpc-js';
import { resolverOf } from './channel-resolver.js';

/** The least time between two lookups of a server's name. */
export const resolveEveryMs = 1000;

/**
 * Makes a channel look up its server's name again. By itself grpc-js does so only when a connection attempt fails, and an
 * attempt at an IP address that has vanished, such as that of a deleted pod, hangs until `limitConnects` ends it. There is no public
 * interface for this; if the private one is gone, it does nothing.
 */
export function resolveAgain(client: Client): void {
  resolverOf(client)?.updateResolution?.();
}
