import type { RegisterCommand, RegisterResult } from '@synod/register';
import type { ReportSource } from '@synod/rpc/internal/node/report-source';
import type { LayoutState, LayoutStep } from './layout-wire.js';
import type { RegisterLayout } from './register-layout.js';
import type { RegisterReport } from './register-report.js';

/** What the registers' gRPC service needs from a server. */
export interface RegisterBackend extends ReportSource<RegisterReport> {
  readonly layout: RegisterLayout;
  /**
   * Passes a command to the state machine. `done` is called once, and never synchronously, when the state that the
   * answer depends on is durable.
   */
  invoke(command: RegisterCommand, done: (result: RegisterResult) => void): void;
  /** Does one step of a change of layout. Without it, the layout is fixed. */
  changeLayout?(step: LayoutStep): Promise<LayoutState>;
  /**
   * Returns the approximate bytes of the value that this node holds, or 0 if it is small. This estimates the memory
   * that a read needs before its answer is known.
   */
  sizeOf(key: string): number;
  /** Calls `listener` whenever this node stores a newer cell of the register, until the returned function is called. */
  onAdopted(key: string, listener: () => void): () => void;
}
