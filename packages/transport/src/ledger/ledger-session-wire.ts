import type { TransferCommand, TransferOutcome } from '@synod/ledger';
import { ledgerSession } from '../codec/ledger-session-frames.js';
import type { TransferRequest, TransferResult } from '../gen/synod/ledger/v1/ledger_service.js';
import type { SessionWire } from '../session/session-wire.js';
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
