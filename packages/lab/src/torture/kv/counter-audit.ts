import { SynodError } from '@synod/kernel';

/** Verifies a counter to which each call adds one. */
export class CounterAudit {
  readonly #returned = new Set<number>();
  readonly #problems: string[] = [];
  #highest = 0;
  /** The calls that have not certainly failed. */
  #attempted = 0;

  get acknowledged(): number {
    return this.#returned.size;
  }

  /** Makes a call that resolves to the new count. */
  async raise(call: () => Promise<number>): Promise<void> {
    const highestBefore = this.#highest;
    this.#attempted++;
    try {
      const count = await call();
      if (this.#returned.has(count)) this.#problems.push(`the counter returned ${count} twice`);
      else if (count < highestBefore) this.#problems.push(`the counter returned ${count} after ${highestBefore}`);
      this.#returned.add(count);
      this.#highest = Math.max(this.#highest, count);
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      if (error.definite) this.#attempted--;
    }
  }

  /** `last`: the count after all calls, if it could be read. */
  problems(last: number | undefined): string[] {
    const least = Math.max(this.acknowledged, this.#highest);
    if (last === undefined || (least <= last && last <= this.#attempted)) return this.#problems;
    const bounds = `${least} was acknowledged and ${this.#attempted} attempted`;
    return [...this.#problems, `the counter ends at ${last}, although ${bounds}`];
  }
}
