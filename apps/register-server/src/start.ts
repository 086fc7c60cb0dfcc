import { readOptions } from '@synod/kernel';
import { runOptionNames, startServer, type GivenRunOptions, type RunningServer } from '@synod/server';
import { checkKeyRules } from '@synod/tokens';
import { nodeIn, type RegisterServerOptions } from './options.js';
import { registerApplication } from './register-application.js';

/** A running node of registers and tokens. */
export type RegisterServer = RunningServer;

/**
 * Starts one node. Rejects with `SynodError`, having written nothing: `config` if an option is invalid or an address is
 * not available, `DataDirectoryError` if this node cannot use the data directory.
 */
export async function startRegisterServer(given: GivenRunOptions<RegisterServerOptions>): Promise<RegisterServer> {
  const options = given as RegisterServerOptions;
  const id = nodeIn(options);
  return startServer({ ...readOptions(options, runOptionNames, 'tls'), cluster: options.config, id }, (instruments) => {
    checkKeyRules(options.access ?? options.config.access, 'options of the server');
    return registerApplication(options, instruments);
  });
}
