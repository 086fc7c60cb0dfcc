import { errorFields, type FieldsOfErrors } from '@synod/kernel/internal/error-fields';

export interface LayoutErrorFields {
  /** The number of the layout for which another change was chosen. */
  readonly lostLayout?: number;
}

export const layoutErrors: FieldsOfErrors<LayoutErrorFields> = errorFields();
