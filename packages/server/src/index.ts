/**
 * What every server process is made of, whatever it serves: start, stop, handlers, log, events, failpoints, flags.
 *
 * @packageDocumentation
 */
export { exitCodeOf, exitCodes } from './process/exit-codes.js';
export { parseFlags, runOptions, type ServerCommand, type ServerFlags } from './process/flags.js';
export { runServer } from './process/run-server.js';
export * from './embed.js';
export * from './deprecated.js';
