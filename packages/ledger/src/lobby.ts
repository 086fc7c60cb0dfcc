import type { Input, OperationId } from '@synod/kernel';
import type { Consensus } from '@synod/paxos';
import type { LedgerProtocol, TransferCommand } from './protocol.js';
import type { Transfer } from './transfer.js';

/** A transfer that has not been looked at. A crash forgets it, as one that is still on its way. */
export interface Arrival {
  readonly id: OperationId;
  readonly command: TransferCommand;
}

const nobody: readonly Arrival[] = [];

/**
 * Where transfers with `durability: committed` wait while this server counts the votes of its round. They are too late for that
 * block. Executed at once, they would have to be durable before its Accept or Commit may leave, and all servers would wait for
 * that write (docs/decisions/0036-a-leader-counts-first.md).
 *
 * Any input but a vote lets them in before it, so the order of arrival holds. Mostly that is the leader's own Accept or Commit,
 * whose write they share.
 */
export class Lobby {
  readonly #consensus: Pick<Consensus<Transfer>, 'leading'>;
  readonly #waiting: Arrival[] = [];

  constructor(consensus: Pick<Consensus<Transfer>, 'leading'>) {
    this.#consensus = consensus;
  }

  /** Takes the input in if it is to wait here, and says so. */
  keeps(input: Input<LedgerProtocol>): boolean {
    if (input.kind !== 'invoke') return false;
    const { id, command } = input;
    if (command.type !== 'transfer' || command.durability !== 'committed' || !this.#consensus.leading) return false;
    this.#waiting.push({ id, command });
    return true;
  }

  /** Takes out who comes before this input. */
  before(input: Input<LedgerProtocol>): readonly Arrival[] {
    return brings(input, 'promise') || brings(input, 'accepted') ? nobody : this.#takeAll();
  }

  /** Takes out who comes right after it: a round that finds nothing ends with a promise, and no own message follows. */
  after(input: Input<LedgerProtocol>): readonly Arrival[] {
    return brings(input, 'promise') && !this.#consensus.leading ? this.#takeAll() : nobody;
  }

  #takeAll(): readonly Arrival[] {
    return this.#waiting.length === 0 ? nobody : this.#waiting.splice(0);
  }
}

function brings(input: Input<LedgerProtocol>, type: LedgerProtocol['message']['type']): boolean {
  return input.kind === 'deliver' && input.message.type === type;
}
