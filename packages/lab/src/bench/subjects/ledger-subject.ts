import { connect, type SynodClient, type TransferOptions } from '@synod/client';
import type { NodeId } from '@synod/kernel';
import type { TransferOutcome } from '@synod/ledger';
import { drawIndex, seededRandom } from '@synod/simulator';
import type { ServerAddress } from '@synod/transport/client';
import type { LedgerLoad } from '../plan.js';
import type { Ended, Subject, Verification } from '../subject.js';
import { asSynodError } from './register-subject.js';

export interface LedgerTask {
  readonly kind: 'ledger';
  readonly servers: readonly ServerAddress[];
  readonly accounts: readonly BenchAccount[];
  readonly load: LedgerLoad;
  readonly seed: number;
  /** The name of this client process, and the prefix of its transfer ids. */
  readonly name: string;
  /** For the `round` load: the number of accounts in each circle around which money moves. */
  readonly circle: number;
}

export interface BenchAccount {
  readonly id: string;
  readonly home: NodeId;
}

/** A generated transfer, and a callback for when it is decided. */
interface Drawn {
  readonly from: BenchAccount;
  readonly to: BenchAccount;
  readonly amount: bigint;
  readonly decided?: () => void;
}

/** The largest amount of the `shortage` load, which is also each account's initial balance. */
export const shortageAmount = 1000;
/** The amount that moves around each circle in the `round` load. */
export const roundAmount = 1000n;

/** Sends transfers, and counts those that each home acknowledges as executed. */
export class LedgerSubject implements Subject {
  readonly #client: SynodClient;
  readonly #options: TransferOptions;
  readonly #draw: () => Drawn;
  readonly #name: string;
  /** By home: how many, and the highest sequence among them. */
  readonly #acked = new Map<NodeId, { count: number; highest: number }>();
  #next = 0;

  constructor({ servers, accounts, load, seed, name, circle }: LedgerTask) {
    this.#client = connect({ servers });
    this.#name = name;
    this.#options = load === 'shortage' ? { short: 'reject', durability: 'committed' } : {};
    const random = seededRandom(seed, name);
    if (load === 'round') this.#draw = aroundCircles(accounts, circle);
    else {
      this.#draw = () => {
        const at = drawIndex(random, accounts.length);
        const to = (at + 1 + drawIndex(random, accounts.length - 1)) % accounts.length;
        const amount = load === 'shortage' ? BigInt(1 + drawIndex(random, shortageAmount)) : 1n;
        return { from: accounts[at]!, to: accounts[to]!, amount };
      };
    }
  }

  begin(ended: Ended): void {
    const { from, to, amount, decided } = this.#draw();
    const id = `${this.#name}-${this.#next++}`;
    this.#client.ledger.transfer({ id, from: from.id, to: to.id, amount }, this.#options).then(
      (outcome) => {
        this.#note(from.home, outcome);
        decided?.();
        ended(outcome.committed ? 'committed' : outcome.status);
      },
      (error: unknown) => {
        decided?.();
        ended('transfer', asSynodError(error));
      },
    );
  }

  /** Only returns what was acknowledged. `verifyLedger` checks the servers once it has the counts of all clients. */
  async verify(): Promise<Verification> {
    const facts: Record<string, number> = {};
    let checked = 0;
    for (const [home, { count, highest }] of this.#acked) {
      facts[`acked ${home}`] = count;
      facts[`highest ${home}`] = highest;
      checked += count;
    }
    return { checked, lost: [], facts };
  }

  async close(): Promise<void> {
    this.#client.close();
  }

  #note(home: NodeId, { status, sequence }: TransferOutcome): void {
    if (status !== 'local' && status !== 'consensus') return;
    let acked = this.#acked.get(home);
    if (!acked) this.#acked.set(home, (acked = { count: 0, highest: 0 }));
    acked.count++;
    acked.highest = Math.max(acked.highest, sequence);
  }
}

/** Generates transfers that pass a circle's whole balance to its next account, which has another home. */
function aroundCircles(accounts: readonly BenchAccount[], size: number): () => Drawn {
  const free = Array.from({ length: Math.floor(accounts.length / size) }, (_, circle) => ({
    first: circle * size,
    at: 0,
  }));
  return () => {
    const circle = free.shift()!; // there is one for each transfer in flight
    const from = accounts[circle.first + circle.at]!;
    circle.at = (circle.at + 1) % size;
    const to = accounts[circle.first + circle.at]!;
    return { from, to, amount: roundAmount, decided: () => void free.push(circle) };
  };
}
