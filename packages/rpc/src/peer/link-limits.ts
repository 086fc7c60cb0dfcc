/** Bounds of the links of one node. */
export interface LinkLimits {
  /**
   * The longest frame, in bytes. Together with a few bytes of overhead, it must be below the longest message that the
   * peers' servers accept.
   */
  readonly frameBytes: number;
  /** Longest message, in bytes. Longer ones are neither sent nor reassembled. */
  readonly messageBytes: number;
  /** Bytes that a peer may have in flight. It should be the bandwidth times the round-trip time. */
  readonly windowBytes: number;
  /** While more bytes than this wait to be sent to one peer, further messages to that peer are dropped. */
  readonly queueBytes: number;
  /**
   * A stream is ended if its hello or its welcome has not arrived after this time. After timeouts, a dialling node
   * waits up to 16 times as long for the welcome.
   */
  readonly handshakeMs: number;
  /** Wait before the first redial; doubles with every failure up to `redialMaxMs`. */
  readonly redialMinMs: number;
  readonly redialMaxMs: number;
  /** A silent peer is pinged after `keepaliveMs`, and disconnected `keepaliveTimeoutMs` later. */
  readonly keepaliveMs: number;
  readonly keepaliveTimeoutMs: number;
  /** How many unlisted peers may be linked at once. Default 32. */
  readonly guests?: number;
  /**
   * The interval between heartbeats. A peer counts as silent if nothing has arrived from it for five intervals. Default
   * 500.
   */
  readonly heartbeatMs?: number;
}

export const defaultLinkLimits: Required<LinkLimits> = {
  frameBytes: 256 * 1024,
  messageBytes: 512 * 1024 * 1024,
  windowBytes: 4 * 1024 * 1024,
  queueBytes: 64 * 1024 * 1024,
  handshakeMs: 3000,
  redialMinMs: 50,
  redialMaxMs: 1000,
  keepaliveMs: 5000,
  keepaliveTimeoutMs: 5000,
  guests: 32,
  heartbeatMs: 500,
};
