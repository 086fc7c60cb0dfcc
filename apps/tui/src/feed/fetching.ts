import type { RegisterReport, ServerReport } from '@synod/client';
import type { NodeId } from '@synod/kernel';

/** A responding server and its latest reports. */
export interface Answering {
  readonly id: NodeId;
  /** `host:port`, as the client knows it. */
  readonly address: string;
  readonly ledger: ServerReport | undefined;
  readonly registers: RegisterReport | undefined;
}

/** Fetches what the screen wants, from servers that answer. */
export interface Fetching {
  /** Called at each report of a server. */
  reported(server: Answering): void;
  /** Called when a server stops responding. */
  lost(id: NodeId): void;
  /** Aborts all fetches in flight. */
  close(): void;
}
