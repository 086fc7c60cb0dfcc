import type { ConsultCommand } from '@synod/register';
import { checkKey, maxKeyLength } from '@synod/rpc/internal/encoding/name-checks';
import { reject } from '@synod/rpc/internal/encoding/wire-checks';
import type { RegisterOperation } from './operation.js';

const maxValueBytes = 1024 * 1024;
/** Of which one message asks. */
export const maxConsultKeys = 1_000;

/** Throws `SynodError` `invalid_argument`. */
export function checkValue(value: Uint8Array): Uint8Array {
  return value.length > maxValueBytes
    ? reject('value', `has ${value.length} bytes: the limit is ${maxValueBytes}`)
    : value;
}

/** Throws `SynodError` `invalid_argument`, naming the field. */
export function checkOperation(operation: RegisterOperation): RegisterOperation {
  if (operation.type === 'consult') return checkConsult(operation);
  checkKey(operation.key);
  if (operation.type === 'write') checkValue(operation.value);
  return operation;
}

/** Each key is for itself, nothing is said of one that can not be; but none may be long enough to be a burden. */
function checkConsult(consult: ConsultCommand): ConsultCommand {
  const { length } = consult.keys;
  if (length < 1 || length > maxConsultKeys) reject('keys', `must number 1 to ${maxConsultKeys}, got ${length}`);
  if (consult.keys.some((key) => key.length > maxKeyLength))
    reject('keys', `include one longer than ${maxKeyLength} characters`);
  return consult;
}
