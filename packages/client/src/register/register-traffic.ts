import { SynodError } from '@synod/kernel';
import { checkKey, type OperationOutcome, type KeyOperation } from '@synod/transport/client';
import { validationError } from '../calls/validation-error.js';
import { QuorumRead } from './quorum-read.js';
import type { CommandRouting } from '../calls/traffic.js';

/** How the operations of registers are routed. */
export const registerTraffic: CommandRouting<KeyOperation, OperationOutcome> = {
  session: (link) => link.registers,
  isRead: ({ type }) => type === 'read',
  asRead: ({ key }) => ({ type: 'read', key }),
  keyOf: ({ key }) => key,
  access: (routes, { key }) => routes.ofKey(key),
  rejection: ({ key }) => validationError(() => checkKey(key)),
  unknown: ({ key }) => new SynodError('unknown_key', `no register ${JSON.stringify(key)} is configured`),
  describe: ({ type, key }) => `the ${type} of register ${JSON.stringify(key)}`,
  readByQuorum: (call, command, number) => new QuorumRead(call, command, number),
  isBrief: true,
};
