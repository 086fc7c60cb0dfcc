import { errorFields, type FieldsOfErrors } from '@synod/kernel/internal/error-fields';

export interface StoreErrorFields {
  /** The directory of the store, if the message names it. */
  readonly store?: string;
  /** Whose store it is, if it was opened for another cluster. */
  readonly storedIdentity?: { readonly cluster: string; readonly node: string };
}

export const storeErrors: FieldsOfErrors<StoreErrorFields> = errorFields();
