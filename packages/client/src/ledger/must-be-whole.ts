import { invalid } from '@synod/kernel/internal/arguments';

/** Throws `SynodError` `invalid_argument`. */
export function mustBeWhole(name: string, value: number | undefined, least: number): void {
  if (value === undefined || (Number.isSafeInteger(value) && value >= least)) return;
  throw invalid(name, `be a whole number of at least ${least}`, value);
}
