import type { Client } from '@grpc/grpc-js';

interface Resolver {
  listener?: () => boolean;
  readonly updateResolution?: () => void;
}

interface ChannelInternals {
  readonly internalChannel?: { readonly resolvingLoadBalancer?: { readonly innerResolver?: Resolver } };
}

/** The name resolver of a client's channel. grpc-js has no public interface for it, so a later version may give none. */
export function resolverOf(client: Client): Resolver | undefined {
  return (client.getChannel() as ChannelInternals).internalChannel?.resolvingLoadBalancer?.innerResolver;
}
