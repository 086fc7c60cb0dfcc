import { SynodError, type Time } from '@synod/kernel';
import { setupOfExercise } from '../exercises/exercises.js';
import { recordLesson, type Moment, type Stage } from '../lessons/lesson.js';
import { course, lessons, neighbourOf, numberOf } from '../lessons/lessons.js';
import { readAddress, type Address } from '../run/address.js';
import type { Message, SetView } from '../run/records.js';
import { rules } from '../run/rules.js';
import { Run, tooManyEvents } from '../run/run.js';
import { isInterference, isRequest, refusal, startTime } from '../run/script.js';
import type { Action, RuleName, Setup } from '../run/script.js';
import type { Track } from '../run/track.js';
import { setupFromFile } from '../systems/transaction-file.js';

/** How many virtual milliseconds pass in a real second at normal speed: with messages in flight, and without. */
const pace = { busy: 16, idle: 800 };
/** A write takes at most this long, so what it sends is still shown at the slow pace. */
const writeMs = 4;
/** Longer than the timeouts of a round and of an election. A later retry shows as a timer, to which a person can jump. */
const quietMs = 2_500;

/** Less than the time between two actions. */
const justBeforeMs = 0.001;

export const speeds = [0.25, 0.5, 1, 2, 4, 8, 32] as const;

export interface Notice {
  readonly kind: 'error' | 'info';
  readonly text: string;
}

export interface PlayerState {
  readonly run: Run;
  /** How many runs were begun. Another future of a run does not count. */
  readonly openings: number;
  /** The moment that is shown. It is never after the end of the recording. */
  readonly cursor: Time;
  /** `paused`: a person has stopped the time. `resting`: it has stopped by itself, and the next action starts it again. */
  readonly motion: 'playing' | 'paused' | 'resting';
  readonly speed: number;
  readonly showsHeartbeats: boolean;
  /** The id of the message that was picked. Without one, the page shows the last that has arrived. */
  readonly picked: number | undefined;
  /** The lesson that was shown last, by its number. `moments` is undefined once a person has left it. */
  readonly lesson: { readonly number: number; readonly moments: readonly Moment[] | undefined };
  /** The exercise at which the run is an attempt, by its rule. */
  readonly exercise: RuleName | undefined;
  readonly notice: Notice | undefined;
  /** Whether something is being done that may take a while, such as a replay. */
  readonly isBusy: boolean;
}

type Opened = Pick<PlayerState, 'run' | 'lesson' | 'exercise'>;

/** Holds the run and the moment that the page shows, and carries out what a person asks for, one thing at a time. */
export class Player {
  #state: PlayerState;
  readonly #listeners = new Set<() => void>();
  #queue: Promise<void> = Promise.resolve();
  #queued = 0;
  /** Where each lesson was left, by its number. */
  readonly #bookmarks = new Map<number, Address>();
  /** When playing began. Quiet before that does not count, so that a person can always play on. */
  #playingSince: Time = startTime;

  private constructor(opened: Opened) {
    const view = { cursor: startTime, motion: 'resting', speed: 1, showsHeartbeats: false, picked: undefined } as const;
    this.#state = { ...view, ...opened, openings: 0, notice: undefined, isBusy: false };
  }

  /** A player at the start of the first lesson. */
  static async create(): Promise<Player> {
    return new Player(await recorded(course[0]!));
  }

