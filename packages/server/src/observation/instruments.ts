import type { NodeId } from '@synod/kernel';
import type { Metrics } from '@synod/metrics';
import type { Backlog, Silences } from '@synod/rpc/server';
import type { Members } from '../members.js';
import type { EventLog } from './event-log.js';

/**
 * A server's facilities for metrics, events, membership and fault injection. They are created first, and passed to the
 * application.
 */
export interface Instruments {
  readonly server: NodeId;
  readonly metrics: Metrics;
  readonly events: EventLog;
  /** An application whose servers can be replaced reports the replacements and its own disk here. */
  readonly members: Members;
  /**
   * The injected faults that make the server, or single registers, stop answering. Services check them before they
   * answer.
   */
  readonly silence: Silences;
  /** The memory budget for client operations on the server's main port. A separate client port may have its own. */
  readonly backlog: Backlog;
}
