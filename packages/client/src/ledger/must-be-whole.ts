import { SynodError } from '@synod/kernel';

/** Throws `SynodError` `invalid_argument`. */
export function mustBeWhole(name: string, value: number | undefined, least: number): void {
  if (value === undefined || (Number.isSafeInteger(value) && value >= least)) return;
  throw new SynodError('invalid_argument', `${name}: must be a whole number of at least ${least}, got ${value}`);
}
