import type { RegisterProtocol } from '../protocol.js';

/**
 * Inputs that a failpoint can wait for: the commands `read`, `write` and `delete`, and all messages except
 * `configuration`.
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
