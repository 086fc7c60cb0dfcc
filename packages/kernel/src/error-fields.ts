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
  /** Where the wrong value stands in a configuration: `['servers', 2, 'address']`. */
  readonly path?: readonly PropertyKey[];
  /** The first refused line of a file in which the offending text is not UTF-8. */
  readonly garbledLine?: number;
  /** The directory of the store, if the message names it. */
  readonly store?: string;
  /** The name of the cluster that a store belongs to, if it was opened for another. */
  readonly storedCluster?: string;
  /** The peer which remembers that another disk has superseded this node's. */
  readonly supersededAccordingTo?: NodeId;
  /** One side has refused the other's certificate, or only one side uses TLS. */
  readonly isAboutTls?: boolean;
  /** The service that was called, if the server lacks it or its method. */
  readonly unservedService?: 'ledger' | 'register' | 'token' | 'kv';
  /** The command was applied, although the call has failed. */
  readonly wasApplied?: boolean;
  /** The number of the layout for which another change was chosen. */
  readonly lostLayout?: number;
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
