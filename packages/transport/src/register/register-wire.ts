import type { SynodError } from '@synod/kernel';
import type { ReadResult, ReplicaReply, Tag, Timestamp } from '@synod/register';
import { asBuffer } from '@synod/rpc/internal/encoding/as-buffer';
import { hex, positive, reject, required } from '@synod/rpc/internal/encoding/wire-checks';
import { readFailure } from '@synod/rpc/internal/errors/failure-wire';
import { senseless } from '@synod/rpc/internal/errors/wire-errors';
import type * as wire from '@synod/rpc/internal/gen/synod/register/v1/register_service';
import { readTag, writeTag } from './register-types.js';
import type { OperationOutcome, RegisterOperation } from './operation.js';

/*
 * Converts register operations and their results between the generated types of
 * synod/register/v1/register_service.proto and the types that the rest of the code uses.
 */

/** Does not check the operation. That happens later, so that an invalid request fails alone and not with its batch. */
export function readOperation({ $case: type, value }: NonNullable<wire.Operation['operation']>): RegisterOperation {
  switch (type) {
    case 'write':
      return { type, key: value.key, value: value.value };
    case 'consult':
      return { type, keys: value.keys, timestampOnly: value.timestampOnly };
    default:
      return { type, key: value.key };
  }
}

/** Never throws. A malformed result becomes an `internal` error, which says that the outcome is unknown. */
export function readResult(from: wire.OperationResult | undefined): OperationOutcome | SynodError {
  const result = from?.result;
  try {
    switch (result?.$case) {
      case 'read':
        return readRead(result.value);
      case 'written':
        return { type: 'written', tag: readWritten(result.value) };
      case 'consulted':
        return { type: 'consulted', replies: result.value.replies.map(readReply) };
      case 'failure':
        return readFailure(result.value);
      default:
        return reject('result', 'is missing');
    }
  } catch (error) {
    return senseless(error);
  }
}

export function writeRead({ value, tag }: Omit<ReadResult, 'type'>): wire.ReadResponse {
  return { value: value && asBuffer(value), tag: tag && writeTag(tag) };
}

export function readRead({ value, tag }: wire.ReadResponse): ReadResult {
  return { type: 'value', value, tag: tag && readTag(tag, 'tag') };
}

/** Returns undefined for an empty message, which means that the replica has no reply for that key. */
function readReply({ value, tag, incarnation, replicas, basis }: wire.ReplicaReply): ReplicaReply | undefined {
  if (!value && !tag && incarnation.length === 0 && replicas === 0 && basis.length === 0) return undefined;
  return {
    value,
    timestamp: tag && readTimestamp(tag, incarnation),
    replicas: positive(replicas, 'replicas'),
    basis: hex(basis, 8, 'basis'),
  };
}

function readTimestamp(tag: NonNullable<wire.ReplicaReply['tag']>, incarnation: Uint8Array): Timestamp {
  const [counter, writer] = readTag(tag, 'tag');
  return { counter, writer, incarnation: hex(incarnation, 8, 'incarnation') };
}

export function writeWritten({ tag }: { readonly tag: Tag }): wire.WriteResponse {
  return { tag: writeTag(tag) };
}

export function readWritten({ tag }: { readonly tag?: wire.WriteResponse['tag'] }): Tag {
  return readTag(required(tag, 'tag'), 'tag');
}
