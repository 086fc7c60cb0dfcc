import type { NodeId } from '@synod/kernel';
import type { AdminConnection } from '@synod/transport/client';

/** Server processes of any kind on this machine. */
export interface LocalMachines {
  /** In natural order. */
  readonly servers: readonly NodeId[];
  isRunning(server: NodeId): boolean;
  /** Starts the server on its data directory, without waiting for it. */
  launch(server: NodeId, flags?: readonly string[]): void;
  /** SIGKILL. */
  crash(server: NodeId): Promise<void>;
  /** SIGSTOP. */
  pause(server: NodeId): void;
  /** SIGCONT. */
  resume(server: NodeId): void;
  admin(server: NodeId): AdminConnection;
  directoryOf(server: NodeId): string;
  /** Resolves when the server exits unasked, with its last message on stderr or else its exit status. */
  ended(server: NodeId): Promise<string>;
  /** The exit code of the server's last process; undefined if a signal ended it. */
  exitCodeOf(server: NodeId): number | undefined;
  /** Resolves when the server reports its status, or has exited. */
  untilAnswering(server: NodeId): Promise<void>;
  /** Resolves when the server is ready, or has exited. */
  untilTakingPart(server: NodeId): Promise<void>;
  /** Resolves when the server has written to its disk since this call. Clients must be writing. */
  untilWritten?(server: NodeId): Promise<void>;
  /** For clusters whose membership changes: the peers that the server knows now. */
  peersKnownTo?(server: NodeId): Promise<NodeId[]>;
  /** Whether the server's last process ended because it was removed from the cluster on purpose. */
  wasRemoved?(server: NodeId): boolean;
  /** Resolves when the server has a link to every other one. */
  untilLinked?(server: NodeId): Promise<void>;
}
