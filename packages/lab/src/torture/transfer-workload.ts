import { setMaxListeners } from 'node:events';
import { connect, SynodError, type SynodClient, type TransferOutcome } from '@synod/client';
import type { Cluster } from '@synod/cluster';
import type { NodeId, Random } from '@synod/kernel';
import type { Durability, LoggedTransfer, ShortPolicy, Transfer } from '@synod/ledger';
import { drawIndex, seededRandom } from '@synod/simulator';
import { drawOne } from '../nemesis/draw-fault.js';
import { pause } from '../record/pause.js';

/** One transfer, its options, and its latest outcome. */
interface Request {
  readonly transfer: Transfer;
  readonly short: ShortPolicy;
  readonly durability: Durability;
  /** Milliseconds. */
  readonly asked: number;
  /** When it was answered first. */
  answered: number;
  answer: TransferOutcome | undefined;
}

export interface TransferWorkloadOptions {
  readonly cluster: Cluster;
  readonly clients: number;
  /** Decides each client's transfers, and their order. */
  readonly seed: number;
  /** The most transfers per second of all clients together. Default: no limit. */
  readonly perSecond?: number;
  /** The clients also open this many accounts, use them, and give some transfers a memo. Default 0. */
  readonly openings?: number;
}

/** Transfers by what became of them. */
export interface ByOutcome {
  readonly executed: readonly Transfer[];
  readonly refused: readonly Transfer[];
  /** In a queue. */
  readonly pending: readonly Transfer[];
  /** Never answered. */
  readonly unknown: readonly Transfer[];
}

/** Milliseconds after which a client gives a transfer up as of unknown outcome. */
const waitLimitMs = 4000;
/** The time limit of the final repetitions. */
const againMs = 20_000;
const batch = 1000;
/** The share of transfers with a small amount. */
const smallShare = 0.8;
/** The share of turns in which a client opens an account first. */
const openingShare = 0.02;

/** Clients that make one random transfer after the other, and remember the answers. */
export class TransferWorkload {
  readonly #options: TransferWorkloadOptions;
  /** Of the configured accounts, and of those that a client has seen opened. */
  readonly #homes: Map<string, NodeId>;
  readonly #clients: readonly SynodClient[];
  readonly #randoms: readonly Random[];
  readonly #requests: Request[] = [];
  /** Answers that contradict an earlier one. */
  readonly contradictions: string[] = [];
  /** The longest time in which no transfer was answered, ms. */
  longestGapMs = 0;
  #lastAnswer = 0;
  #working: Promise<unknown> | undefined;
  #over = openEnd();
  #isClosed = false;

  constructor(options: TransferWorkloadOptions) {
    const { cluster, clients, seed } = options;
    this.#options = options;
    this.#homes = new Map(cluster.ledger.accounts.map(({ id, home }) => [id, home]));
    this.#clients = Array.from({ length: clients }, () => connect({ servers: cluster.servers, cluster: cluster.id }));
    this.#randoms = this.#clients.map((_, i) => seededRandom(seed, `teller ${i}`));
  }

  get made(): number {
    return this.#requests.length;
  }

  get homes(): ReadonlyMap<string, NodeId> {
    return this.#homes;
  }