  readonly getState = (): PlayerState => this.#state;

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  /** What another page needs to show the same. */
  get address(): Address {
    const { cursor, showsHeartbeats, picked } = this.#state;
    const source = sourceOf(this.#state);
    return { source, cursor: cursor === startTime ? undefined : cursor, showsHeartbeats, message: picked };
  }

  /** Opens a lesson where it was left, or else at its start. */
  openLesson(number: number): Promise<void> {
    return this.#busyWith(async () => {
      const bookmark = this.#bookmarks.get(number);
      if (bookmark) await this.#open(bookmark);
      else this.#show(await recorded(number));
    });
  }

  /** Begins an attempt at the exercise on a rule. */
  openExercise(rule: RuleName): Promise<void> {
    return this.#enqueue(() => this.#show(this.#attemptAt(rule)));
  }

  /** Begins a run without a lesson. */
  openSetup(setup: Setup): Promise<void> {
    return this.#enqueue(() => this.#beginOwnRun(setup));
  }

  /** Begins a run of the bank with a transaction file. If the file is refused, the present run stays. */
  openFiles(files: readonly File[]): Promise<void> {
    return this.#busyWith(async () => {
      const [file] = files;
      if (!file || files.length > 1) throw refusal('Drop one transaction file at a time.');
      const setup = await setupFromFile(file, this.#state.run.setup.seed);
      this.#beginOwnRun(setup);
    });
  }

  /** If the address is refused, the present run stays. */
  openAddress(text: string): Promise<void> {
    return this.#busyWith(async () => {
      try {
        await this.#open(await readAddress(text));
      } catch (error) {
        if (!(error instanceof SynodError)) throw error;
        throw refusal(`This address cannot be opened. ${error.message}`);
      }
    });
  }

  /** Acts at the moment that is shown. In the past, that begins another future. A refusal leaves the recorded one. */
  act(action: Action): Promise<void> {
    return this.#busyWith(async () => {
      const { run: former, exercise } = this.#state;
      // An exercise needs several actions at one moment, so in it no action starts the time.
      const motion = exercise && this.#state.motion === 'resting' ? 'paused' : this.#state.motion;
      const time = this.#timeFor(action);
      const run = time < former.now ? await former.branch(time) : former;
      await run.act(action);
      // After one message was interfered with, a person often wants to do the same to the next.
      const resumes = motion === 'resting' && !isInterference(action);
      this.#playingSince = run.now;
      this.#setBookmark();
      this.#set({
        ...this.#outsideLessons(run, exercise),
        cursor: run.now,
        motion: resumes ? 'playing' : motion,
        picked: isInterference(action) ? action.message : undefined,
        notice: hintAfter(action, run, motion),
      });
    });
  }

  /** Plays the rest of the transaction file at once, and shows its end. A set that stops early ends that. */
  playAllSets(): Promise<void> {
    return this.#busyWith(async () => {
      const { run: former, cursor } = this.#state;
      const run = cursor < former.now ? await former.branch(cursor) : former;
      const openSet = (): SetView | undefined =>
        run.recording.frames.at(-1)!.sets.find(({ state }) => state !== 'played');
      const isPlaying = (): boolean => openSet()?.state === 'playing';
      try {
        do {
          if (!isPlaying()) await run.act({ type: 'play-set' });
          await run.advance(Infinity, () => !isPlaying());
        } while (openSet()?.state === 'ahead');
      } finally {
        this.#set({ run, cursor: run.now, motion: 'resting', picked: undefined });
      }
      this.#set({ notice: this.#whyItEnds() });
    });
  }

  play(): void {
    this.#playingSince = this.#state.cursor;
    this.#set({ motion: 'playing', picked: undefined, notice: undefined });
  }

  pause(): void {
    this.#set({ motion: 'paused' });
  }

  setSpeed(speed: number): void {
    this.#set({ speed });
  }

  showHeartbeats(showsHeartbeats: boolean): void {
    this.#set({ showsHeartbeats });
  }

  /** Shows a message, and stops the time so that it does not get away. */
  pick(message: number): void {
    const { motion } = this.#state;
    this.#set({ picked: message, motion: motion === 'playing' ? 'paused' : motion });
  }

  dismissNotice(): void {
    this.#set({ notice: undefined });
  }

  /** Shows a recorded moment. */
  seek(time: Time): Promise<void> {
    return this.#enqueue(() => this.#moveTo(Math.min(time, this.#state.run.now), 'paused'));
  }

  /** Goes straight to the end of a timer, and plays what it sets off. */
  jumpTo(time: Time): Promise<void> {
    return this.#enqueue(async () => {
      const { run, cursor } = this.#state;
      await run.advance(time);
      // A lesson must not lose a stop, and a paused server's timer may be overdue.
      const moment = this.#momentAhead();
      if (moment && moment.time <= time) return this.#moveTo(moment.time, 'resting');
      this.#moveTo(Math.max(cursor, Math.min(time, run.now)), 'resting');
      this.play();
    });
  }

  rewind(): Promise<void> {
    return this.seek(startTime);
  }

  stepBack(): Promise<void> {
    return this.#enqueue(() => this.#moveTo(this.#track.stopBefore(this.#state.cursor).time, 'paused'));
  }

  /** Goes on until the next message arrives or is lost. */
  stepForward(): Promise<void> {
    return this.#enqueue(async () => {
      const { cursor } = this.#state;
      const stop = await this.#nextStop();
      if (stop !== undefined) return this.#moveTo(stop, 'paused');
      const lastWriteEnd = this.#track.marks.at(-1)!.time + writeMs;
      this.#moveTo(Math.min(Math.max(cursor, lastWriteEnd), this.#state.run.now), 'paused');
      const text = 'No further message was sent within 2.5 s. Click a timer in the table to jump to it.';
      this.#set({ notice: this.#whyItEnds() ?? { kind: 'info', text } });
    });
  }

  /** Plays until the lesson's next moment, or jumps there if it is playing already. After the last comes the next lesson. */
  nextMoment(): Promise<void> {
    return this.#enqueue(async () => {
      const moment = this.#momentAhead();
      if (!moment) return this.#turnLesson(1);
      if (this.#state.motion === 'playing') this.#moveTo(moment.time, 'resting');
      else this.play();
    });
  }

  /** From a lesson's first moment, it goes to the last one of the lesson before. */
  previousMoment(): Promise<void> {
    return this.#enqueue(async () => {
      const { lesson, cursor } = this.#state;
      const moment = lesson.moments?.findLast(({ time }) => time < cursor);
      if (!moment) return this.#turnLesson(-1);
      this.#moveTo(moment.time, 'resting');
    });
  }

  /** Lets so many real milliseconds of playing pass. It is skipped while anything else is being done. */
  tick(realMs: number): Promise<void> {
    return this.#whilePlaying(async (track) => {
      const { run, cursor, speed } = this.#state;
      const lastMark = track.marks[track.markIndexAt(cursor)]!;
      const isTravelling = track.messagesIn(cursor, cursor).some(({ landedAt = Infinity }) => landedAt > cursor);
      const isBusy = isTravelling || cursor - lastMark.time < writeMs;
      const endOfFrame = cursor + ((isBusy ? pace.busy : pace.idle) * speed * realMs) / 1_000;
      // A late frame must not run past the rest, and into a retry.
      const goal = Math.min(endOfFrame, this.#restFrom(cursor));
      // The fast pace must not skip the beginning of what happens next.
      const nextMark = (): Time | undefined => (isBusy ? undefined : track.markAfter(cursor)?.time);
      await run.advance(goal, () => nextMark() !== undefined);
      return Math.min(goal, nextMark() ?? goal);
    });
  }

  /** Plays by one whole message, for people who want no motion. */
  jump(): Promise<void> {
    return this.#whilePlaying(async () => (await this.#nextStop()) ?? this.#state.run.now);
  }

  /** `findGoal` simulates as far as it needs, and returns the next time to show. */
  #whilePlaying(findGoal: (track: Track) => Promise<Time>): Promise<void> {
    if (this.#queued > 0 || this.#state.motion !== 'playing') return Promise.resolve();
    return this.#enqueue(async () => {
      const track = this.#track;
      const moment = this.#momentAhead();
      const goal = Math.min(await findGoal(track), this.#state.run.now);
      if (this.#state.motion !== 'playing') return;
      if (moment && goal >= moment.time) return this.#moveTo(moment.time, 'resting');
      const isQuiet = goal >= this.#restFrom(goal);
      const { run } = this.#state;
      const isOver = goal === run.now && (run.violation !== undefined || run.isFull);
      this.#set({ cursor: goal, motion: isQuiet || isOver ? 'resting' : 'playing' });
      // A violation needs no notice, because the page shows it in its own place.
      if (isOver && !run.violation) this.#set({ notice: this.#whyItEnds() });
    });
  }

  /** When playing comes to rest, if nothing happens after `time`. */
  #restFrom(time: Time): Time {
    const track = this.#track;
    const lastEvent = Math.max(track.marks[track.markIndexAt(time)]!.time, this.#playingSince);
    return Math.max(time, lastEvent + quietMs);
  }

  async #nextStop(): Promise<Time | undefined> {
    const { run, cursor } = this.#state;
    const track = this.#track;
    await run.advance(cursor + quietMs, () => track.stopAfter(cursor) !== undefined);
    return track.stopAfter(cursor)?.time;
  }

  #whyItEnds(): Notice | undefined {
    const { run } = this.#state;
    if (run.violation)
      return { kind: 'info', text: 'The run has ended in a violation. Go back to try another future.' };
    return run.isFull ? { kind: 'error', text: `${tooManyEvents} Go back, or start a new run.` } : undefined;
  }

  /** To interfere with a message that has landed, the run goes back to the middle of its last leg. */
  #timeFor(action: Action): Time {
    const { run, cursor } = this.#state;
    const message = isInterference(action) ? run.recording.message(action.message) : undefined;
    const landedAt = message?.landedAt ?? Infinity;
    if (!message || landedAt > cursor + 0.1) return cursor;
    if (!hasTravelled(message)) throw refusal('This message never left its sender.');
    return (message.legs.at(-1)!.since + landedAt) / 2;
  }

  async #open({ source, cursor = startTime, showsHeartbeats, message }: Address): Promise<void> {
    const opened = await this.#runOf(source, cursor);
    const { run } = opened;
    const differs = 'script' in source && run.recording.fingerprint !== source.fingerprint;
    await run.advance(cursor);
    if (run.isFull && run.now < cursor) throw refusal(tooManyEvents);
    this.#show(opened);
    const time = Math.min(Math.max(cursor, startTime), run.now);
    this.#moveTo(time, 'resting');
    const wasSent = message !== undefined && (run.recording.message(message)?.sentAt ?? Infinity) <= time;
    this.#set({ showsHeartbeats, ...(wasSent && { picked: message }) });
    if (!differs) return;
    const text = 'This run differs from the one that was shared. It was probably made with another version of Synod.';
    this.#set({ notice: { kind: 'error', text } });
  }

  async #runOf(source: Address['source'], cursor: Time): Promise<Opened> {
    if ('script' in source) return this.#outsideLessons(await Run.replay(source.script), source.exercise);
    if ('exercise' in source) return this.#attemptAt(source.exercise);
    const number = numberOf(source.lesson);
    const lesson = lessons[number - 1]!;
    // A link by number is older than the sequel. After the lesson's former end, it shows servers that are left alone.
    if (typeof source.lesson === 'number' && lesson.sequel) {
      const { run } = await recordLesson({ ...lesson, sequel: undefined });
      if (cursor > run.now) return { run, lesson: { number, moments: undefined }, exercise: undefined };
    }
    return recorded(number);
  }

  /** Goes on to the start of the next lesson, or back to the end of the one before. */
  async #turnLesson(step: 1 | -1): Promise<void> {
    const { number, moments } = this.#state.lesson;
    const neighbour = neighbourOf(number, step);
    if (!moments || neighbour === undefined) return;
    const opened = await recorded(neighbour);
    this.#show(opened);
    // Whoever has finished a lesson, and chooses it again, wants to see it from its start.
    this.#bookmarks.delete(number);
    if (step === -1) this.#moveTo(opened.lesson.moments!.at(-1)!.time, 'resting');
  }

  #outsideLessons(run: Run, exercise?: RuleName): Opened {
    return { run, lesson: { number: this.#state.lesson.number, moments: undefined }, exercise };
  }

  #attemptAt(rule: RuleName): Opened {
    return this.#outsideLessons(new Run(setupOfExercise(rule)), rule);
  }

  #beginOwnRun(setup: Setup): void {
    const notice = noticeOnLeaving(this.#state, setup);
    this.#show(this.#outsideLessons(new Run(setup)));
    this.#set({ notice });
  }

  /** Call it before the page leaves what it shows. */
  #setBookmark(): void {
    const { number, moments } = this.#state.lesson;
    if (moments) this.#bookmarks.set(number, this.address);
  }

  #show(opened: Opened): void {
    this.#setBookmark();
    const openings = this.#state.openings + 1;
    this.#set({ ...opened, openings, cursor: startTime, motion: 'resting', picked: undefined, notice: undefined });
  }

  #moveTo(cursor: Time, motion: PlayerState['motion']): void {
    const moment = this.#state.lesson.moments?.find(({ time }) => time === cursor);
    this.#set({ cursor, motion, picked: moment?.message, notice: undefined });
  }

  #momentAhead(): Moment | undefined {
    const { lesson, cursor } = this.#state;
    return lesson.moments?.find(({ time }) => time > cursor);
  }

  get #track(): Track {
    return trackOf(this.#state);
  }

  #busyWith(task: () => Promise<void>): Promise<void> {
    return this.#enqueue(() => {
      this.#set({ isBusy: true });
      return task();
    });
  }

  /** Never rejects: the page shows what went wrong. */
  #enqueue(task: () => Promise<void> | void): Promise<void> {
    this.#queued++;
    this.#queue = this.#queue
      .then(task)
      .catch((error: Error) => this.#fail(error))
      .finally(() => {
        this.#queued--;
        if (this.#state.isBusy) this.#set({ isBusy: false });
      });
    return this.#queue;
  }

  #fail(error: Error): void {
    if (error instanceof SynodError) return this.#set({ notice: { kind: 'error', text: error.message } });
    const text = `The playground has failed, which is a bug in Synod: ${error.message}\nPlease report it with the page's address.`;
    this.#set({ motion: 'paused', notice: { kind: 'error', text } });
  }

  #set(changes: Partial<PlayerState>): void {
    this.#state = { ...this.#state, ...changes };
    for (const listener of this.#listeners) listener();
  }
}

