import type { Time } from '@synod/kernel';
import { lastAtOrBefore } from './search.js';
import type { Message } from './records.js';
import { startTime } from './script.js';

/** The longest time that an undisturbed message travels. */
export const longestTravelMs = 16;
/** A gap between two marks is drawn at most this much wider than the longest travel, however long it lasts. */
const gapExtra = 8;

/** A moment at which something happens. */
export interface Mark {
  readonly time: Time;
  /** Its place on the diagram's axis, on which idle time is shortened. */
  readonly position: number;
}

/** A moment at which stepping halts. */
export interface Stop {
  readonly time: Time;
  /** The message that was handled or lost then, unless it is the moment of an action. */
  readonly message: Message | undefined;
}

/** The order of events as a person sees it, either with heartbeats or without. All lists grow at the end only. */
export class Track {
  readonly marks: Mark[] = [{ time: startTime, position: 0 }];
  readonly stops: Stop[] = [{ time: startTime, message: undefined }];
  readonly #messages: { readonly time: Time; readonly message: Message }[] = [];
  /** The messages that travel for longer than usual. */
  readonly #slow = new Set<Message>();

  mark(time: Time): void {
    const last = this.marks.at(-1)!;
    if (time > last.time) this.marks.push({ time, position: last.position + widthOf(time - last.time) });
  }

  stop(time: Time, message?: Message): void {
    this.mark(time);
    const last = this.stops.at(-1)!;
    // One moment is one stop. It is about a message if there is one.
    if (last.time === time) this.stops[this.stops.length - 1] = { time, message: last.message ?? message };
    else this.stops.push({ time, message });
  }

  sent(message: Message): void {
    this.mark(message.sentAt);
    this.#messages.push({ time: message.sentAt, message });
  }

  slowed(message: Message): void {
    this.#slow.add(message);
  }

  /** The messages that were on their way at some moment of this span, in the order of sending. */
  messagesIn(from: Time, to: Time): Message[] {
    const first = lastAtOrBefore(this.#messages, from - longestTravelMs) + 1;
    const last = lastAtOrBefore(this.#messages, to);
    const recent = this.#messages.slice(first, last + 1).map(({ message }) => message);
    const candidates = [...new Set([...this.#slow, ...recent])];
    const found = candidates.filter(({ sentAt, landedAt = Infinity }) => sentAt <= to && landedAt >= from);
    return found.sort((a, b) => a.id - b.id);
  }

  /** The index of the last mark up to a time. */
  markIndexAt(time: Time): number {
    return Math.max(0, lastAtOrBefore(this.marks, time));
  }

  markAfter(time: Time): Mark | undefined {
    return this.marks[this.markIndexAt(time) + 1];
  }

  /** The last stop up to a time. */
  stopAt(time: Time): Stop {
    return this.stops[Math.max(0, lastAtOrBefore(this.stops, time))]!;
  }

  stopAfter(time: Time): Stop | undefined {
    return this.stops[lastAtOrBefore(this.stops, time) + 1];
  }

  /** The start of the run is its own predecessor. */
  stopBefore(time: Time): Stop {
    const index = lastAtOrBefore(this.stops, time);
    const isAtStop = this.stops[index]?.time === time;
    return this.stops[Math.max(0, isAtStop ? index - 1 : index)]!;
  }

  positionOf(time: Time): number {
    const mark = this.marks[this.markIndexAt(time)]!;
    return mark.position + widthOf(time - mark.time);
  }

  /** The time of the last mark up to a position. */
  timeAt(position: number): Time {
    const index = lastAtOrBefore(this.marks, position, (mark) => mark.position);
    return this.marks[Math.max(0, index)]!.time;
  }
}

/** Time is drawn to scale for as long as a message can travel. Beyond that it shrinks towards a limit. */
function widthOf(ms: number): number {
  if (ms <= longestTravelMs) return ms;
  const idleMs = ms - longestTravelMs;
  return longestTravelMs + (gapExtra * idleMs) / (idleMs + gapExtra);
}
