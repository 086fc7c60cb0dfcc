import { SynodError } from '@synod/kernel';

/** A lock for commands that would disturb each other. A second command is refused instead of queued. */
export class OneAtATime {
  #underWay: string | undefined;

  /** Describes the running work, such as `set 3 is being played`. */
  get underWay(): string | undefined {
    return this.#underWay;
  }

  /** Throws `SynodError` `unavailable` if work is running. `name` is the command that wants to begin. */
  require(name: string): void {
    if (this.#underWay === undefined) return;
    throw new SynodError('unavailable', `${this.#underWay}; retry ${name} afterwards`);
  }

  async run<T>(name: string, what: string, work: () => Promise<T>): Promise<T> {
    this.require(name);
    this.#underWay = what;
    try {
      return await work();
    } finally {
      this.#underWay = undefined;
    }
  }
}
