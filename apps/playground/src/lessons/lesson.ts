import type { NodeId, Time } from '@synod/kernel';
import type { CallView, Message, ServerView } from '../run/records.js';
import { Run } from '../run/run.js';
import type { Action, RuleName, Setup } from '../run/script.js';

/** A lesson that waits longer than this for something has lost its thread. */
const patienceMs = 5_000;

/** A real run, and the moments at which it stops to explain itself. */
export interface Lesson {
  /** Links name the lesson by it, so it never changes. */
  readonly name: string;
  readonly title: string;
  readonly setup: Setup;
  /** The rule that it is about, if it is one of the two runs that show why a rule exists. */
  readonly rule?: RuleName;
  /** The rows of the table that its stops discuss. A phone has room for only these. */
  readonly rows: readonly string[];
  /** Acts, waits for what the servers do, and names the moments. The first moment is the start of the run. */
  readonly direct: (director: Director) => Promise<void>;
  /** Stops that were added after a release. They follow the last one, so that the moments of earlier links stay in place. */
  readonly sequel?: (director: Director) => Promise<void>;
}

/** The parts of the page that a stop shows, in a lesson that introduces them one at a time. The ring is always shown. */
export interface Stage {
  /** The rows of the table. Without any, there is no table. */
  readonly rows: readonly string[];
  readonly showsDiagram: boolean;
  /** Groups of servers that the ring outlines, to show where they overlap. */
  readonly majorities: readonly Majority[];
}

const ringAlone: Stage = { rows: [], showsDiagram: false, majorities: [] };

export interface Majority {
  readonly label: string;
  readonly servers: readonly NodeId[];
}

export interface Moment {
  readonly time: Time;
  readonly title: string;
  /** A blank line begins a paragraph. */
  readonly text: string;
  /** The id of the message that it is about. */
  readonly message: number | undefined;
  /** Undefined if the whole page is shown. */
  readonly stage: Stage | undefined;
}

export interface RecordedLesson {
  readonly run: Run;
  readonly moments: readonly Moment[];
}

/** Selects messages by their type and their ends. */
interface Wanted {
  readonly type: string;
  readonly from?: NodeId;
  readonly to?: NodeId;
  /** The sentence on what its receiver did contains this. */
  readonly says?: string;
}

/** Rejects if one of the lesson's moments does not occur. */
export async function recordLesson({ setup, direct, sequel }: Lesson): Promise<RecordedLesson> {
  const director = new Director(new Run(setup));
  await direct(director);
  await sequel?.(director);
  return director;
}

/** Drives a run as a person would. It waits for events and never for times, so a lesson cannot claim what did not happen. */
export class Director implements RecordedLesson {
  readonly run: Run;
  readonly moments: Moment[] = [];
  /** What the following stops show. */
  stage: Stage | undefined;

  constructor(run: Run) {
    this.run = run;
  }

  /** Changes what the following stops show. The first call starts from the ring alone. */
  show(changes: Partial<Stage>): void {
    this.stage = { ...ringAlone, ...this.stage, ...changes };
  }

  stop(title: string, text: string, message?: Message): void {
    this.moments.push({ time: this.run.now, title, text, message: message?.id, stage: this.stage });
  }

  async act(...actions: Action[]): Promise<void> {
    for (const action of actions) await this.run.act(action);
  }

  /** Lets messages that were just sent get a visible distance from their sender. */
  async letTravel(): Promise<void> {
    await this.run.advance(this.run.now + 5);
  }

  /** Lets a moment pass, so that another stop can explain the same picture. */
  async linger(): Promise<void> {
    await this.run.advance(this.run.now + 0.1);
  }

  async until(goal: string, isReached: () => boolean): Promise<void> {
    await this.run.advance(this.run.now + patienceMs, isReached);
    if (!isReached()) throw new Error(`the lesson waited in vain until ${goal}`);
  }

  /** Waits until such messages are in flight, and returns them. */
  async sent(wanted: Wanted): Promise<Message[]> {
    const inFlight = (): Message[] => this.#matching(wanted).filter(({ landedAt }) => landedAt === undefined);
    await this.until(`a ${wanted.type} is sent`, () => inFlight().length > 0);
    return inFlight();
  }

  /** Waits until the next such message is lost, or is handled and its effect is on the disk. Returns it. */
  async ended(wanted: Wanted): Promise<Message> {
    const message = await this.handled(wanted);
    await this.until(`${message.to} has written`, () => !this.server(message.to).isWriting);
    return message;
  }

  /** Like `ended`, but does not wait for the receiver's disk. */
  async handled(wanted: Wanted): Promise<Message> {
    const since = this.run.now;
    const isEnded = ({ end }: Message): boolean =>
      end !== undefined && end.time >= since && end.sentence.includes(wanted.says ?? '');
    const find = (): Message | undefined => this.#matching(wanted).find(isEnded);
    await this.until(`a ${wanted.type} ends with "${wanted.says ?? 'anything'}"`, () => find() !== undefined);
    return find()!;
  }

  async drop(messages: readonly Message[]): Promise<void> {
    for (const { id } of messages) await this.act({ type: 'drop', message: id });
  }

  /** Waits until the latest request at a server has this outcome. */
  answered(server: NodeId, outcome: CallView['outcome']): Promise<void> {
    return this.until(
      `the request at ${server} is ${outcome}`,
      () => this.server(server).calls.at(-1)?.outcome === outcome,
    );
  }

  /** Waits until the disks of these servers show a milestone, such as `block 1`. */
  stored(milestone: string, servers: readonly NodeId[]): Promise<void> {
    const hasIt = (server: NodeId): boolean => this.server(server).disk.milestone === milestone;
    return this.until(`${servers.join(', ')} hold ${milestone}`, () => servers.every(hasIt));
  }

  /** Waits until no message other than a heartbeat has been in flight for a while. */
  calm(): Promise<void> {
    const { marks } = this.run.recording.track(false);
    return this.until('all is calm', () => this.run.now - marks.at(-1)!.time > 20);
  }

  get servers(): readonly ServerView[] {
    return this.run.recording.frames.at(-1)!.servers;
  }

  server(id: NodeId): ServerView {
    return this.servers.find((server) => server.id === id)!;
  }

  #matching({ type, from, to }: Wanted): Message[] {
    return this.run.recording.messages.filter((message) => {
      const hasEnds = (from === undefined || message.from === from) && (to === undefined || message.to === to);
      return message.type === type && hasEnds && !message.isHeartbeat;
    });
  }
}
