import type { AccountBalance, BalanceMap, LedgerStatus, ServerReport } from '@synod/ledger';
import { hex, reject, required, unhex } from '@synod/rpc/internal/encoding/wire-checks';
import type { BalanceMapResponse } from '@synod/rpc/internal/gen/synod/ledger/v1/ledger_service';
import * as wire from '@synod/rpc/internal/gen/synod/ledger/v1/reports';
import { hashLength, readBallot, readBallotOrNone } from './ledger-types.js';

/*
 * Converts the reports of ledger servers. Types that are the same on the wire only need a presence check. Readers throw
 * `SynodError` `invalid_argument`.
 */

export function writeReport({ status, own, totals, performance }: ServerReport): wire.ServerReport {
  return { ...performance, status: writeStatus(status), own: [...own], totals };
}

export function readReport(from: wire.ServerReport | undefined): ServerReport {
  const { status, own, totals, writes, ...performance } = required(from, 'report');
  return {
    status: readStatus(status),
    own,
    ...(totals && { totals }),
    performance: { ...performance, writes: required(writes, 'report.writes') },
  };
}

export function readBalance(from: wire.AccountBalance | undefined): AccountBalance {
  return required(from, 'balance');
}

export function writeBalanceMap({ server, height, balances, partial, total }: BalanceMap): BalanceMapResponse {
  return { server, height, balances: [...balances], ...(partial && { partial }), total };
}

function writeStatus({ round, hash, connected, ...rest }: LedgerStatus): wire.LedgerStatus {
  return {
    ...rest,
    hash: unhex(hash, hashLength),
    round: round && { ballot: round.ballot, phase: wirePhase[round.phase] },
    connected: [...connected],
  };
}

function readStatus(from: wire.LedgerStatus | undefined): LedgerStatus {
  const status = required(from, 'status');
  return {
    ...status,
    hash: hex(status.hash, hashLength, 'status.hash'),
    promised: readBallotOrNone(status.promised, 'status.promised'),
    round: status.round && readRound(status.round),
  };
}

function readRound({ ballot, phase }: wire.Round): LedgerStatus['round'] {
  const known = phases.find((name) => wirePhase[name] === phase);
  return { ballot: readBallot(ballot, 'round.ballot'), phase: known ?? reject('round.phase', 'is unknown') };
}

const phases = ['prepare', 'accept'] as const;
const wirePhase = { prepare: wire.RoundPhase.PREPARE, accept: wire.RoundPhase.ACCEPT };
