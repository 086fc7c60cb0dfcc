import type { ConsultCommand } from '@synod/register';
import { checkKey, maxKeyLength } from '@synod/rpc/internal/encoding/name-checks';
import { reject } from '@synod/rpc/internal/encoding/wire-checks';
import type { RegisterOperation } from './operation.js';

const maxValueBytes = 1024 * 1024;
/** The most keys in one `consult`. */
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

/** Checks the number and the length of the keys. A key that is otherwise invalid is no error: it only gets no reply. */
function checkConsult(consult: ConsultCommand): ConsultCommand {
  const { length } = consult.keys;
  if (length < 1 || length > maxConsultKeys) reject('keys', `must number 1 to ${maxConsultKeys}, got ${length}`);
  if (consult.keys.some((key) => key.length > maxKeyLength))
    reject('keys', `include one longer than ${maxKeyLength} characters`);
  return consult;
}
