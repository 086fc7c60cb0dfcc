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
   * Lets the peers change: see `setPeers`. A node that is not listed may then link as a guest, and a peer that cannot be reached is
   * dialled where its hello says. `address` returns this node's own `host:port`, for its hellos.
   * A node for which `admits` returns false cannot become a guest, and a former peer is soon dismissed. A node for which
   * `accepts` returns false gets no link for now, and keeps dialling.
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
   * @internal Whether a peer may rightly have another cluster id, because the two share no data. Their link is refused all
   * the same, but that is reported as no fault.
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
