import type { Client } from '@grpc/grpc-js';
import { realTime } from '@synod/kernel/internal/real-time';
import { resolverOf } from './channel-resolver.js';

/**
 * Closes a client permanently. In a later tick, grpc-js may deliver an address to a closed channel, or ask it to connect.
 * The channel would then reconnect for ever. So its resolver is silenced, for which there is no public interface, and it
 * is closed again once those ticks have run.
 */
export function closeClient(client: Client): void {
  const resolver = resolverOf(client);
  // A listener that returns false makes the resolver look the name up again.
  if (resolver?.listener) resolver.listener = () => true;
  client.close();
  realTime.setImmediate(() => client.close());
}
