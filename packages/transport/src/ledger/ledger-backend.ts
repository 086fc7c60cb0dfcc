import type { LedgerCommand, LedgerResult, ServerReport } from '@synod/ledger';
import type { ReportSource } from '@synod/rpc/internal/node/report-source';

/** What the ledger's gRPC service needs from a server: the operations of the machine, and its report. */
export interface LedgerBackend extends ReportSource<ServerReport> {
  /**
   * Passes a command to the state machine. `done` is called once, and never synchronously, when the state that the
   * answer depends on is durable.
   */
  invoke(command: LedgerCommand, done: (result: LedgerResult) => void): void;
}
