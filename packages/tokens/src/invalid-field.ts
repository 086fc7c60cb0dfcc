import { SynodError } from '@synod/kernel';
import { withFields } from '@synod/kernel/internal/error-fields';

/** The error for a token's field. It keeps the problem apart, because a scheme file names the field in its own way. */
export function invalidField(field: 'id' | 'name' | 'domain', problem: string): SynodError {
  return withFields(new SynodError('invalid_argument', `${field}: ${problem}`), { problem });
}
