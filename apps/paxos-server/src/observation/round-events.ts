import type { Input, Output } from '@synod/kernel';
import type { LedgerProtocol } from '@synod/ledger';
import { sameBallot, showBallot, type Ballot } from '@synod/paxos';
import type { EventLog } from '@synod/server';
import { FrequentEvents, mostASecond } from './frequent-events.js';

interface Round {
  readonly ballot: Ballot;
  readonly height: number;
  /** The level at which its start and end are logged; undefined if they are not. */
  readonly level: 'info' | 'debug' | undefined;
  /** A majority has accepted its block. The server leads it no more, although it has yet to store the block. */
  isChosen: boolean;
}

/** Logs the start and the outcome of each round that this server leads, from what the proposer sends and persists. */
export class RoundEvents {
  readonly #events: EventLog;
  readonly #rounds: FrequentEvents;
  #open: Round | undefined;
  /** How many rounds this server has started. */
  started = 0;

  constructor(events: EventLog) {
    this.#events = events;
    this.#rounds = new FrequentEvents(events, mostASecond.rounds, (rounds) => {
      events.add('info', 'rounds-started', `${rounds} more rounds started in a second`, { rounds });
    });
  }

  released(output: Output<LedgerProtocol>, input: Input<LedgerProtocol>): void {
    if (this.#open) {
      this.#open.isChosen ||= sendsCommit(this.#open, output);
      const how = howItEnded(this.#open, output, input);
      if (how !== undefined) this.#end(this.#open, how);
    }
    for (const { message } of output.send) {
      if (message.type !== 'prepare' || (this.#open && sameBallot(this.#open.ballot, message.ballot))) continue;
      if (this.#open) this.#end(this.#open, this.#open.isChosen ? 'committed' : 'given up');
      this.#start({ ballot: message.ballot, height: message.height, level: this.#rounds.count(), isChosen: false });
    }
  }

  /** Whether a round is open. The caller must then check at each wake-up, because a timeout sends no message. */
  get isOpen(): boolean {
    return this.#open !== undefined;
  }

  /** `leading`: the ballot of the round that the server leads now, if any. Returns whether the round has ended. */
  checked(leading: Ballot | undefined): boolean {
    const open = this.#open;
    if (!open || open.isChosen || (leading && sameBallot(leading, open.ballot))) return false;
    this.#end(open, 'unanswered');
    return true;
  }

  #start(round: Round): void {
    this.#open = round;
    this.started++;
    if (!round.level) return;
    const message = `round ${showBallot(round.ballot)} for block ${round.height} starts`;
    this.#events.add(round.level, 'round-started', message, show(round));
  }

  #end(round: Round, how: string): void {
    this.#open = undefined;
    const level = how === 'unanswered' ? 'info' : round.level;
    if (!level) return;
    const message = `round ${showBallot(round.ballot)} for block ${round.height} ends: ${how}`;
    this.#events.add(level, 'round-ended', message, { ...show(round), how });
  }
}

function show({ ballot, height }: Round): Record<string, string> {
  return { ballot: showBallot(ballot), height: String(height) };
}

/** Whether this output commits the round. The same output may begin the next one. */
function sendsCommit({ ballot }: Round, { send }: Output<LedgerProtocol>): boolean {
  return send.some(({ message }) => message.type === 'commit' && sameBallot(message.ballot, ballot));
}

function howItEnded(
  { ballot, height }: Round,
  { persist, send }: Output<LedgerProtocol>,
  input: Input<LedgerProtocol>,
): string | undefined {
  for (const { message } of send) {
    if (message.type !== 'withdraw' || !sameBallot(message.ballot, ballot)) continue;
    // A withdrawal carries a survey if the logs were empty. A round for a read ends without one, at its last promise.
    if (message.survey) return 'empty';
    return input.kind === 'deliver' && input.message.type === 'promise' ? 'nothing to finish' : 'unanswered';
  }
  const { message: received } = input.kind === 'deliver' ? input : {};
  const isOwn = received?.type === 'commit' && sameBallot(received.ballot, ballot);
  for (const { value } of persist) {
    // A block that others proposed first may be committed by this round, or one of this round by others.
    if (value?.kind === 'block' && value.block.height >= height) {
      return isOwn || sameBallot(value.block.ballot, ballot) ? 'committed' : 'overtaken';
    }
    if (value?.kind === 'missing' && value.to >= height) return 'overtaken'; // by a snapshot
  }
  const isRefused = received?.type === 'nack' && sameBallot(received.ballot, ballot) && received.height === height;
  return isRefused ? `refused for ${showBallot(received.promised)}` : undefined;
}
