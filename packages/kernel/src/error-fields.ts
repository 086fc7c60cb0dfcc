// Facts about an error that Synod's own code acts on, so that a message can be reworded without changing behaviour.
// They lie beside the error and not on it: programs print, compare and serialise errors, and are promised none of this.
import { weakMapOfAllCopies } from './copies.js';
import { SynodError, type ErrorCode, type SynodErrorOptions } from './errors.js';
import type { NodeId } from './machine.js';

/** The last clause of a message that says what became of a call. */
export const outcomes = { nothingDone: 'nothing was done', unknown: 'the outcome is unknown' } as const;

export type Outcome = (typeof outcomes)[keyof typeof outcomes];

export interface ErrorFields {
  /** The last clause of the message. */
  readonly outcome?: Outcome;
  /** The message without `outcome`. */
  readonly summary?: string;
  /** What is wrong, without the file, field or method that the message begins with, and without `outcome`. */
  readonly problem?: string;
  /** Why an earlier attempt has failed, if a timeout or a cancellation has ended the last one. */
  readonly earlierProblem?: string;
  /** The peer which remembers that another disk has superseded this node's. */
  readonly supersededAccordingTo?: NodeId;
  /** On the reason of an abort: the request is a duplicate, and another server has answered first. */
  readonly isAnsweredElsewhere?: boolean;
}

const fieldsByError = weakMapOfAllCopies<Error, ErrorFields>('errorFields');

/** Adds fields to an error, and returns it. */
export function withFields<E extends Error>(error: E, fields: ErrorFields): E {
  fieldsByError.set(error, { ...fieldsByError.get(error), ...fields });
  return error;
}

/** The fields of anything that was thrown. Those of its cause do not count. */
export function fieldsOf(error: unknown): ErrorFields {
  return fieldsByError.get(error as Error) ?? {};
}

/** A typed view of further fields, which a package declares for itself. `restate` keeps them too. */
export interface FieldsOfErrors<Fields> {
  /** Adds fields to an error, and returns it. */
  readonly with: <E extends Error>(error: E, fields: Fields & ErrorFields) => E;
  readonly of: (error: unknown) => Fields & ErrorFields;
}

/** All members of `Fields` must be optional. */
export function errorFields<Fields extends object>(): FieldsOfErrors<Fields> {
  return { with: withFields, of: (error) => fieldsOf(error) as Fields };
}

/** The same message and fields under another code or `definite`. */
export function restate(error: SynodError, code: ErrorCode, options: SynodErrorOptions): SynodError {
  return withFields(new SynodError(code, error.message, options), fieldsOf(error));
}

/** An error whose message ends with what became of the call. It is definite if nothing was done. */
export function outcomeError(code: ErrorCode, summary: string, outcome: Outcome, options?: ErrorOptions): SynodError {
  const definite = outcome === outcomes.nothingDone;
  return withFields(new SynodError(code, `${summary}; ${outcome}`, { ...options, definite }), { summary, outcome });
}

/** The error of a call that certainly had no effect. */
export function nothingDone(code: ErrorCode, summary: string, options?: ErrorOptions): SynodError {
  return outcomeError(code, summary, outcomes.nothingDone, options);
}

/** The message without its outcome, for a caller that states an outcome of its own. */
export function withoutOutcome(error: Error): string {
  return fieldsOf(error).summary ?? error.message;
}

/** The message without `nothing was done`, for a context in which that would mislead. An unknown outcome stays. */
export function withoutNothingDone(error: Error): string {
  return fieldsOf(error).outcome === outcomes.nothingDone ? withoutOutcome(error) : error.message;
}
