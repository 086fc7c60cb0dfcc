import { readOptions } from '@synod/kernel';
import { runOptionNames, startServer, type GivenRunOptions, type RunningServer } from '@synod/server';
import { checkKeyRules } from '@synod/tokens';
import { nodeIn, type RegisterServerOptions } from './options.js';
import { registerApplication } from './register-application.js';

/** A node of registers and tokens that runs. */
export type RegisterServer = RunningServer;

/**
 * Starts one node. Rejects with `SynodError`, having written nothing: `config` if an option is wrong or an address can
 * not be had, `DataDirectoryError` if the data directory can not be this node's.
 */
export async function startRegisterServer(given: GivenRunOptions<RegisterServerOptions>): Promise<RegisterServer> {
  const options = given as RegisterServerOptions;
  const id = nodeIn(options);
  return startServer({ ...readOptions(options, runOptionNames, 'tls'), cluster: options.config, id }, (instruments) => {
    checkKeyRules(options.access ?? options.config.access, 'options of the server');
    return registerApplication(options, instruments);
  });
}
