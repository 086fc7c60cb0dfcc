import type { Input, NodeId, Output } from '@synod/kernel';
import type { LedgerProtocol, LedgerRecord } from '@synod/ledger';
import { paxosKeys } from '@synod/paxos';
import type { EventLog } from '@synod/server';

/** Logs when this server starts to fetch missing blocks, skips some with a snapshot, and has caught up. */
export class CatchUpEvents {
  readonly #events: EventLog;
  #from: NodeId | undefined;

  constructor(events: EventLog) {
    this.#events = events;
  }

  released(output: Output<LedgerProtocol>, input: Input<LedgerProtocol>): void {
    this.#caughtUp(output, input);
    for (const { key, value } of output.persist) if (key === paxosKeys.missing) this.#skipped(value, input);
  }

  #skipped(missing: LedgerRecord | undefined, input: Input<LedgerProtocol>): void {
    if (missing === undefined) {
      this.#events.add('info', 'backfill-finished', 'backfilled all blocks that the snapshot skipped');
    } else if (missing.kind === 'missing' && input.kind === 'deliver' && input.message.type === 'snapshot') {
      const { from } = input;
      const fields = { from, first: String(missing.from), last: String(missing.to) };
      const message = `far behind ${from}: continuing from its snapshot at height ${missing.to} and backfilling from block ${missing.from}`;
      this.#events.add('info', 'snapshot-adopted', message, fields);
    }
  }

  #caughtUp({ send }: Output<LedgerProtocol>, input: Input<LedgerProtocol>): void {
    const fetch = send.find(({ message }) => message.type === 'fetch');
    if (fetch) {
      if (this.#from === undefined) {
        const fields = { from: fetch.to, height: String(fetch.message.height) };
        this.#events.add(
          'info',
          'catch-up-started',
          `behind ${fetch.to}: fetching blocks from height ${fields.height}`,
          fields,
        );
      }
      this.#from = fetch.to;
    } else if (this.#from !== undefined && isLastPage(input)) {
      const fields = { from: this.#from, height: String(input.message.height) };
      this.#events.add('info', 'catch-up-finished', `caught up with ${this.#from} at block ${fields.height}`, fields);
      this.#from = undefined;
    } else if (input.kind === 'link' && !input.up && input.peer === this.#from) {
      this.#events.add('info', 'catch-up-interrupted', `lost ${input.peer} while fetching blocks`, {
        from: input.peer,
      });
      this.#from = undefined;
    }
  }
}

type BlocksInput = Extract<Input<LedgerProtocol>, { kind: 'deliver' }> & { message: { type: 'blocks' | 'snapshot' } };

/** A page or a snapshot is the last one if the step that receives it sends no further fetch. */
function isLastPage(input: Input<LedgerProtocol>): input is BlocksInput {
  return input.kind === 'deliver' && (input.message.type === 'blocks' || input.message.type === 'snapshot');
}
