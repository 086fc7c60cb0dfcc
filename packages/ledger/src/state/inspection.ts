import { compareNatural, type NodeId } from '@synod/kernel';
import type { Consensus } from '@synod/paxos';
import type { Account } from './accounts.js';
import type { LedgerState } from './ledger-state.js';
import type { AccountBalance, BalanceMap, LedgerStatus, LocalLog } from '../protocol.js';
import type { Transfer } from '../transfer.js';

/** A server's reports about itself. They are released like any other answer, so they show only what is durable. */
export class Inspection {
  readonly #self: NodeId;
  readonly #state: LedgerState;
  readonly #consensus: Consensus<Transfer>;

  constructor(self: NodeId, state: LedgerState, consensus: Consensus<Transfer>) {
    this.#self = self;
    this.#state = state;
    this.#consensus = consensus;
  }

  balance({ id, home }: Account): AccountBalance {
    const { accounts, queues } = this.#state;
    return {
      account: id,
      home,
      committed: accounts.committed(id),
      spendable: accounts.spendable(id),
      pending: queues.lengthOf(id),
    };
  }

  /** `home`: only the accounts of that server. */
  balanceMap(home?: NodeId): BalanceMap {
    const asked = [...this.#state.accounts.all()].filter((account) => home === undefined || account.home === home);
    const balances = asked.map((account) => this.balance(account));
    return { server: this.#self, height: this.#consensus.height, balances };
  }

  log(after = 0): LocalLog {
    return {
      server: this.#self,
      height: this.#consensus.height,
      entries: [...this.#consensus.log.after(after)],
      pending: [...this.#state.queues.all()].map((item) => item.transfer),
    };
  }

  status(undecided: number): LedgerStatus {
    const consensus = this.#consensus;
    return {
      server: this.#self,
      height: consensus.height,
      hash: consensus.hash,
      promised: consensus.promised,
      round: consensus.leading,
      logLength: consensus.log.length,
      pending: this.#state.queues.length,
      undecided,
      connected: [...consensus.linked].sort(compareNatural),
      ready: consensus.ready,
      disk: consensus.disk.identity,
      waits: consensus.disk.waits,
      catchingUp: consensus.catchingUp,
      missing: consensus.missing && { from: consensus.missing.from, to: consensus.missing.to },
    };
  }
}
