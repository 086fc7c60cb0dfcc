import { SynodError } from '@synod/kernel';

/** An operation whose time is up. */
export interface Late {
  /** Names the operation in the message, such as `the write of register "a"`. */
  readonly what: string;
  readonly timeoutMs: number;
  /** A try was still in flight, and may have reached its server. */
  readonly sent: boolean;
  /** The operation certainly did not happen. */
  readonly isDefinite: boolean;
  /** The error that last kept the operation from succeeding, if there was one. */
  readonly problem: SynodError | undefined;
  /** How many numbers a server was still searching for this read, if one was. */
  readonly searched?: bigint | undefined;
}

export function tooLate({ what, timeoutMs, sent, isDefinite, problem, searched }: Late): SynodError {
  const because = problem ? `: ${problem.message}` : '';
  const unanswered = `${what} was not answered in ${timeoutMs} ms`;
  if (searched !== undefined) {
    return new SynodError('deadline', `${unanswered}: the search of its ${searched} numbers needs a longer timeout`);
  }
  if (!isDefinite) {
    // The result of an earlier try says nothing about the try whose answer was lost.
    const before = problem?.definite ? `; an earlier attempt: ${problem.message}` : because;
    const message = `${unanswered}, its outcome is unknown${before}`;
    return new SynodError('deadline', message, { definite: false, cause: problem });
  }
  // An error that a server returned is more informative than a timeout.
  if (problem && problem.code !== 'unavailable') return problem;
  if (sent) return new SynodError('deadline', unanswered + because, { cause: problem });
  return new SynodError('unavailable', `${what} could not be sent in ${timeoutMs} ms${because}`, { cause: problem });
}
