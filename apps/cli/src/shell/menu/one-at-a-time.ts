import { SynodError } from '@synod/kernel';

/** A lock for commands that would disturb each other. A second command is refused instead of queued. */
export class OneAtATime {
  #running: string | undefined;

  /** Describes the running work, such as `set 3 is being played`. */
  get running(): string | undefined {
    return this.#running;
  }

  /** For a preview: throws `SynodError` `unavailable` if work is running. `name` is the command that wants to begin. */
  require(name: string): void {
    if (this.#running === undefined) return;
    throw new SynodError('unavailable', `${this.#running}; retry ${name} afterwards`);
  }

  /** As `require`, for a command that is run. Its error stays on the screen, so it does not speak of the present. */
  admit(name: string): void {
    if (this.#running === undefined) return;
    throw new SynodError(
      'unavailable',
      `${name} was not run, because an earlier command had not finished; enter it again`,
    );
  }

  async run<T>(name: string, what: string, work: () => Promise<T>): Promise<T> {
    this.admit(name);
    this.#running = what;
    try {
      return await work();
    } finally {
      this.#running = undefined;
    }
  }
}
