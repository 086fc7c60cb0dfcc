import { errorFields, type FieldsOfErrors } from '@synod/kernel/internal/error-fields';

export interface ConfigErrorFields {
  /** Where the wrong value stands in a configuration: `['servers', 2, 'address']`. */
  readonly path?: readonly PropertyKey[];
}

export const configErrors: FieldsOfErrors<ConfigErrorFields> = errorFields();
