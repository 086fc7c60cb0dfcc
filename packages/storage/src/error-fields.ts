import { errorFields, type FieldsOfErrors } from '@synod/kernel/internal/error-fields';

export interface StoreErrorFields {
  /** The directory of the store, if the message names it. */
  readonly store?: string;
  /** The name of the cluster that a store belongs to, if it was opened for another. */
  readonly storedCluster?: string;
}

export const storeErrors: FieldsOfErrors<StoreErrorFields> = errorFields();
