import type { Output, Protocol, RecordReader } from '@synod/kernel';

/**
 * Reads records as the running step has left them. A loop shows a machine what its earlier steps have persisted, but a step that
 * takes several transfers may meet the repeat of one that it has decided itself.
 */
export class StepReader<P extends Protocol> implements RecordReader<P['record']> {
  readonly #earlier: RecordReader<P['record']>;
  #step: Pick<Output<P>, 'persist'> = { persist: [] };
  /** The first `#indexed` puts of the step. Most steps read before they put, and need none. */
  #index: Map<string, P['record'] | undefined> | undefined;
  #indexed = 0;

  constructor(earlier: RecordReader<P['record']>) {
    this.#earlier = earlier;
  }

  /** A step begins, whose puts will be added to `step`. */
  begin(step: Pick<Output<P>, 'persist'>): void {
    this.#step = step;
    this.#index = undefined;
    this.#indexed = 0;
  }

  get(key: string): P['record'] | undefined {
    const { persist } = this.#step;
    while (this.#indexed < persist.length) {
      const put = persist[this.#indexed++]!;
      (this.#index ??= new Map()).set(put.key, put.value);
    }
    return this.#index?.has(key) ? this.#index.get(key) : this.#earlier.get(key);
  }
}
