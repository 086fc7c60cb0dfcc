import { errorFields, type FieldsOfErrors } from '@synod/kernel/internal/error-fields';

export interface CommandErrorFields {
  /** The command was applied, although the call has failed. */
  readonly wasApplied?: boolean;
}

export const commandErrors: FieldsOfErrors<CommandErrorFields> = errorFields();
