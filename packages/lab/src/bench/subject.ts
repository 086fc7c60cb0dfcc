import type { SynodError } from '@synod/kernel';

/** Called when an operation ends, with its kind and any error. */
export type Ended = (kind: string, error?: SynodError) => void;

/** The result of the check after the load. */
export interface Verification {
  /** How many acknowledged operations, or records of their effects, were checked. */
  readonly checked: number;
  /** One line for each of the first few violations. */
  readonly lost: readonly string[];
  /** Data to compare with that of other processes. */
  readonly facts: Readonly<Record<string, number | string>>;
}

/** The system under load, as a worker process drives it. */
export interface Subject {
  /** Begins one operation. `ended` is called once, and not before this returns. */
  begin(ended: Ended): void;
  /** Monotonic counters, such as groups of writes. Their growth during the measurement is reported. */
  counters?(): Readonly<Record<string, number>>;
  /**
   * Checks that no acknowledged operation was lost. Called when nothing is in flight. `facts` come from the process
   * that generated the load.
   */
  verify(facts?: Verification['facts']): Promise<Verification>;
  close(): Promise<void>;
}
