// A page of a statement, to and from Protobuf.
import type { Movement, Transfer } from '@synod/ledger';
import type { StatementPage } from '@synod/ledger/internal/statement-page';
import type * as wire from '@synod/rpc/internal/gen/synod/ledger/v1/ledger_service';
import { readOptional, readTime, writeOptional } from './ledger-types.js';

export interface ReceivedPage extends Pick<StatementPage, 'final' | 'chainTime' | 'serverTime' | 'uncommitted'> {
  movements: Movement[];
  more: boolean;
  confirmed?: boolean;
  openingBalance?: bigint;
  undated?: number;
}

export function writeStatementPage(page: StatementPage): wire.StatementResponse {
  const { more, confirmed, openingBalance, final, uncommitted } = page;
  return {
    movements: page.movements.map(writeMovement),
    more,
    confirmed,
    openingBalance,
    undated: writeOptional(page.undated),
    final,
    chainTime: writeOptional(page.chainTime),
    serverTime: writeOptional(page.serverTime),
    uncommitted: uncommitted && {
      transfers: [...uncommitted.transfers],
      amount: uncommitted.amount,
      executedAfter: writeOptional(uncommitted.executedAfter),
    },
  };
}

export function readStatementPage(response: wire.StatementResponse): ReceivedPage {
  const { uncommitted } = response;
  return {
    ...response,
    movements: response.movements.map(readMovement),
    undated: readOptional(response.undated),
    chainTime: readOptional(response.chainTime),
    serverTime: readOptional(response.serverTime),
    uncommitted: uncommitted && {
      transfers: uncommitted.transfers.map(readPayment),
      amount: uncommitted.amount,
      executedAfter: readOptional(uncommitted.executedAfter),
    },
  };
}

/** Reads a payment, which is a transfer that opens no account. */
export function readPayment({ id, from, to, amount, memo }: Omit<Transfer, 'opensAt'>): Transfer {
  return { id, from, to, amount, ...(memo !== undefined && { memo }) };
}

function writeMovement({ amount, time, ...rest }: Movement): wire.Movement {
  return { ...rest, time: writeOptional(time), amount: amount < 0n ? -amount : amount, debit: amount < 0n };
}

function readMovement({ number, height, time, id, other, amount, debit, balance, memo }: wire.Movement): Movement {
  const signed = debit ? -amount : amount;
  return {
    number,
    height,
    ...readTime({ time }),
    id,
    other,
    amount: signed,
    balance,
    ...(memo !== undefined && { memo }),
  };
}
