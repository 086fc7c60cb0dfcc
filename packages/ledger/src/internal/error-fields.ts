import { errorFields, type FieldsOfErrors } from '@synod/kernel/internal/error-fields';

export interface FileErrorFields {
  /** The first refused line of a file in which the offending text is not UTF-8. */
  readonly garbledLine?: number;
}

export const fileErrors: FieldsOfErrors<FileErrorFields> = errorFields();
