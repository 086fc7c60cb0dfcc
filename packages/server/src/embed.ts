/**
 * Runs a server inside another program. Unlike `@synod/server`, this entry point has nothing for flags, signals or exit
 * codes, and loads no CLI parser.
 *
 * @packageDocumentation
 */
export { replicaService } from '@synod/rpc/internal/server-parts';
export type { ReplicaBackend, ServerCertificates, ServerTlsOptions } from '@synod/rpc/server';
export type { Application, Build, Progress, Recovered } from './application.js';
export { openClientPort, type ClientPort, type ClientPortOptions } from './client-port.js';
export { DataDirectoryError, type StoreConfiguration, type StoreUpgrade } from './data-directory.js';
export { RequestGate } from './handlers/request-gate.js';
export { failpointNames } from './failpoints.js';
export { EventLog } from './observation/event-log.js';
export type { Instruments } from './observation/instruments.js';
export { Listeners } from './observation/listeners.js';
export type { Logger, LogLevel } from './observation/log.js';
export { runOptionNames, type GivenRunOptions, type RunOptions, type ServerOptions } from './options.js';
export { systemRandom } from './random.js';
export type { RunningServer } from './running-server.js';
export type { Refusal, ServedProtocol } from './served-protocol.js';
export { startServer } from './start-server.js';
