import type { Clock, EventLevel, NodeId } from '@synod/kernel';
import type { Context, MultiProtocol } from '@synod/paxos/multi';

/**
 * Gives the parts of a replica access to the clock, the replicated log and the event log. It uses callbacks and no
 * promises, so that the synchronous simulator can run those parts.
 */
export interface Ports {
  readonly clock: Clock;
  /** A read-only view of the Multi-Paxos state. To change that state, use `invoke`. */
  readonly context: {
    readonly self: Context['self'];
    readonly log: Readonly<Pick<Context['log'], 'head' | 'accepted' | 'applied' | 'block' | 'note'>>;
    readonly snapshots: Readonly<Pick<Context['snapshots'], 'current' | 'first' | 'chunk'>>;
    readonly identity: Readonly<Pick<Context['identity'], 'disk' | 'session' | 'since' | 'isNew'>>;
    readonly linked: ReadonlySet<NodeId>;
  };
  readonly isLeader: () => boolean;
  /**
   * Passes a command to the Multi-Paxos state machine, which handles commands in order. After the replica has ended,
   * `done` may never be called.
   */
  readonly invoke: (command: MultiProtocol['command'], done?: (result: MultiProtocol['result']) => void) => void;
  readonly report: (level: EventLevel, kind: string, message: string, fields?: Record<string, string>) => void;
}

/** The callbacks that receive a call's result or error, like those of a promise. */
export interface Settle<T> {
  readonly resolve: (value: T) => void;
  readonly reject: (error: unknown) => void;
}
