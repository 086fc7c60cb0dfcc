/**
 * One server of the replicated bank ledger, to run inside a program; the command `synod-paxos-server` is the same.
 *
 * @packageDocumentation
 */
import { failpointTypes } from '@synod/ledger/internal/failpoint-types';
import { failpointNames as namesOf } from '@synod/server';

export { DataDirectoryError, exitCodeOf, exitCodes, type LogLevel } from '@synod/server';
export type { PaxosServerOptions } from './options.js';
export { startPaxosServer, type PaxosServer } from './start.js';

// Building blocks for other Synod packages.
export { storeConfiguration } from './store-configuration.js';

/** `accept:after-write` and so on, in natural order. */
export const failpointNames: readonly string[] = namesOf(failpointTypes);
