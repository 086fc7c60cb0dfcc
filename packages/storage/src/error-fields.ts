import { errorFields, type FieldsOfErrors } from '@synod/kernel/internal/error-fields';

export interface StoreErrorFields {
  /** The store's directory. If this is set, the message names it already. */
  readonly store?: string;
  /** The cluster and node to which the store belongs. Set if the caller tried to open it for another cluster. */
  readonly storedIdentity?: { readonly cluster: string; readonly node: string };
  /** Set if the store's owner has stopped because another process has opened the store (see other-owner.ts). */
  readonly hasOtherOwner?: boolean;
}

export const storeErrors: FieldsOfErrors<StoreErrorFields> = errorFields();
