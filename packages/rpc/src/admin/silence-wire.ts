import { reject } from '../encoding/wire-checks.js';
import { SilentPhase, type SilenceRequest } from '../gen/synod/admin/v1/admin_service.js';
import { checkKey } from '../encoding/name-checks.js';
import type { SilenceOrder, SilenceSubject } from './admin-backend.js';

/* Converts silences to and from admin_service.proto. All functions throw `SynodError` `invalid_argument`. */

export function writeSilence({ phase, afterMs, ...subject }: SilenceOrder): SilenceRequest {
  if (!Number.isInteger(afterMs) || afterMs < 0 || afterMs >= 2 ** 32) {
    reject('afterMs', `is ${afterMs} instead of a whole number from 0 to ${2 ** 32 - 1}`);
  }
  return { subject: writeSubject(subject), phase: writePhase(phase), afterMs };
}

export function writeSubject({ key, token }: SilenceSubject): SilenceRequest['subject'] {
  if (key !== undefined && token !== undefined)
    reject('token', 'cannot be combined with a key: a silence applies to one or the other');
  if (key !== undefined) return { $case: 'key', value: key };
  return token === undefined ? undefined : { $case: 'token', value: token };
}

/** Checks only that a token's id is well formed. The server checks whether the token exists. */
export function readSubject(subject: SilenceRequest['subject']): SilenceSubject {
  switch (subject?.$case) {
    case 'key':
      return { key: checkKey(subject.value) };
    case 'token':
      return { token: checkKey(subject.value, 'token') };
    default:
      return {};
  }
}

function writePhase(phase: SilenceOrder['phase']): SilentPhase {
  switch (phase) {
    case 'read':
      return SilentPhase.READ;
    case 'write':
      return SilentPhase.WRITE;
    default:
      return SilentPhase.UNSPECIFIED;
  }
}

export function readPhase(phase: SilentPhase): SilenceOrder['phase'] {
  switch (phase) {
    case SilentPhase.UNSPECIFIED:
      return undefined;
    case SilentPhase.READ:
      return 'read';
    case SilentPhase.WRITE:
      return 'write';
    default:
      return reject('phase', 'is neither read nor write');
  }
}
