// Settings and helpers that the test cluster and the single-node replica in memory share.
import { inspect } from 'node:util';
import { SynodError, type NodeId } from '@synod/kernel';
import type { ReplicaOptions } from '../options.js';
import type { MemoryServerOptions } from './memory-server.js';

type GivenLogger = ReplicaOptions<never, never>['logger'];

/**
 * Timeouts are short, because there is no real network. Only one block is kept behind a snapshot, unless a live peer
 * needs more, so that a server which lags in a test soon needs `restore`.
 */
export const tuning = { heartbeatMs: 25, electionMs: 150, keptBlocks: 1 } as const;

const levels = ['debug', 'info', 'warn', 'error'] as const;

/** Throws `SynodError` `config` if a logger is given and lacks the function for one of the `levels`. */
export function checkLogger(logger: GivenLogger): void {
  if (logger === undefined || levels.every((level) => typeof logger?.[level] === 'function')) return;
  const given = inspect(logger, { breakLength: Infinity });
  throw new SynodError('config', `logger: must have the functions ${levels.join(', ')}, got ${given}`);
}

/** Passes a server's events to the logger, if there is one. */
export function reportTo(logger: GivenLogger, server: NodeId): MemoryServerOptions<never>['report'] {
  return (level, kind, message, fields) => logger?.[level](message, { server, kind, ...fields });
}

/** Members need distinct addresses, although nothing connects to them. */
export function memoryAddress(number: number): string {
  return `memory.invalid:${number}`;
}
