import { errorFields, type FieldsOfErrors } from '@synod/kernel/internal/error-fields';

export interface FileErrorFields {
  /** The line of the first problem in the error's message that quotes text which was not valid UTF-8. */
  readonly garbledLine?: number;
}

export const fileErrors: FieldsOfErrors<FileErrorFields> = errorFields();
