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
  /** Sequence number of the former disk's last entry that is in a block; 0 if none. Its later entries are lost. */
  readonly sequence: number;
}
