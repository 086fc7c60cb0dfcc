import type { NodeId, PerformanceReport, ServerEvent, TracedMessage } from '@synod/kernel';
import type { SeenBuild } from '@synod/kernel/internal/build-info';
import type { LedgerBlock, LocalLog, Movement, ServerReport } from '@synod/ledger';
import type { RegisterLayout, RegisterReport, TokenRead } from '@synod/client';
import type { TokenRequest } from '../commands.js';
import type { NodeCell } from './node-cell.js';
import type { BalancePage, Reach } from './server-model.js';
import type { Plan, TransferRow } from './sets.js';

/** News from a feed, with its time. Nothing else changes a model. */
export interface Input {
  /** Unix time, milliseconds. */
  readonly timeMs: number;
  readonly news: News;
}

export type News =
  /** The list of servers. Those that are already known keep their state. */
  | {
      readonly type: 'cluster';
      readonly cluster: string;
      readonly servers: readonly {
        readonly id: NodeId;
        readonly address: string;
        /** @internal Set once the server has described itself. */
        readonly build?: SeenBuild | undefined;
      }[];
    }
  | { readonly type: 'reach'; readonly server: NodeId; readonly reach: Reach; readonly reason: string }
  /** From `WatchStatus` of the ledger; the server answers. */
  | { readonly type: 'ledger-report'; readonly report: ServerReport }
  /** From `WatchStatus` of the registers; the node answers. */
  | { readonly type: 'register-report'; readonly report: RegisterReport }
  | { readonly type: 'performance'; readonly report: PerformanceReport }
  | { readonly type: 'balances'; readonly balances: BalancePage }
  /** The latest movements of an account. `problem` is why they could not be read; empty if they could. */
  | {
      readonly type: 'statement';
      readonly account: string;
      readonly movements: readonly Movement[];
      readonly problem: string;
      /** Why the movements may not be all. */
      /** A line for each warning. */
      readonly warning?: string | undefined;
    }
  | { readonly type: 'log'; readonly log: LocalLog }
  | { readonly type: 'blocks'; readonly server: NodeId; readonly blocks: readonly LedgerBlock[] }
  | { readonly type: 'layout'; readonly layout: RegisterLayout }
  /** Everything that a node holds. */
  | {
      readonly type: 'cells';
      readonly server: NodeId;
      readonly cells: readonly NodeCell[];
      /** @internal Set if only these keys were asked for. */
      readonly inspected?: readonly string[];
    }
  | { readonly type: 'event'; readonly event: ServerEvent; readonly missed: number }
  | { readonly type: 'messages'; readonly messages: readonly TracedMessage[]; readonly missed: number }
  /** The transaction file: how far it is played. */
  | ({ readonly type: 'plan' } & Plan)
  | { readonly type: 'set-began'; readonly set: string; readonly live: readonly NodeId[]; readonly total: number }
  | { readonly type: 'decided'; readonly row: TransferRow }
  /** A transfer of an earlier set left its queue. */
  | { readonly type: 'late'; readonly row: TransferRow }
  /** `stopped` is why the set ended early; empty if it did not. */
  | { readonly type: 'set-ended'; readonly stopped: string }
  /** What the user must see before the first command, such as how a file was read. */
  | { readonly type: 'notes'; readonly lines: readonly string[] }
  /** Things that have happened without a command, one on each line. */
  | { readonly type: 'notice'; readonly lines: readonly string[] }
  | { readonly type: 'command-began'; readonly number: number; readonly line: string }
  | {
      readonly type: 'command-ended';
      readonly number: number;
      readonly failed: boolean;
      /** @internal */
      readonly read?: TokenRead | undefined;
      /** @internal */
      readonly request?: TokenRequest | undefined;
      readonly lines: readonly string[];
    };
