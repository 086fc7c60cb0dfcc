import type { Clock } from '@synod/kernel';
import type { Command } from '../store/commands.js';

/** How often the leader repeats its poll for feature levels while a member is down or runs an earlier release. */
const askEveryMs = 5_000;

type Advertise = Extract<Command, { type: 'advertise' }>;

/**
 * Finds the highest feature level that all members support, so that no command is logged that a member cannot apply.
 * The leader logs a question, and each member logs its answer. Only answers to the latest question count, because a
 * server may have been downgraded since it answered an earlier one.
 */
export class LevelPoll {
  readonly #clock: Clock;
  readonly #level: number;
  /** The log index of the latest question, or 0 if there is none. `#levels` holds each server's answer to it. */
  #question = 0;
  readonly #levels = new Map<string, number>();
  /** The last question of this process: when it was submitted, and its index once it is applied. */
  #asked: { readonly at: number; index?: number } | undefined;

  /** `level` is the highest feature level that this server supports. */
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

  /**
   * Returns the command that this server should submit now, if any: an answer, or as leader a question or an `enable`.
   * `own` is its `advertise` command without a poll, and `enabled` is the active level. Pass `members` only on the
   * leader.
   */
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
