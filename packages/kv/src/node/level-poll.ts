import type { Clock } from '@synod/kernel';
import type { Command } from '../store/commands.js';

/** How often a leader asks again while a member is down or runs an earlier release. */
const askEveryMs = 5_000;

type Advertise = Extract<Command, { type: 'advertise' }>;

/**
 * Finds the level of commands that all members know. The leader asks through the log, and only answers to the last
 * question count, because a server may have gone back to an earlier release since it answered another.
 */
export class LevelPoll {
  readonly #clock: Clock;
  readonly #level: number;
  /** The index of the last question, and the servers' answers to it. */
  #question = 0;
  readonly #levels = new Map<string, number>();
  /** The last question of this process: when it was submitted, and its index once it is applied. */
  #asked: { readonly at: number; index?: number } | undefined;

  /** `level`: the highest that this server knows. */
  constructor(clock: Clock, level: number) {
    this.#clock = clock;
    this.#level = level;
  }

  applied({ server, poll }: Advertise, index: number, self: string): void {
    if (poll?.question === 0) {
      this.#question = index;
      this.#levels.clear();
      if (server === self && this.#asked) this.#asked.index = index;
    } else if (poll?.question !== this.#question) return;
    this.#levels.set(server, poll.level);
  }

  /** What this server must submit. `own`: its plain `advertise`. `members`: given only if it leads. */
  due(own: Advertise, enabled: number, members: readonly string[] | undefined): Command | undefined {
    if (enabled >= this.#level) return undefined;
    const say = (question: number): Command => ({ ...own, poll: { question, level: this.#level } });
    if (this.#question > 0 && !this.#levels.has(own.server)) return say(this.#question);
    if (!members) return undefined;
    const now = this.#clock.now();
    const level = Math.min(...members.map((id) => this.#levels.get(id) ?? 1));
    const isRecent = this.#asked !== undefined && now - this.#asked.at < askEveryMs;
    if (isRecent)
      return this.#asked!.index === this.#question && level > enabled ? { type: 'enable', level } : undefined;
    this.#asked = { at: now };
    return say(0);
  }
}
