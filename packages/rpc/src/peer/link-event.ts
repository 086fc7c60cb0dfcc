import type { EventLevel, NodeId } from '@synod/kernel';

/** What happens to a link, for logs. */
export interface LinkEvent {
  readonly level: EventLevel;
  readonly kind:
    | 'link-up'
    | 'link-down'
    /** The peer cannot be reached. Reported once per outage. */
    | 'link-unreachable'
    /** The two nodes do not belong together. Reported once per reason. */
    | 'link-refused'
    /** The peer has another cluster id. Reported once while that lasts. */
    | 'link-other-history'
    /** A second process under the name of a running peer was refused. */
    | 'link-duplicate'
    /** The peer sent something that cannot be decoded, and its stream is closed. */
    | 'link-failed'
    /**
     * A message was dropped because it is too long, it cannot be encoded, or the peer's queue is full. Of several drops
     * in a row, only the first is reported.
     */
    | 'message-dropped';
  readonly peer: NodeId;
  /** One line, for people. */
  readonly message: string;
  /** Where the peer was dialled and why that failed; set for `link-unreachable` and `link-refused`. */
  readonly address?: string;
  readonly reason?: string;
}

/** A peer whose link is down. */
export interface MissingPeer {
  readonly peer: NodeId;
  /** `host:port` */
  readonly address: string;
  readonly reason: string;
}

/** The link to one peer, for monitoring. */
export interface PeerState {
  readonly peer: NodeId;
  /** The agreed link version; undefined while the link is down. */
  readonly version?: number | undefined;
  /** Why the peer cannot be counted towards a majority; undefined if it can. */
  readonly problem?: string | undefined;
}
