import type { Client } from '@grpc/grpc-js';
import { realTime } from '@synod/kernel/internal/real-time';

/**
 * Closes a client permanently. grpc-js delivers the address of a new channel in a later tick, even if the channel has been
 * closed meanwhile. The channel would then reconnect for ever, so it is closed again once those ticks have run.
 */
export function closeClient(client: Client): void {
  client.close();
  realTime.setImmediate(() => client.close());
}
