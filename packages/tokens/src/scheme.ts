import type { NodeId } from '@synod/kernel';
import type { Domain } from './domain.js';

/** Which tokens there are, and where. Plain data. */
export interface TokenScheme {
  /** In the order of the file. */
  readonly tokens: readonly TokenConfig[];
  /** Every access point that some token names, in natural order. */
  readonly nodes: readonly NodeId[];
  /** What the file holds that was ignored, one line each; absent if nothing was. */
  readonly notes?: readonly string[];
}

export interface TokenConfig {
  readonly id: string;
  /** `host:port` of the one node that writes, creates and drops it. */
  readonly writer: NodeId;
  /** The nodes that hold it: its writer and readers, in natural order, without duplicates. */
  readonly replicas: readonly NodeId[];
  /** The value that its writer stores once, if the token was never written. */
  readonly initial: { readonly name: string; readonly domain: Domain } | undefined;
}
