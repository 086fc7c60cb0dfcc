import type { NodeId } from '@synod/kernel';
import type { Metrics } from '@synod/metrics';
import type { Backlog, Silences } from '@synod/rpc/server';
import type { Members } from '../members.js';
import type { EventLog } from './event-log.js';

/** What a server is watched and tested with, made before its application. */
export interface Instruments {
  readonly server: NodeId;
  readonly metrics: Metrics;
  readonly events: EventLog;
  /** An application whose servers can be replaced reports the replacements and its own disk here. */
  readonly members: Members;
  /** The silences in force, which services check before they answer. */
  readonly silence: Silences;
  /** The memory budget that the client operations of all services share. */
  readonly backlog: Backlog;
}
