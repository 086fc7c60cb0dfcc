import { SynodError } from '@synod/kernel';

/** A lock for commands that would disturb each other. A second command is refused instead of queued. */
export class OneAtATime {
  #running: string | undefined;

  /** Describes the running work, such as `set 3 is being played`. */
  get running(): string | undefined {
    return this.#running;
  }

  /** Throws `SynodError` `unavailable` if work is running. `name` is the command that wants to begin. */
  require(name: string): void {
    if (this.#running === undefined) return;
    throw new SynodError('unavailable', `${this.#running}; retry ${name} afterwards`);
  }

  async run<T>(name: string, what: string, work: () => Promise<T>): Promise<T> {
    this.require(name);
    this.#running = what;
    try {
      return await work();
    } finally {
      this.#running = undefined;
    }
  }
}
