import type { Client } from '@grpc/grpc-js';

/** The least time between two lookups of a server's name. */
export const resolveEveryMs = 1000;

interface ChannelInternals {
  readonly internalChannel?: {
    readonly resolvingLoadBalancer?: { readonly innerResolver?: { readonly updateResolution?: () => void } };
  };
}

/**
 * Makes a channel look up its server's name again. By itself grpc-js does so only when a connection attempt fails, and an
 * attempt at an IP address that has vanished, such as that of a deleted pod, hangs until `limitConnects` ends it. There is no public
 * interface for this; if the private one is gone, it does nothing.
 */
export function resolveAgain(client: Client): void {
  (client.getChannel() as ChannelInternals).internalChannel?.resolvingLoadBalancer?.innerResolver?.updateResolution?.();
}
