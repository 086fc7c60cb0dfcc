/**
 * The parts that all Synod servers share: startup, shutdown, handlers, logging, events, failpoints and flags.
 *
 * @packageDocumentation
 */

// The API for applications.
export { exitCodes } from './process/exit-codes.js';
export { runServer } from './process/run-server.js';
export {
  DataDirectoryError,
  RequestGate,
  startServer,
  type Application,
  type Build,
  type Instruments,
  type Logger,
  type RunningServer,
  runOptionNames,
  type GivenRunOptions,
  type RunOptions,
  type ServedProtocol,
  type ServerOptions,
  type StoreConfiguration,
} from './embed.js';

// Building blocks for other Synod packages.
export { configurationKey, generationKey, storeIn, unfinishedStoreIn } from './data-directory.js';
export { exitCodeOf } from './process/exit-codes.js';
export { parseFlags, runOptions, wholeNumber, type ServerCommand, type ServerFlags } from './process/flags.js';
export { certificatesOf } from './tls.js';
export {
  EventLog,
  failpointNames,
  Listeners,
  systemRandom,
  type LogLevel,
  type Recovered,
  type Refusal,
  type StoreUpgrade,
} from './embed.js';

// Deprecated names.
export { Door } from './deprecated.js';

// The types of the option `tls`.
export type { ServerCertificates, ServerTlsOptions } from './embed.js';
