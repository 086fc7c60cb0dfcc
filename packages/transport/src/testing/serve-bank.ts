import { GrpcHost, type GrpcHostOptions } from '@synod/rpc/internal/host/grpc-host';
import { nodeService } from '@synod/rpc/internal/node/node-service';
import { ledgerService, type LedgerServiceOptions } from '../ledger/ledger-service.js';
import type { Bank } from './bank.js';

/** Serves a bank on a free loopback port. The bank records the calls in `bank.calls`. */
export function serveBank(
  bank: Bank,
  { maxTransfersInFlight, ...options }: LedgerServiceOptions & Partial<GrpcHostOptions> = {},
): Promise<GrpcHost> {
  const services = [nodeService(bank), ledgerService(bank, { calls: bank, maxTransfersInFlight })];
  return GrpcHost.listen({ address: '127.0.0.1:0', services, calls: bank, ...options });
}
