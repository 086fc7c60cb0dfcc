import type { Input, Observer, Output } from '@synod/kernel';
import type { LedgerProtocol } from '@synod/ledger';
import type { EventLog } from '@synod/server';
import type { ReportChange } from '@synod/transport/server';
import type { LedgerHandler } from '../ledger-handler.js';
import { CatchUpEvents } from './catch-up-events.js';
import { DecisionEvents } from './decision-events.js';
import { RoundEvents } from './round-events.js';

/** Derives log events and report changes from the machine's outputs, because the machine itself does not log. */
export class LedgerObserver implements Pick<Observer<LedgerProtocol>, 'released'> {
  readonly #ledger: LedgerHandler;
  readonly #decisions: DecisionEvents;
  readonly #catchUp: CatchUpEvents;
  readonly #rounds: RoundEvents;
  /** The highest height that a peer has reported as committed. */
  peerHeight = 0;

  constructor(events: EventLog, ledger: LedgerHandler) {
    this.#ledger = ledger;
    this.#decisions = new DecisionEvents(events);
    this.#catchUp = new CatchUpEvents(events);
    this.#rounds = new RoundEvents(events);
  }

  /** How many rounds this server has started. */
  get rounds(): number {
    return this.#rounds.started;
  }

  released(output: Output<LedgerProtocol>, input: Input<LedgerProtocol>): void {
    this.#decisions.released(output);
    this.#rounds.released(output, input);
    this.#catchUp.released(output, input);
    if (input.kind === 'deliver' && (input.message.type === 'status' || input.message.type === 'blocks')) {
      this.peerHeight = Math.max(this.peerHeight, input.message.height);
    }
    if (input.kind === 'wake' && this.#rounds.isOpen) this.#checkRound();
    const { changes } = this.#ledger;
    const change = changes.isEmpty ? undefined : changeIn(output, input);
    if (change !== undefined) changes.notify(change);
  }

  #checkRound(): void {
    this.#ledger.invoke({ type: 'status' }, (result) => {
      if (result.type !== 'status' || !this.#rounds.checked(result.status.round?.ballot)) return;
      this.#ledger.changes.notify('state');
    });
  }
}

type RecordKind = LedgerProtocol['record']['kind'];
type MessageType = LedgerProtocol['message']['type'];

/** Records that change the height or the readiness. */
const stateRecords: ReadonlySet<RecordKind> = new Set<RecordKind>(['block', 'head', 'missing', 'identity']);
/** Messages that show a round beginning, entering phase 2 or ending without a block, or a catch-up beginning. */
const stateMessages: ReadonlySet<MessageType> = new Set<MessageType>(['prepare', 'accept', 'withdraw', 'fetch']);
/** Messages that can end a round or a catch-up without any output. */
const stateInputs: ReadonlySet<MessageType> = new Set<MessageType>(['nack', 'blocks', 'snapshot', 'history']);

/** Which part of the server's report a step has changed; undefined if none. */
export function changeIn(output: Output<LedgerProtocol>, input: Input<LedgerProtocol>): ReportChange | undefined {
  if (input.kind === 'link') return 'state';
  if (input.kind === 'deliver' && stateInputs.has(input.message.type)) return 'state';
  if (output.send.some(({ message }) => stateMessages.has(message.type))) return 'state';
  if (output.persist.some(({ value }) => value !== undefined && stateRecords.has(value.kind))) return 'state';
  return output.persist.length > 0 ? 'figures' : undefined;
}
