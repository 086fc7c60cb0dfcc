// Takes random steps through the model, far beyond the bounds of the exhaustive search. A choice among all messages ever sent
// would hardly get anywhere, so most deliveries are of messages that have not arrived yet. One server at a time is left behind:
// its messages wait, while its timers and clients go on. That is how rivals, and votes of a minority, come about.
import type { NodeId, Protocol, Random } from '@synod/kernel';
import { drawIndex, seededRandom } from '@synod/simulator';
import { counterexample } from './counterexample.js';
import type { Delivery, LocalStep, Model, Step } from './model.js';
import { bootstrap, Run } from './run.js';

type Choice = LocalStep['kind'] | 'new message' | 'old message' | 'loss' | 'isolation';

/** The greatest weight of each choice. A seed draws its own weights below these, so that the seeds differ in character. */
const greatestWeights: Readonly<Record<Choice, number>> = {
  'new message': 100,
  'own message': 100,
  timer: 25,
  call: 15,
  'old message': 12,
  loss: 12,
  isolation: 8,
  'link up': 20,
  'link down': 5,
  crash: 3,
};

export interface WalkOptions {
  /** The first seed. Default: the variable `FROM`, or 1. */
  readonly from?: number;
  readonly seeds: number;
  /** For each seed. */
  readonly steps: number;
}

/** Returns the last history of each seed, or throws a counterexample. */
export function randomWalks<P extends Protocol, History, Event>(
  model: Model<P, History, Event>,
  { from = Number(process.env['FROM'] ?? 1), seeds, steps }: WalkOptions,
): History[] {
  const disks = bootstrap(model);
  const histories: History[] = [];
  for (let seed = from; seed < from + seeds; seed++) {
    const run = new Run(model, disks);
    const walk = new Walk(run, seededRandom(seed, 'walk'));
    try {
      while (walk.steps.length < steps) walk.advance();
    } catch (error) {
      throw new Error(`seed ${seed}: ${counterexample(model, walk.steps, error).message}`, { cause: error });
    }
    histories.push(run.history);
  }
  return histories;
}

class Walk<P extends Protocol, History, Event> {
  readonly steps: Step<P>[] = [];
  readonly #run: Run<P, History, Event>;
  readonly #random: Random;
  /** Each choice, as often as its weight says. */
  readonly #choices: Choice[] = [];
  /** The messages that have neither arrived nor been lost. */
  readonly #inFlight: Set<Delivery<P>>;
  #isolated: NodeId | undefined;

  constructor(run: Run<P, History, Event>, random: Random) {
    this.#run = run;
    this.#random = random;
    this.#inFlight = new Set(run.network);
    for (const [choice, greatest] of Object.entries(greatestWeights)) {
      const weight = Math.ceil(greatest * (0.2 + 0.8 * random()));
      for (let i = 0; i < weight; i++) this.#choices.push(choice as Choice);
    }
  }

  /** Makes one choice, which need not lead to a step. */
  advance(): void {
    const { network, servers } = this.#run;
    const choice = this.#pick(this.#choices)!;
    switch (choice) {
      case 'new message':
        return this.#take(this.#removeFromFlight());
      case 'old message':
        return this.#take(this.#pick(network));
      case 'loss':
        this.#removeFromFlight();
        return;
      case 'isolation':
        this.#isolated = this.#pick([undefined, ...servers.keys()]);
        return;
      default: {
        const { localSteps } = this.#pick([...servers.values()])!;
        return this.#take(this.#pick(localSteps.filter(({ kind }) => kind === choice)));
      }
    }
  }

  /** Prefers recent messages, or those that have waited for an isolated server would crowd out all others. */
  #removeFromFlight(): Delivery<P> | undefined {
    const free = [...this.#inFlight].filter(({ server, from }) => server !== this.#isolated && from !== this.#isolated);
    const age = Math.floor(free.length * this.#random() ** 3);
    const delivery = free.at(-1 - age);
    if (delivery) this.#inFlight.delete(delivery);
    return delivery;
  }

  #take(step: Step<P> | undefined): void {
    if (!step) return;
    const { network } = this.#run;
    const sentBefore = network.length;
    this.steps.push(step);
    this.#run.take(step);
    for (const delivery of network.slice(sentBefore)) this.#inFlight.add(delivery);
  }

  #pick<T>(items: readonly T[]): T | undefined {
    return items[drawIndex(this.#random, items.length)];
  }
}
