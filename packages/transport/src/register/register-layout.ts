import type { NodeId } from '@synod/kernel';
import type { KeyPattern } from '@synod/register';
import type { ServerAddress } from '@synod/rpc/internal/node/node-backend';

/** The configured registers and tokens, with their writers and replicas. All nodes report the same layout. */
export interface RegisterLayout {
  /** The nodes of the cluster, in natural order. */
  readonly nodes: readonly ServerAddress[];
  readonly registers: readonly KeyPattern[];
  readonly tokens: readonly TokenLayout[];
}

export interface TokenLayout {
  readonly id: string;
  /** The one node that writes, creates and drops it. */
  readonly writer: NodeId;
  /** The nodes that hold and read it, in natural order; the writer is among them. */
  readonly replicas: readonly NodeId[];
}
