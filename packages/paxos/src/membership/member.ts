/**
 * The disk and address of a replaced server for the heights above `height`, up to its next replacement, according to
 * the chain.
 */
export interface Member {
  /** The height of the block that replaced the server. */
  readonly height: number;
  /** The identity of the server's new disk. */
  readonly disk: string;
  /** The server's new address, as `host:port`. */
  readonly address: string;
  /**
   * The sequence number of the server's last entry in the blocks up to `height`; 0 if there is none. Later entries of
   * the former disk are lost.
   */
  readonly sequence: number;
}
