import type { RegisterProtocol } from '../protocol.js';

/**
 * Inputs that a failpoint can wait for: all messages except `configuration`, and the commands `read`, `write` and
 * `delete`.
 */
export const failpointTypes = [
  'read',
  'value',
  'write',
  'ack',
  'introduce',
  'acquainted',
  'copy',
  'page',
  'delete',
] as const satisfies readonly (RegisterProtocol['message']['type'] | RegisterProtocol['command']['type'])[];
