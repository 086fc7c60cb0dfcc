import type { NodeId } from '@synod/kernel';
import type { MessageCodec } from '../encoding/message-codec.js';
import type { LinkIdentity } from './handshake.js';
import type { LinkEvent } from './link-event.js';
import type { LinkLimits } from './link-limits.js';
import type { PeerTlsOptions } from './peer-tls.js';

export interface PeerLinksOptions<M> extends LinkIdentity, PeerTlsOptions {
  /** Where the other nodes listen, `host:port`. It may include this node. */
  readonly peers: ReadonlyMap<NodeId, string>;
  /**
   * Lets the list of peers change (see `setPeers`). A node that is not listed may then link as a guest, and a peer that
   * cannot be reached is dialled at the address in its hello.
   *
   * `address` returns this node's own `host:port`, for its hellos. If `admits` returns false for a node, it cannot
   * become a guest, and if it is a former peer its link is soon ended. If `accepts` returns false for a node, it gets
   * no link for now, and keeps dialling.
   */
  readonly dynamic?: {
    readonly address: () => string;
    readonly admits?: (peer: NodeId) => boolean;
    readonly accepts?: (peer: NodeId, founding: readonly string[]) => boolean;
  };
  readonly codec: MessageCodec<M>;
  readonly limits?: Partial<LinkLimits>;
  /**
   * Filters each outgoing message: returns the part to send, or undefined to drop it silently. By default everything is
   * sent.
   */
  readonly audible?: (message: M) => M | undefined;
  /** While this returns true, no heartbeats are sent. */
  readonly isSilent?: () => boolean;
  /**
   * @internal Whether a peer may rightly have another cluster id, because it shares no data with this node. A link with
   * another id is still refused, but that is not reported as a fault.
   */
  readonly mayHaveOtherId?: (peer: NodeId) => boolean;
  /** Receives the events of the links. */
  readonly report?: (event: LinkEvent) => void;
  /**
   * Called, possibly more than once, when this node was replaced by another disk, or another process runs under its
   * name.
   */
  readonly replaced?: (reason: string) => void;
}
