import type { NodeId } from '@synod/kernel';
import type { Facts, PerformanceFacts } from './facts.js';

/** The commands that apply to both ledger and register servers. Every method rejects with `SynodError`. */
export interface ServerCommands {
  /** In natural order. */
  readonly servers: readonly NodeId[];
  readonly forecast: ServerPreview;
  /** The processes were started here, so they can be killed and restarted. */
  readonly hasProcesses: boolean;
  /** Returns the server's statistics, with its last `recent` requests. */
  performance(server: NodeId, recent: number): Promise<PerformanceFacts>;
  crash(server: NodeId): Promise<Facts>;
  restart(server: NodeId): Promise<Facts>;
  disconnect(server: NodeId): Promise<Facts>;
  connect(server: NodeId): Promise<Facts>;
}

/** One-line previews of the server commands. Each throws `SynodError` if the command is certain to be refused. */
export interface ServerPreview {
  crash(server: NodeId): string;
  restart(server: NodeId): string;
  disconnect(server: NodeId): string;
  connect(server: NodeId): string;
}

/** Processes of servers on this machine. */
export interface Processes {
  /** SIGKILL. */
  crash(server: NodeId): Promise<void>;
  /** Restarts the server on its data, and waits until it is ready. */
  restart(server: NodeId): Promise<void>;
}
