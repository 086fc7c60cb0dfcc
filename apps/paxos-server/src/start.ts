import { startServer, type GivenRunOptions, type RunningServer } from '@synod/server';
import { ledgerApplication } from './ledger-application.js';
import type { PaxosServerOptions } from './options.js';

/** A running ledger server. */
export type PaxosServer = RunningServer;

/**
 * Starts one server of the ledger. Rejects with `SynodError`, having written nothing: `config` if an option is invalid
 * or an address is not available, `DataDirectoryError` if this server cannot use the data directory.
 */
export function startPaxosServer(
  options: GivenRunOptions<PaxosServerOptions, 'commitIntervalMs'>,
): Promise<PaxosServer> {
  const given = options as PaxosServerOptions;
  return startServer(given, (instruments) => ledgerApplication(given, instruments));
}
