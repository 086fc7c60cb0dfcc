import type { NodeId, Time } from '@synod/kernel';
import { writeBackPrefix } from '@synod/kernel/internal/narrator';
import type { Flight } from '@synod/simulator';
import type { FlightControls, LossCause, Wiretap } from '@synod/simulator/internal/wiretap';
import type { Recording } from './recording.js';
import { progressOf, type Message } from './records.js';
import { refusal, startTime, type Interference } from './script.js';

/** How much one delay holds a message back. */
export const delayMs = 100;
/** How long after its original a duplicate arrives. */
const duplicateMs = 8;

interface Surroundings {
  readonly now: () => Time;
  readonly controls: () => FlightControls;
  readonly isSilent: (server: NodeId) => boolean;
  readonly isHeartbeat: (flight: Flight) => boolean;
  readonly contentsOf: (flight: Flight) => readonly string[];
}

/** Records the way of each message, drops those of silent servers, and lets a person interfere with the others. */
export class MessageLog implements Wiretap {
  readonly #recording: Recording;
  readonly #surroundings: Surroundings;
  /** The messages that a server has not yet handled, and that are not lost. */
  readonly #open = new Map<Flight, Message>();

  constructor(recording: Recording, surroundings: Surroundings) {
    this.#recording = recording;
    this.#surroundings = surroundings;
  }

  sent(flight: Flight, original?: Flight): void {
    this.#record(flight, original && this.#open.get(original));
    // A duplicate is made by the network, of a message that had already left.
    if (!original && this.#surroundings.isSilent(flight.from)) this.#surroundings.controls().drop(flight);
  }

  arrived(flight: Flight): void {
    const message = this.#open.get(flight);
    if (!message) return;
    message.landedAt = this.#surroundings.now();
    for (const track of this.#recording.tracksOf(message)) track.stop(message.landedAt, message);
  }

  delivered(flight: Flight): void {
    const message = this.#open.get(flight);
    if (message) this.#end(message, false, `${flight.to} received it, and has not acted on it.`);
  }

  lost(flight: Flight, cause: LossCause): void {
    const message = this.#open.get(flight) ?? this.#record(flight, undefined);
    this.#open.delete(flight);
    if (message) this.#end(message, true, this.#whyLost(message, cause));
  }

  /** A server's machine has taken a message, and `sentence` says what it did. */
  handled(server: NodeId, body: unknown, sentence: string | undefined): void {
    for (const [flight, { end }] of this.#open) {
      if (!end || flight.to !== server || flight.message !== body) continue;
      this.#open.delete(flight);
      if (sentence !== undefined) end.sentence = sentence;
      return;
    }
  }

  /** A server is down, so the messages that waited in it are gone. */
  abandon(server: NodeId): void {
    for (const [flight, message] of this.#open) {
      if (flight.to !== server || message.landedAt === undefined) continue;
      this.#open.delete(flight);
      this.#end(message, true, `It was lost, because ${server} went down before handling it.`);
    }
  }

  /** Throws a refusal unless the message is in flight. */
  interfere({ type, message: id }: Interference): void {
    const found = [...this.#open].find(([, open]) => open.id === id && open.landedAt === undefined);
    if (!found) throw refusal(`Message ${id} is not in flight.`);
    const [flight, message] = found;
    const controls = this.#surroundings.controls();
    if (type === 'drop') return controls.drop(flight);
    if (type === 'duplicate') return controls.duplicate(flight, duplicateMs);
    const now = this.#surroundings.now();
    controls.delay(flight, delayMs);
    message.legs.push({ since: now, progress: progressOf(message, now), due: flight.arrival });
    for (const track of this.#recording.tracksOf(message)) track.slowed(message);
  }

  /** Returns undefined before the run begins. */
  #record(flight: Flight, original: Message | undefined): Message | undefined {
    const { now, isHeartbeat, contentsOf } = this.#surroundings;
    const sentAt = now();
    const isHidden = original?.isHeartbeat ?? isHeartbeat(flight);
    if (sentAt <= startTime) return undefined;
    const { type } = flight.message as { readonly type: string };
    const isWriteBack = type === 'write' && contentsOf(flight)[0]?.startsWith(writeBackPrefix);
    const message: Message = {
      id: this.#recording.messages.length + 1,
      from: flight.from,
      to: flight.to,
      type,
      name: original?.name ?? (isWriteBack ? 'impose' : type),
      isHeartbeat: isHidden,
      copyOf: original?.id,
      sentAt,
      legs: [{ since: sentAt, progress: original ? progressOf(original, sentAt) : 0, due: flight.arrival }],
      contents: () => contentsOf(flight),
    };
    this.#open.set(flight, message);
    this.#recording.addMessage(message);
    if (original) for (const track of this.#recording.tracksOf(message)) track.slowed(message);
    return message;
  }

  #end(message: Message, isLost: boolean, sentence: string): void {
    const time = this.#surroundings.now();
    message.landedAt ??= time;
    message.end = { time, isLost, sentence };
    for (const track of this.#recording.tracksOf(message)) track.stop(time, message);
  }

  #whyLost({ from, to, sentAt }: Message, cause: LossCause): string {
    switch (cause) {
      case 'cut':
        return `It was lost, because the link between ${from} and ${to} is cut.`;
      case 'down':
        return `It was lost, because ${to} is down.`;
      case 'refused':
        return `${to} refused it, because it does not accept the disk or the process that sent it.`;
      case 'dropped':
        if (sentAt === this.#surroundings.now()) return `It was never sent, because ${from} is silent.`;
        return `It was dropped on the way. Neither ${from} nor ${to} can tell that from a long delay.`;
    }
  }
}
