/**
 * `simulateStateMachine` rejects with this error if it finds that `apply` is not deterministic, or that a snapshot does
 * not restore. The message says what differed or failed, and where.
 */
export class StateMachineError extends Error {
  override readonly name = 'StateMachineError';
  /**
   * `apply`: instances disagree although they applied the same commands. `snapshot`: a snapshot does not restore the
   * state, or the function `snapshot` or `restore` failed.
   */
  readonly kind: 'apply' | 'snapshot';
  /** The seed of the failed run. Pass it as `seeds: [seed]` to repeat the run. */
  readonly seed: number;

  constructor(kind: 'apply' | 'snapshot', seed: number, lines: readonly string[], options?: ErrorOptions) {
    const problem = kind === 'apply' ? '`apply` is not deterministic' : 'a snapshot does not restore';
    super([`${problem} (seed ${seed})`, ...lines].join('\n'), options);
    this.kind = kind;
    this.seed = seed;
  }
}
