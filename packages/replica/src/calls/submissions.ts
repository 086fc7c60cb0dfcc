// Passes calls to the Multi-Paxos state machine that runs the log.
//
// Commands that wait in the queue together share a batch, as far as their size and versions allow. The machine sends
// a batch to the leader until it is committed, or all its calls have given up. When the applier finds the batch in a
// block, it asks here for its calls. While there is no leader, new calls wait here and not in the machine, so that one
// which ends meanwhile has certainly had no effect.
import { ChurnMap } from '@synod/kernel';
import type { Batch, Change } from '@synod/paxos/multi';
import { packBatch, packNotice, type Encoded } from '../encoding/commands.js';
import type { Notice, NoticePort } from '../encoding/notices.js';
import type { VersionTag } from '../encoding/version-tag.js';
import type { Ports } from '../ports/ports.js';
import type { Outcome } from '../ports/state-machine.js';
import type { Call, Calls } from './calls.js';

/**
 * A batch is full at `batchBytes`, where each command counts `commandOverhead` bytes more than its data. JSON counts
 * one byte per character. No further batch of commands is sent while `window` bytes are in flight.
 */
const limits = { batchBytes: 512 << 10, commandOverhead: 16, window: 4 << 20 };

/** A submitted command. */
export interface Submission extends Encoded {
  readonly call: Call;
  /** The version of the application that is to apply the command. */
  readonly version: VersionTag;
}

/** The part of the `Applier` that `Submissions` uses. */
export interface Progress {
  /** Calls `done` once the state includes this height. */
  when(height: number, done: () => void): void;
  /** Looks up a command's outcome by its id, for a command that this server got in a snapshot and never applied. */
  rememberedOutcome(id: string | undefined): Outcome;
  /** Reports a height of the cluster's log. If the option `after` claims more blocks than that, all calls fail. */
  checkHeight(height: number): void;
  /** Calls `done` once a snapshot of the present state is stored, or has failed. */
  takeSnapshot(done: (outcome: Outcome) => void): void;
}

/** The facts about this server that decide whether `Submissions` may send. */
export interface Sender {
  readonly isInstance: boolean;
  /** Whether this server is running, is ready and has a leader. */
  canSend(): boolean;
  /** Whether the error means that this server was removed from the cluster, and will rejoin on an empty store. */
  rejoinsAfter(error: Error): boolean;
}

/** The calls on their way to the log, and the batches that are not applied yet. */
export class Submissions implements NoticePort {
  readonly #ports: Ports;
  readonly #calls: Calls;
  readonly #progress: Progress;
  readonly #sender: Sender;
  readonly #version: VersionTag;
  #queue: Submission[] = [];
  /** How many queued calls have given up since the queue was last cleaned or empty. Some may have left it since. */
  #givenUp = 0;
  readonly #sent = new ChurnMap<number, readonly Submission[]>();
  #bytesInFlight = 0;
  #lastTicket = 0;
  readonly #syncs = new Map<Call, () => void>();
  #isSyncing = false;
  #isScheduled = false;
  /**
   * Set when an instance (a server with the option `discover`) could not send, as when it had no leader. It may have
   * been removed meanwhile, and may hear from the leader before it learns of that. Commands sent then would all fail
   * with an unknown outcome. So they wait until a sync has succeeded, because the leader answers no sync of a removed
   * disk.
   */
  #mayBeRemoved = false;

  constructor(ports: Ports, calls: Calls, progress: Progress, sender: Sender, version: VersionTag) {
    this.#version = version;
    this.#ports = ports;
    this.#calls = calls;
    this.#progress = progress;
    this.#sender = sender;
  }

  /** Sends an open call as soon as that is possible. */
  add(call: Call): void {
    const { request } = call;
    switch (request.type) {
      case 'submit':
        return this.submit({ data: request.data, id: request.id, version: this.#version, call });
      case 'sync':
        return this.#sync(call, () => this.#calls.settle(call, { threw: false, value: undefined }));
      case 'snapshot':
        return this.#progress.takeSnapshot((outcome) => this.#calls.settle(call, outcome));
      case 'change':
        return this.#change(call, request.change);
    }
  }

  announce(notice: Notice, version: VersionTag, done: () => void): (() => void) | undefined {
    if (!this.#sender.canSend()) return undefined;
    const ticket = ++this.#lastTicket;
    this.#ports.invoke({ type: 'append', ticket, ...packNotice(notice, version) }, (result) => {
      if (result.type === 'error') done();
      else this.#progress.when(result.height, done);
    });
    return () => this.#ports.invoke({ type: 'abandon', ticket });
  }

  submit(submission: Submission): void {
    submission.call.onGiveUp = this.#dropGivenUp;
    this.#queue.push(submission);
    this.wake();
  }

  /**
   * Asks the leader for the height of the log, and calls `then` once the state includes it, if the call is still open.
   */
  #sync(call: Call, then: () => void): void {
    call.onGiveUp = () => this.#syncs.delete(call);
    this.#syncs.set(call, then);
    this.wake();
  }

