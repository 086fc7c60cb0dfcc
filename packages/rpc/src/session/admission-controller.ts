import { SynodError } from '@synod/kernel';
import { rightsOf, type Rights } from '../access/rights.js';
import { asSynodError } from '../errors/wire-errors.js';
import { never, wholeServer, type Muting, type Topic } from '../silence/topic.js';
import { Backlog, tooMuchUnread } from './backlog.js';
import { beginLater } from './begin-later.js';
import type { OpenCall } from './open-call.js';
import type { SessionAdmission } from './session-wire.js';

export interface AdmissionOptions {
  /** Operations under way above which new ones are refused with `resource_exhausted`. */
  readonly limit: number;
  /** What the server keeps to itself. Default: nothing. */
  readonly silence?: Muting;
  /** What all operations of the server hold together. Default: one of this door's own. */
  readonly backlog?: Backlog;
}

/**
 * Through here every operation of every client enters, by whichever method: it is authorised, checked, and admitted as long as less
 * than a bounded number are under way, and they hold a bounded number of bytes, so that a flood of clients costs bounded
 * memory.
 */
export abstract class AdmissionController<Request, Result, Answer> implements SessionAdmission<Request, Answer> {
  readonly backlog: Backlog;
  /** What callers are told is missing if they ask nothing. */
  protected readonly asked: string = 'request';
  readonly #limit: number;
  readonly #silence: Muting;
  #inFlight = 0;

  constructor({ limit, silence = never, backlog = new Backlog() }: AdmissionOptions) {
    this.backlog = backlog;
    this.#limit = limit;
    this.#silence = silence;
  }

  /**
   * `done` is called once, at once if the operation does not even enter; with undefined if the server is silent about
   * it. Returns how to stop it, if it can be stopped.
   */
  decide(
    request: Request | undefined,
    rights: Rights,
    done: (result: Result | SynodError | undefined) => void,
  ): (() => void) | undefined {
    return this.#admit(request, rights, (result) => done(this.#leave(request, result)));
  }

  enter(
    request: Request | undefined,
    rights: Rights,
    done: (answer: Answer | undefined, ok: boolean) => void,
  ): (() => void) | undefined {
    return this.#admit(request, rights, (ended) => {
      const result = this.#leave(request, ended);
      done(result === undefined ? undefined : this.write(result), !(result instanceof SynodError));
    });
  }

  /**
   * One operation as a unary call, when there is room for it. Rejects with `SynodError`; never settles if the server
   * is silent about it.
   */
  answer(request: Request, call: OpenCall): Promise<Result> {
    const weight = this.weigh(request);
    if (this.backlog.admits(weight)) {
      this.backlog.begin(weight);
      return this.#answer(request, weight, call);
    }
    return beginLater(this.backlog, { weight, asked: this.askedBytes(request), call }).then((refusal) =>
      refusal ? this.#refuse(request, refusal) : this.#answer(request, weight, call),
    );
  }

  #answer(request: Request, weight: number, call: OpenCall): Promise<Result> {
    return new Promise((resolve, reject) => {
      const { backlog } = this;
      let unread = 0;
      const stop = this.decide(request, rightsOf(call), (result) => {
        unread = result === undefined || call.cancelled ? 0 : this.sizeOf(this.write(result));
        backlog.answered(weight, unread);
        if (result instanceof SynodError) reject(result);
        else if (result !== undefined) resolve(result);
      });
      call.once('cancelled', () => {
        stop?.();
        backlog.read(unread);
      });
    });
  }

  #refuse(request: Request, refusal: SynodError): Promise<never> {
    return this.#isMuted(request) ? new Promise(() => {}) : Promise.reject(refusal);
  }

  /** Refuses an operation that has arrived, and for which there is no room. */
  refuse(request: Request | undefined, done: (answer: Answer | undefined, ok: boolean) => void): void {
    done(this.#isMuted(request) ? undefined : this.write(tooMuchUnread()), false);
  }

  /** What an operation holds from its beginning to its answer, bytes: what it asks, and about what it will answer. */
  weigh(request: Request | undefined): number {
    return this.askedBytes(request);
  }

  /** `ended` is called once, and must have it leave. */
  #admit(
    request: Request | undefined,
    rights: Rights,
    ended: (result: Result | SynodError) => void,
  ): (() => void) | undefined {
    try {
      if (this.#inFlight++ >= this.#limit)
        throw new SynodError('resource_exhausted', `too many operations in flight (limit ${this.#limit}); retry later`);
      if (!request) throw new SynodError('invalid_argument', `${this.asked} is missing`);
      this.authorise(request, rights);
      return this.begin(request, ended);
    } catch (error) {
      ended(asSynodError(error));
      return undefined;
    }
  }

  /** Returns what may be told of it. */
  #leave(request: Request | undefined, result: Result | SynodError): Result | SynodError | undefined {
    this.#inFlight--;
    return this.#isMuted(request) ? undefined : result;
  }

  /** Refusals too: whatever a server says about a register, it is not silent about it. */
  #isMuted(request: Request | undefined): boolean {
    return !this.#silence.isEmpty && this.#silence.mutes(request ? this.topicOf(request) : wholeServer);
  }

  abstract sizeOf(answer: Answer): number;

  /** What an operation holds while it waits for its beginning, bytes. 0 where their number is bound enough. */
  abstract askedBytes(request: Request | undefined): number;

  /**
   * `done` is called once, never synchronously. Returns how to stop it, if it can be stopped. Throws `SynodError`, having
   * done nothing, for what makes no sense.
   */
  protected abstract begin(request: Request, done: (result: Result | SynodError) => void): (() => void) | undefined;
  /** Demands every right that the operation needs. */
  protected abstract authorise(request: Request, rights: Rights): void;
  protected abstract write(result: Result | SynodError): Answer;
  protected abstract topicOf(request: Request): Topic;
}
