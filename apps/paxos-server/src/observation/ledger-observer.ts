import type { Input, Observer, Output } from '@synod/kernel';
import type { LedgerProtocol } from '@synod/ledger';
import type { EventLog } from '@synod/server';
import type { ReportChange } from '@synod/transport/server';
import type { LedgerHandler } from '../ledger-handler.js';
import { CatchUpEvents } from './catch-up-events.js';
import { DecisionEvents } from './decision-events.js';
import { RoundEvents } from './round-events.js';

/** Watches the loop at work: the cores contain no logging, so that what they do is told from what they release. */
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

/** Height and readiness. */
const stateRecords: ReadonlySet<RecordKind> = new Set<RecordKind>(['block', 'head', 'missing', 'identity']);
/** The proposer begins, goes on to phase 2, or ends without a block; catching up begins. */
const stateMessages: ReadonlySet<MessageType> = new Set<MessageType>(['prepare', 'accept', 'withdraw', 'fetch']);
/** They end a round, or catching up, without a trace. */
const stateInputs: ReadonlySet<MessageType> = new Set<MessageType>(['nack', 'blocks', 'snapshot', 'history']);

/** What a step changed of what a server reports about itself; undefined for a question that was answered. */
export function changeIn(output: Output<LedgerProtocol>, input: Input<LedgerProtocol>): ReportChange | undefined {
  if (input.kind === 'link') return 'state';
  if (input.kind === 'deliver' && stateInputs.has(input.message.type)) return 'state';
  if (output.send.some(({ message }) => stateMessages.has(message.type))) return 'state';
  if (output.persist.some(({ value }) => value !== undefined && stateRecords.has(value.kind))) return 'state';
  return output.persist.length > 0 ? 'figures' : undefined;
}
