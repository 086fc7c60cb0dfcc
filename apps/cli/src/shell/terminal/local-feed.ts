import type { Feed, Input, News } from '@synod/tui';
import type { Ending } from '@synod/lab';
import { fateRow, type BegunSet, type FateRow, type PlayedTransfer, type PlayObserver } from '../play/fates.js';

/** Reports the exits of processes. */
interface Endings {
  onEnd(listener: (ending: Ending) => void): () => void;
}

export interface LocalFeedOptions {
  /** The transaction file, if there is one: its path, and how many sets it has. */
  readonly plan: { readonly source: string; readonly sets: number } | undefined;
  /** The processes that were started here. */
  readonly processes: readonly Endings[];
}

/** Feeds the terminal UI what only this process knows: the file's progress, its transfers, and why a process exited. */
export class LocalFeed implements Feed, PlayObserver {
  readonly #options: LocalFeedOptions;
  #deliver: ((inputs: readonly Input[]) => void) | undefined;
  /** The inputs collected in this turn of the event loop. */
  #batch: Input[] = [];
  #set: BegunSet | undefined;
  /** The transfers of the current set, by id. */
  readonly #fates = new Map<string, FateRow>();
  readonly #late: FateRow[] = [];
  #isOutdated = false;

  constructor(options: LocalFeedOptions) {
    this.#options = options;
  }

  start(deliver: (inputs: readonly Input[]) => void): () => void {
    this.#deliver = deliver;
    this.#tellPlan(0);
    const stops = this.#options.processes.map((one) =>
      one.onEnd(({ server, reason }) => this.#tell({ type: 'reach', server, reach: 'down', reason })),
    );
    return () => {
      this.#deliver = undefined;
      for (const stop of stops) stop();
    };
  }

  /** This feed sends everything, whatever the screen shows. */
  want(): void {}

  setBegan(set: BegunSet): void {
    this.#set = set;
    this.#fates.clear();
    this.#late.length = 0;
    this.#isOutdated = false;
    this.#tellPlan(set.number);
    this.#tellSet(set);
  }

  decided(played: PlayedTransfer): void {
    this.#tellFate(fateRow(played));
  }

  leftQueue(played: PlayedTransfer, isOfThisSet: boolean): void {
    const row = fateRow(played);
    if (isOfThisSet) {
      this.#fates.set(row.id, row);
      this.#isOutdated = true;
    } else {
      this.#late.push(row);
      this.#tell({ type: 'late', row });
    }
  }

  setEnded(stopped?: Error): void {
    // A row that was sent cannot be corrected, so send the whole set again in its final state.
    if (this.#set && this.#isOutdated) {
      this.#tellSet(this.#set);
      for (const row of this.#fates.values()) this.#tellFate(row);
      for (const row of this.#late) this.#tell({ type: 'late', row });
    }
    this.#tell({ type: 'set-ended', stopped: stopped?.message ?? '' });
    if (this.#set && stopped) this.#tellPlan(this.#set.number - 1);
  }

  #tellPlan(begun: number): void {
    if (this.#options.plan) this.#tell({ type: 'plan', ...this.#options.plan, begun });
  }

  #tellSet({ name, live, total }: BegunSet): void {
    this.#tell({ type: 'set-began', set: name, live, total });
  }

  #tellFate(row: FateRow): void {
    this.#fates.set(row.id, row);
    this.#tell({ type: 'decided', row });
  }

  #tell(news: News): void {
    if (!this.#deliver) return;
    if (this.#batch.length === 0) setImmediate(() => this.#flush());
    this.#batch.push({ timeMs: Date.now(), news });
  }

  #flush(): void {
    const batch = this.#batch;
    this.#batch = [];
    this.#deliver?.(batch);
  }
}
