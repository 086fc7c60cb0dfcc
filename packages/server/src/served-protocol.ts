import type { Protocol, SynodError } from '@synod/kernel';

/** A protocol that a server can run. Commands, results and messages each have a `type`, for metrics and failpoints. */
export interface ServedProtocol extends Protocol {
  command: { readonly type: string };
  /** The result of a command. A result with the type `error` must be a `Refusal`. */
  result: { readonly type: string };
  message: { readonly type: string };
}

/** The error result of a command, from the state machine or from a closed `RequestGate`. */
export interface Refusal {
  readonly type: 'error';
  readonly error: SynodError;
}