async function recorded(number: number): Promise<Opened> {
  const { run, moments } = await recordLesson(lessons[number - 1]!);
  return { run, lesson: { number, moments }, exercise: undefined };
}

function sourceOf({ run, lesson, exercise }: PlayerState): Address['source'] {
  if (lesson.moments) return { lesson: lessons[lesson.number - 1]!.name };
  if (exercise && run.now === startTime) return { exercise };
  return { script: run.script, fingerprint: run.recording.fingerprint, exercise };
}

/** Says that a new run with this setup ends an exercise, or resets a switch. */
function noticeOnLeaving({ run, exercise }: PlayerState, { rulesOff = [] }: Setup): Notice | undefined {
  const reset = run.setup.rulesOff?.filter((rule) => !rulesOff.includes(rule)) ?? [];
  const sentences = reset.map((rule) => `The switch “${rules[rule].breach}” is reset, so that rule is on again.`);
  if (exercise) sentences.unshift('You have left the exercise. The browser’s Back button returns to it.');
  return sentences.length > 0 ? { kind: 'info', text: sentences.join('\n') } : undefined;
}

/** Explains why an action seems to have no effect. */
function hintAfter(action: Action, run: Run, motion: PlayerState['motion']): Notice | undefined {
  if (isRequest(action) && motion === 'paused') return { kind: 'info', text: 'Time is paused. Play or step to go on.' };
  if (action.type !== 'crash' || run.violation) return undefined;
  const { servers } = run.recording.frameAt(run.now - justBeforeMs);
  if (!servers.some(({ id, hasLyingDisk }) => id === action.server && hasLyingDisk)) return undefined;
  const advice = 'An invariant breaks only once that shows: restart it, and make another request.';
  return { kind: 'info', text: `${action.server} has lost what its disk only pretended to store. ${advice}` };
}

export function trackOf({ run, showsHeartbeats }: PlayerState): Track {
  return run.recording.track(showsHeartbeats);
}

/** The parts of the page that the last stop has introduced. Undefined if all are shown. */
export function stageOf({ lesson, cursor }: PlayerState): Stage | undefined {
  return lesson.moments?.findLast(({ time }) => time <= cursor)?.stage;
}

/** The message that the page describes. */
export function shownMessage(state: PlayerState): Message | undefined {
  const { run, picked, cursor, lesson } = state;
  if (picked !== undefined) return run.recording.message(picked);
  // A stop of a lesson that names no message is not about the one that happened to arrive last.
  const isAtStop = lesson.moments?.some(({ time }) => time === cursor);
  return isAtStop ? undefined : trackOf(state).stopAt(cursor).message;
}

/** False for a message that was lost as it left its sender. */
export function hasTravelled({ sentAt, landedAt }: Message): boolean {
  return landedAt !== sentAt;
}
