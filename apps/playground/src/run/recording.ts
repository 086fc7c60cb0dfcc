import type { NodeId, Time } from '@synod/kernel';
import type { Frame, Incident, Message, Timer, TimerChange } from './records.js';
import { lastAtOrBefore } from './search.js';
import { Track } from './track.js';

/** All that has happened in a run. The page shows any past moment from it, without simulating. */
export class Recording {
  /** By id, from 1. */
  readonly messages: Message[] = [];
  readonly incidents: Incident[] = [];
  readonly frames: Frame[] = [];
  /** They are kept apart from the frames, because most heartbeats move a timer and change nothing else. */
  readonly #timers = new Map<NodeId, TimerChange[]>();
  readonly #withHeartbeats = new Track();
  readonly #withoutHeartbeats = new Track();
  #hash = 0x811c9dc5;

  track(showsHeartbeats: boolean): Track {
    return showsHeartbeats ? this.#withHeartbeats : this.#withoutHeartbeats;
  }

  /** The tracks that show a message. */
  tracksOf({ isHeartbeat }: Pick<Message, 'isHeartbeat'>): Track[] {
    return isHeartbeat ? [this.#withHeartbeats] : [this.#withHeartbeats, this.#withoutHeartbeats];
  }

  /** A hash of the times, ends and types of all messages. It shows whether a replay has given the same run. */
  get fingerprint(): number {
    return this.#hash >>> 0;
  }

  addMessage(message: Message): void {
    this.messages.push(message);
    for (const track of this.tracksOf(message)) track.sent(message);
    const line = `${message.sentAt} ${message.from} ${message.to} ${message.type}`;
    for (let i = 0; i < line.length; i++) this.#hash = Math.imul(this.#hash ^ line.charCodeAt(i), 0x01000193);
  }

  addIncident(incident: Incident): void {
    this.incidents.push(incident);
    for (const track of this.tracksOf({ isHeartbeat: false })) track.mark(incident.time);
  }

  /** Makes stepping halt at this time, although no message ends then. */
  addStop(time: Time): void {
    for (const track of this.tracksOf({ isHeartbeat: false })) track.stop(time);
  }

  /** A later frame of the same moment takes the place of the earlier one. */
  addFrame(frame: Frame): void {
    if (this.frames.at(-1)?.time === frame.time) this.frames.pop();
    this.frames.push(frame);
  }

  /** Records a server's timer, if it has changed. */
  setTimer(server: NodeId, time: Time, timer: Timer | undefined): void {
    const changes = this.#timers.get(server) ?? [];
    this.#timers.set(server, changes);
    const before = changes.at(-1)?.timer;
    const isSame = before?.purpose === timer?.purpose && before?.dueAt === timer?.dueAt;
    if (!isSame) changes.push({ time, timer });
  }

  /** A server's timer at a moment, and when it was set. */
  timerAt(server: NodeId, time: Time): TimerChange {
    const changes = this.#timers.get(server) ?? [];
    return changes[lastAtOrBefore(changes, time)] ?? { time, timer: undefined };
  }

  frameAt(time: Time): Frame {
    return this.frames[Math.max(0, lastAtOrBefore(this.frames, time))]!;
  }

  /** The frames that apply at some moment of this span. */
  framesIn(from: Time, to: Time): Frame[] {
    return this.frames.slice(Math.max(0, lastAtOrBefore(this.frames, from)), lastAtOrBefore(this.frames, to) + 1);
  }

  /** Those after `from`, up to `to`. */
  incidentsIn(from: Time, to: Time): Incident[] {
    return this.incidents.slice(lastAtOrBefore(this.incidents, from) + 1, lastAtOrBefore(this.incidents, to) + 1);
  }

  message(id: number): Message | undefined {
    return this.messages[id - 1];
  }
}
