import type { Output } from '@synod/kernel';
import { counted } from '@synod/kernel/internal/narrator';
import {
  showTransfer,
  type LedgerBlock,
  type LedgerProtocol,
  type OutcomeRecord,
  type PendingRecord,
} from '@synod/ledger';
import { shownReason } from '@synod/ledger/internal/transfer-reasons';
import { indexKeys } from '@synod/ledger/internal/statement-index';
import { showBallot } from '@synod/paxos';
import type { EventLog } from '@synod/server';
import { FrequentEvents, mostASecond } from './frequent-events.js';

type Decision = OutcomeRecord | PendingRecord;

/** Logs what has become durable: committed blocks, decided transfers, this server's readiness, and a rebuilt index. */
export class DecisionEvents {
  readonly #events: EventLog;
  readonly #decisions: FrequentEvents;
  readonly #blocks: FrequentEvents;

  constructor(events: EventLog) {
    this.#events = events;
    this.#decisions = new FrequentEvents(events, mostASecond.transfers, (transfers) => {
      events.add('info', 'transfers-decided', `${transfers} more transfers decided in a second`, { transfers });
    });
    this.#blocks = new FrequentEvents(events, mostASecond.rounds, (blocks) => {
      events.add('info', 'blocks-committed', `${blocks} more blocks committed in a second`, { blocks });
    });
  }

  released({ persist }: Output<LedgerProtocol>): void {
    const decisions: Decision[] = [];
    let block: LedgerBlock | undefined;
    for (const { key, value } of persist) {
      if (key === indexKeys.disagreed) this.#indexDisagreed();
      else if (value?.kind === 'outcome' || value?.kind === 'pending') decisions.push(value);
      else if (value?.kind === 'block') block = value.block;
      // Only a block followed by a new head extends the chain. Backfilled blocks were committed long ago.
      else if (value?.kind === 'head' && value.height === block?.height) this.#committed(block);
      else if (value?.kind === 'identity' && value.standing === 'established') {
        this.#events.add('info', 'server-ready', 'registered with a majority of the servers: ready');
      }
    }
    for (const decision of decisions) this.#decided(decision);
  }

  #indexDisagreed(): void {
    const what = 'the statement index disagrees with a balance, so earlier statements may have been wrong';
    this.#events.add('warn', 'statement-index-rebuilt', `${what}. It is rebuilt from the blocks, and statements wait`);
  }

  #committed({ height, ballot, hash, entries, change }: LedgerBlock): void {
    const level = change ? 'info' : this.#blocks.count();
    if (!level) return;
    const replaced = change ? `, ${change.server} replaced` : '';
    const transfers = entries.reduce((count, { value }) => count + Number(value.opensAt === undefined), 0);
    const openings = transfers < entries.length ? `, ${counted(entries.length - transfers, 'opening')}` : '';
    const message = `block ${height} of ballot ${showBallot(ballot)} committed, ${counted(transfers, 'transfer')}${openings}${replaced}`;
    this.#events.add(level, 'block-committed', message, {
      height: String(height),
      ballot: showBallot(ballot),
      proposer: ballot.server,
      hash,
      transfers: String(transfers),
    });
  }

  #decided(decision: Decision): void {
    const status = decision.kind === 'pending' ? 'pending' : decision.status;
    const level = status === 'local' ? this.#events.wantsDebug && 'debug' : this.#decisions.count();
    if (!level) return;
    const { id, from, to, amount } = decision.transfer;
    const reason = decision.kind === 'outcome' ? shownReason(decision) : '';
    const message = `${showTransfer(decision.transfer)} ${status}${reason && `: ${reason}`}`;
    this.#events.add(level, 'transfer-decided', message, { id, from, to, amount: String(amount), status, reason });
  }
}
