import type {
  AccountBalance,
  AccountId,
  BalanceMap,
  GatherFrom,
  LedgerBlock,
  LocalLog,
  ServerReport,
  TransferCommand,
  TransferOutcome,
} from '@synod/ledger';
import { defaultTimeoutMs, type CallOptions } from '@synod/rpc/internal/connection/call-options';
import { ServiceConnection } from '@synod/rpc/internal/connection/service-connection';
import { watchLatest } from '@synod/rpc/internal/connection/watch-latest';
import {
  LedgerServiceService as methods,
  type TransferRequest,
  type TransferResult as WireTransferResult,
} from '@synod/rpc/internal/gen/synod/ledger/v1/ledger_service';
import { SessionStream, type Session, type SessionOptions } from '@synod/rpc/internal/session/session-stream';
import type { SessionWire } from '@synod/rpc/internal/session/session-wire';
import { ledgerSession } from './ledger-session-frames.js';
import { readBlocks, readLog } from './page-wire.js';
import { readBalance, readReport } from './report-wire.js';
import { readOutcome, readResult, writeGather, writeTransferRequest, type TransferResult } from './transfer-wire.js';

/** One stream of transfers to one server. */
export type LedgerSession = Session<TransferCommand, TransferOutcome>;

const read = { readOnly: true };
const change = { readOnly: false };

/**
 * The calls of one server, as they are: no retries, no failover. Every method rejects with `SynodError`.
 * Connects on first use.
 */
export class LedgerConnection extends ServiceConnection {
  async transfer(command: TransferCommand, options?: CallOptions): Promise<TransferOutcome> {
    const request = writeTransferRequest(command);
    return this.connection.change(methods.transfer, request, ({ outcome }) => readOutcome(outcome), options);
  }

  /** One result for each, in order. At most 10,000, and 2 MiB together. */
  async transferBatch(commands: readonly TransferCommand[], options?: CallOptions): Promise<TransferResult[]> {
    const request = { transfers: commands.map(writeTransferRequest) };
    const { results } = await this.connection.unary(methods.transferBatch, request, { ...options, ...change });
    return commands.map((_, i) => readResult(results[i]));
  }

  async balance(account: AccountId, options?: CallOptions): Promise<AccountBalance> {
    const { balance } = await this.connection.unary(methods.balance, { account }, { ...options, ...read });
    return readBalance(balance);
  }

  balanceMap(options?: CallOptions): Promise<BalanceMap> {
    return this.connection.unary(methods.balanceMap, {}, { ...options, ...read });
  }

  /** The local log, without the entries up to the sequence `after` (default 0), and what is pending. */
  log({ after = 0, ...options }: CallOptions & { after?: number } = {}): Promise<LocalLog> {
    return readLog(this.connection.pages(methods.log, { after }, { timeoutMs: defaultTimeoutMs, ...options }));
  }

  /** Committed blocks from a height on, at most `limit`; without a limit all up to the current height. */
  blocks({ from, limit = 0 }: { from: number; limit?: number }, options: CallOptions = {}): AsyncIterable<LedgerBlock> {
    return readBlocks(this.connection.pages(methods.blocks, { from, limit }, options));
  }

  attemptQueue(
    account: AccountId,
    gather?: GatherFrom,
    options?: CallOptions,
  ): Promise<{ executed: readonly string[]; height: number }> {
    const request = { account, gatherFrom: writeGather(gather) };
    return this.connection.unary(methods.attemptQueue, request, { ...options, ...change });
  }

  withdraw(account: AccountId, id: string, options?: CallOptions): Promise<TransferOutcome> {
    return this.connection.change(methods.withdraw, { account, id }, ({ outcome }) => readOutcome(outcome), options);
  }

  async status(options?: CallOptions): Promise<ServerReport> {
    const { report } = await this.connection.unary(methods.status, {}, { ...options, ...read });
    return readReport(report);
  }

  /** The current report, then one after each change; a slow reader gets only the latest. Ends with the signal. */
  async *watchStatus(options: CallOptions = {}): AsyncGenerator<ServerReport> {
    for await (const { report } of watchLatest(this.connection, methods.watchStatus, {}, options)) {
      yield readReport(report);
    }
  }

  session(options: SessionOptions = {}): LedgerSession {
    return new SessionStream(this.connection, ledgerSessionWire, options);
  }
}

/** Transfers as they travel on a session. */
const ledgerSessionWire: SessionWire<TransferCommand, TransferOutcome, TransferRequest, WireTransferResult> = {
  method: ledgerSession,
  stops: false,
  write: writeTransferRequest,
  sizeOf({ transfer, gatherFrom }) {
    const { id, from, to } = transfer!;
    return gatherFrom.reduce((size, name) => size + name.length, 48 + id.length + from.length + to.length);
  },
  read: readResult,
};
