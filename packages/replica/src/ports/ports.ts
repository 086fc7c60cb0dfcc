import type { Clock, EventLevel, NodeId } from '@synod/kernel';
import type { Context, MultiProtocol } from '@synod/paxos/multi';

/** What the parts of a replica need from around them. They use callbacks, so that the simulator can run them. */
export interface Ports {
  readonly clock: Clock;
  /** The machine's state, for reading. Every change goes through `invoke`. */
  readonly context: {
    readonly self: Context['self'];
    readonly log: Readonly<Pick<Context['log'], 'head' | 'accepted' | 'applied' | 'block' | 'note'>>;
    readonly snapshots: Readonly<Pick<Context['snapshots'], 'current' | 'first' | 'chunk'>>;
    readonly identity: Readonly<Pick<Context['identity'], 'disk' | 'session' | 'since' | 'isNew'>>;
    readonly linked: ReadonlySet<NodeId>;
  };
  readonly isLeader: () => boolean;
  /** Passes a command to the machine, which takes them in order. After the replica has ended, `done` may never be called. */
  readonly invoke: (command: MultiProtocol['command'], done?: (result: MultiProtocol['result']) => void) => void;
  readonly report: (level: EventLevel, kind: string, message: string, fields?: Record<string, string>) => void;
}

/** Receives the end of a call. */
export interface Settle<T> {
  readonly resolve: (value: T) => void;
  readonly reject: (error: unknown) => void;
}