  /** The transfers that were answered as executed. */
  get executed(): LoggedTransfer[] {
    return this.#requests.flatMap(({ transfer, answer }) => {
      return answer?.sequence ? { owner: this.#homeOf(transfer), sequence: answer.sequence, value: transfer } : [];
    });
  }

  /** The transfers that were answered as committed. */
  get committed(): LoggedTransfer[] {
    const committed = new Set(this.#requests.flatMap(({ transfer, answer }) => (answer?.committed ? transfer : [])));
    return this.executed.filter(({ value }) => committed.has(value));
  }

  /** The transfers that were answered as rejected. */
  get refused(): Transfer[] {
    return this.#requests.flatMap(({ transfer, answer }) => (answer?.status === 'rejected' ? transfer : []));
  }

  get byOutcome(): ByOutcome {
    const of = (holds: (answer: TransferOutcome | undefined) => boolean) =>
      this.#requests.filter(({ answer }) => holds(answer)).map(({ transfer }) => transfer);
    return {
      executed: of((answer) => answer !== undefined && answer.sequence > 0),
      refused: this.refused,
      pending: of((answer) => answer?.status === 'pending'),
      unknown: of((answer) => answer === undefined),
    };
  }

  /** Does nothing after `close`, because closed clients fail at once, and the loops would spin. */
  start(): void {
    if (this.#isClosed) return;
    this.#over = openEnd();
    this.#lastAnswer = performance.now();
    this.#working = Promise.all(this.#clients.map((client, i) => this.#work(client, i)));
  }

  /** Resolves when the transfers in flight have been answered or have timed out. */
  async stop(): Promise<void> {
    this.#over.abort();
    await this.#working;
    this.#progress();
  }

  /** Repeats every transfer with its id, except those whose home is lost. */
  async askAgain(lost: ReadonlySet<NodeId> = new Set()): Promise<void> {
    const [client] = this.#clients;
    const open = this.#requests.filter(({ transfer }) => !lost.has(this.#homeOf(transfer)));
    for (let i = 0; i < open.length; i += batch) {
      await Promise.all(open.slice(i, i + batch).map((request) => this.#ask(client!, request, againMs)));
    }
  }

  /**
   * Finds transfers that were executed before another one of their account, which had been answered before they were sent.
   *
   * @param sequences - The sequence numbers of all executed transfers, by id.
   */
  outOfOrder(sequences: ReadonlyMap<string, number>): string[] {
    const problems: string[] = [];
    for (const account of this.#homes.keys()) {
      const executed = this.#requests.filter(({ transfer }) => transfer.from === account && sequences.has(transfer.id));
      const numberOf = ({ transfer }: Request) => sequences.get(transfer.id)!;
      const byAnswer = executed.filter(({ answer }) => answer).sort((a, b) => a.answered - b.answered);
      let next = 0;
      let latest: Request | undefined;
      for (const request of executed.sort((a, b) => a.asked - b.asked)) {
        for (let it = byAnswer[next]; it && it.answered < request.asked; it = byAnswer[++next]) {
          if (!latest || numberOf(it) > numberOf(latest)) latest = it;
        }
        if (latest && numberOf(latest) > numberOf(request)) {
          problems.push(
            `${request.transfer.id} is executed before ${latest.transfer.id}, which was acknowledged earlier`,
          );
        }
      }
    }
    return problems;
  }

  close(): void {
    this.#isClosed = true;
    this.#over.abort();
    for (const client of this.#clients) client.close();
  }

  async #work(client: SynodClient, number: number): Promise<void> {
    const { perSecond, clients, openings } = this.#options;
    const { signal } = this.#over;
    const random = this.#randoms[number]!;
    const intervalMs = perSecond === undefined ? 0 : (1000 * clients) / perSecond;
    let due = performance.now() + random() * intervalMs;
    for (;;) {
      if (due > performance.now()) await pause(due - performance.now(), signal);
      if (signal.aborted) return;
      due = Math.max(due + intervalMs, performance.now());
      if (openings && random() < openingShare) await this.#open(client, `N${1 + drawIndex(random, openings)}`, random);
      const request = this.#invent(random);
      this.#requests.push(request);
      const attempt =
        random() < 0.1
          ? client.ledger.attemptQueue(request.transfer.from, undefined, { timeoutMs: waitLimitMs })
          : undefined;
      await Promise.all([this.#ask(client, request, waitLimitMs), attempt?.catch(expectSynodError)]);
      if (random() < 0.1) await this.#ask(client, request, waitLimitMs);
    }
  }

  /** Opens an account at a random server, with a random home. Only one home may ever succeed. */
  async #open(client: SynodClient, id: string, random: Random): Promise<void> {
    const { servers } = this.#options.cluster;
    const [home, server] = [drawOne(random, servers).id, drawOne(random, servers).id];
    try {
      await client.ledger.openAccount({ id, home }, { server, timeoutMs: waitLimitMs });
      const before = this.#homes.get(id) ?? home;
      if (before !== home) this.contradictions.push(`${id} was opened at ${before}, then at ${home}`);
      this.#homes.set(id, home);
    } catch (error) {
      expectSynodError(error);
    }
  }

  async #ask(client: SynodClient, request: Request, timeoutMs: number): Promise<void> {
    const { transfer, short, durability, answer } = request;
    try {
      const outcome = await client.ledger.transfer(transfer, { short, durability, timeoutMs });
      this.#progress();
      const decided = answer && answer.status !== 'pending';
      if (decided && (answer.status !== outcome.status || answer.sequence !== outcome.sequence)) {
        this.contradictions.push(
          `${transfer.id}: ${answer.status} ${answer.sequence}, then ${outcome.status} ${outcome.sequence}`,
        );
      }
      if (!answer) request.answered = performance.now();
      request.answer = outcome;
    } catch (error) {
      expectSynodError(error);
      if (error.code === 'unknown_account')
        this.contradictions.push(`${transfer.id}: ${error.message}, but it was open`);
    }
  }

  #progress(): void {
    const now = performance.now();
    this.longestGapMs = Math.max(this.longestGapMs, now - this.#lastAnswer);
    this.#lastAnswer = now;
  }

  /** Mostly small amounts, which are local, and large ones, which are short; few are impossible. */
  #invent(random: Random): Request {
    const { initial } = this.#options.cluster.ledger;
    const accounts = [...this.#homes.keys()];
    const from = drawOne(random, accounts);
    const to = drawOne(
      random,
      accounts.filter((id) => id !== from),
    );
    const most = Number(initial) * (random() < smallShare ? 0.05 : 1.2);
    const amount = BigInt(1 + Math.floor(random() * most));
    // A large one that waits would keep the many small ones behind it from being executed.
    const short = amount <= initial / 10n && random() < 0.7 ? 'queue' : 'reject';
    const durability = random() < 0.3 ? 'committed' : 'local';
    const memo = this.#options.openings && random() < 0.2 ? { memo: `für ${to}` } : {};
    const transfer = { id: `t${this.#requests.length + 1}`, from, to, amount, ...memo };
    return { transfer, short, durability, asked: performance.now(), answered: Infinity, answer: undefined };
  }

  #homeOf({ from }: Transfer): NodeId {
    return this.#homes.get(from)!;
  }
}

/** A controller for whose signal any number of clients may wait. */
function openEnd(): AbortController {
  const end = new AbortController();
  setMaxListeners(0, end.signal);
  return end;
}

/** After a server was down or a round has failed, a repetition finds the outcome. */
function expectSynodError(error: unknown): asserts error is SynodError {
  if (!(error instanceof SynodError)) throw error;
}
