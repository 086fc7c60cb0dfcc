import { SynodError } from '@synod/kernel';
import { checkDomain, checkId, checkName } from '@synod/tokens/vocabulary';
import { reject, required } from '@synod/rpc/internal/encoding/wire-checks';
import { readFailure, writeFailure } from '@synod/rpc/internal/errors/failure-wire';
import { senseless } from '@synod/rpc/internal/errors/wire-errors';
import type * as wire from '@synod/rpc/internal/gen/synod/token/v1/token_service';
import { readTag, writeTag } from '../register/register-types.js';
import type { TokenOperation, TokenOutcome } from './operation.js';
import type { TokenRead, TokenWrite } from './token-backend.js';

/*
 * Converts token operations and their results to and from synod/token/v1/token_service.proto. The functions that read a
 * request throw `SynodError` `invalid_argument`, naming the field.
 */

export function writeOperation(operation: TokenOperation): wire.Operation {
  if (operation.type === 'write') {
    const { id, name, domain } = checkWrite(operation);
    return { operation: { $case: 'write', value: { id, name, domain } } };
  }
  return { operation: { $case: operation.type, value: { id: idOf(operation.id) } } };
}

export function readOperation({ operation }: wire.Operation): TokenOperation {
  const { $case: type, value } = required(operation, 'operation');
  if (type !== 'write') return { type, id: idOf(value.id) };
  const { id, name, domain } = value;
  return { type, ...checkWrite({ id, name, domain: required(domain, 'domain') }) };
}

/**
 * Throws `SynodError` `invalid_argument`. A name with U+FFFD is refused, because a decoder puts that character in place
 * of bytes that are not UTF-8. The token would then have another name, and other hashes, than the caller meant.
 */
export function checkWrite({ id, name, domain }: TokenWrite): TokenWrite {
  checkName(name);
  if (name.includes('\uFFFD')) reject('name:', 'is not valid Unicode');
  checkDomain(domain);
  return { id: idOf(id), name, domain };
}

/** Throws `SynodError` `invalid_argument`. */
export function idOf(id: string): string {
  checkId(id);
  return id;
}

export function writeResult(result: TokenOutcome | SynodError): wire.OperationResult {
  return { result: result instanceof SynodError ? { $case: 'failure', value: writeFailure(result) } : cased(result) };
}

/** Never throws. A malformed result becomes an `internal` error, which says that the outcome is unknown. */
export function readResult(from: wire.OperationResult | undefined): TokenOutcome | SynodError {
  const result = from?.result;
  try {
    switch (result?.$case) {
      case 'created':
      case 'dropped':
        return { type: result.$case, ...readChanged(result.value) };
      case 'written':
        return { type: 'written', partial: result.value.partial, ...readChanged(result.value) };
      case 'read':
        return { type: 'read', ...readRead(result.value) };
      case 'failure':
        return readFailure(result.value);
      default:
        return reject('result', 'is missing');
    }
  } catch (error) {
    return senseless(error);
  }
}

export function writeRead({ token, tag }: TokenRead): wire.ReadResponse {
  return { ...token, tag: writeTag(tag) };
}

export function readRead({ id, name, domain, partial, final, tag }: wire.ReadResponse): TokenRead {
  const token = { id, name, domain: required(domain, 'domain'), partial, final: required(final, 'final') };
  return { token, ...readChanged({ tag }) };
}

export function readChanged({ tag }: { readonly tag?: wire.CreateResponse['tag'] }): Pick<TokenRead, 'tag'> {
  return { tag: readTag(required(tag, 'tag'), 'tag') };
}

function cased(outcome: TokenOutcome): wire.OperationResult['result'] {
  const tag = writeTag(outcome.tag);
  switch (outcome.type) {
    case 'created':
    case 'dropped':
      return { $case: outcome.type, value: { tag } };
    case 'written':
      return { $case: 'written', value: { partial: outcome.partial, tag } };
    case 'read':
      return { $case: 'read', value: writeRead(outcome) };
  }
}
