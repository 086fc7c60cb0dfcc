import type { TransferCommand, TransferOutcome } from '@synod/ledger';
import type { TransferRequest, TransferResult } from '@synod/rpc/internal/gen/synod/ledger/v1/ledger_service';
import type { SessionWire } from '@synod/rpc/internal/session/session-wire';
import { ledgerSession } from './ledger-session-frames.js';
import { readResult, writeTransferRequest } from './transfer-wire.js';

/** Transfers as they travel on a session. */
export const ledgerSessionWire: SessionWire<TransferCommand, TransferOutcome, TransferRequest, TransferResult> = {
  method: ledgerSession,
  stops: false,
  write: writeTransferRequest,
  sizeOf({ transfer, gatherFrom }) {
    const { id, from, to } = transfer!;
    return gatherFrom.reduce((size, name) => size + name.length, 48 + id.length + from.length + to.length);
  },
  read: readResult,
};
