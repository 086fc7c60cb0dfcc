import { messageTypes } from '@synod/paxos';
import type { LedgerProtocol } from '../protocol.js';

/**
 * Inputs that a failpoint can wait for: every message that arrives, and the commands `transfer` and `attempt-queue`.
 */
export const failpointTypes = [...messageTypes, 'transfer', 'attempt-queue'] as const satisfies readonly (
  | LedgerProtocol['message']['type']
  | Extract<LedgerProtocol['command']['type'], 'transfer' | 'attempt-queue'>
)[];
