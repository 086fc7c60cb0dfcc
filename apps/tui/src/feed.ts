import type { NodeId } from '@synod/kernel';
import type { Input } from './model/input.js';

/**
 * The source of the terminal UI's data, which never contacts a server itself. A feed always delivers the servers'
 * reports and events, and other data on request.
 */
export interface Feed {
  /** Starts delivering. Returns a function that stops it, after which nothing is delivered. */
  start(deliver: (inputs: readonly Input[]) => void): () => void;
  /** Requests the extra data that the screen shows now. The feed delivers it again whenever it changes. */
  want(want: Want | undefined): void;
}

export type Want =
  /** One page of the balance maps of all servers: the accounts after the first `after`, and the account `named`. */
  | { readonly type: 'balances'; readonly after?: number; readonly named?: string }
  /** The latest movements of an account. */
  | { readonly type: 'statement'; readonly account: string; readonly home: NodeId }
  /** Local logs of all servers. */
  | { readonly type: 'logs' }
  /** Blocks in an inclusive range of heights. */
  | { readonly type: 'blocks'; readonly from: number; readonly to: number }
  | { readonly type: 'performance'; readonly server: NodeId }
  /** What each node holds, and the layout unless the feed has delivered it. */
  | {
      readonly type: 'cells';
      /** @internal Set if the screen needs only these keys. */
      readonly keys?: readonly string[];
    };

/** How many accounts a feed delivers at once. */
export const accountsPerPage = 10_000;