  /** Syncs first, so that the change is checked against the current membership. */
  #change(call: Call, change: Change): void {
    this.#sync(call, () => {
      const ticket = ++this.#lastTicket;
      call.isSent = true;
      call.onGiveUp = () => this.#ports.invoke({ type: 'abandon', ticket });
      this.#ports.invoke({ type: 'change', ticket, change }, (result) => {
        const threw = result.type === 'error';
        if (threw && this.#sender.rejoinsAfter(result.error)) return takeBack(call);
        this.#calls.settle(call, { threw, value: threw ? result.error : result.height });
      });
    });
  }

  /** Returns and forgets the submissions of a committed batch. Undefined unless this process sent the batch. */
  take({ origin, session, sequence }: Batch, height: number): readonly Submission[] | undefined {
    const { self, identity } = this.#ports.context;
    if (origin !== self || session !== identity.session || height <= (identity.since ?? Infinity)) return undefined;
    const submissions = this.#sent.get(sequence);
    this.#sent.delete(sequence);
    return submissions;
  }

  /** Sends what is waiting, at the end of this turn, or earlier on a busy event loop. */
  wake(): void {
    if (this.#isScheduled || (this.#queue.length === 0 && this.#syncs.size === 0)) return;
    this.#isScheduled = true;
    const { clock } = this.#ports;
    if (clock.hurry?.(this.#sendWaiting)) return;
    if (clock.gather) clock.gather(this.#sendWaiting);
    else clock.soon(this.#sendWaiting);
  }

  readonly #sendWaiting = (): void => {
    this.#isScheduled = false;
    if (!this.#sender.canSend()) {
      this.#mayBeRemoved = this.#sender.isInstance;
      return;
    }
    if (this.#mayBeRemoved) {
      if (!this.#isSyncing) this.#sendSync();
      return;
    }
    while (this.#queue.length > 0 && this.#bytesInFlight < limits.window) this.#sendBatch();
    if (this.#syncs.size > 0 && !this.#isSyncing) this.#sendSync();
  };

  readonly #dropGivenUp = (): void => {
    if (++this.#givenUp * 2 < this.#queue.length) return;
    this.#queue = this.#queue.filter(({ call }) => this.#calls.isOpen(call));
    this.#givenUp = 0;
  };

  #sendBatch(): void {
    const submissions: Submission[] = [];
    let taken = 0;
    let bytes = 0;
    for (; taken < this.#queue.length && bytes < limits.batchBytes; taken++) {
      const submission = this.#queue[taken]!;
      if (this.#givenUp > 0 && !this.#calls.isOpen(submission.call)) continue;
      // All commands of a batch share one version, so a command of another version must begin the next batch.
      if (submissions.length > 0 && submission.version !== submissions[0]!.version) break;
      submissions.push(submission);
      bytes += submission.data.length + limits.commandOverhead;
    }
    this.#queue = this.#queue.slice(taken);
    if (this.#queue.length === 0) this.#givenUp = 0;
    if (submissions.length === 0) return;
    const ticket = ++this.#lastTicket;
    let open = submissions.length;
    const onGiveUp = (): void => {
      if (--open > 0) return;
      this.#sent.delete(ticket);
      this.#ports.invoke({ type: 'abandon', ticket });
    };
    for (const { call } of submissions) {
      call.isSent = true;
      call.onGiveUp = onGiveUp;
    }
    this.#sent.set(ticket, submissions);
    this.#bytesInFlight += bytes;
    this.#ports.invoke({ type: 'append', ticket, ...packBatch(submissions, submissions[0]!.version) }, (result) => {
      this.#bytesInFlight -= bytes;
      this.wake();
      if (result.type === 'error' && this.#sender.rejoinsAfter(result.error)) {
        this.#sent.delete(ticket);
        for (const { call } of submissions) takeBack(call);
        return;
      }
      const settle = (outcome: (id: string | undefined) => Outcome): void => {
        if (this.#sent.delete(ticket)) for (const { call, id } of submissions) this.#calls.settle(call, outcome(id));
      };
      if (result.type === 'error') return settle(() => ({ threw: true, value: result.error }));
      this.#progress.checkHeight(result.height - 1);
      // Applying the batch normally settles its calls. If the state reaches this height and they are still open, a
      // snapshot has covered the batch, so answer them from the results that the snapshot remembers.
      this.#progress.when(result.height, () => settle((id) => this.#progress.rememberedOutcome(id)));
    });
  }

  #sendSync(): void {
    const covered = [...this.#syncs.keys()];
    this.#isSyncing = true;
    this.#ports.invoke({ type: 'sync' }, (result) => {
      if (result.type === 'error') return; // this server is ending
      this.#isSyncing = false;
      this.#mayBeRemoved = false;
      const waiting = covered.map((call) => [call, this.#syncs.get(call)] as const);
      for (const call of covered) this.#syncs.delete(call);
      this.wake();
      this.#progress.checkHeight(result.height);
      this.#progress.when(result.height, () => {
        for (const [call, then] of waiting) if (this.#calls.isOpen(call)) then!();
      });
    });
  }
}

/**
 * Marks a call as unsent, so that it is sent again after this removed server has rejoined. That is safe: the log
 * answers with `removed` only if it knew of the removal before it got the request, so nothing has left this server.
 */
function takeBack(call: Call): void {
  call.isSent = false;
  call.onGiveUp = undefined;
}
