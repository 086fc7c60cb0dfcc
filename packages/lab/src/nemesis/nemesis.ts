import { invariant, quorumSize, type NodeId, type Random } from '@synod/kernel';
import { drawFrom, drawIndex, seededRandom, type Range } from '@synod/simulator';
import { monotonicTime } from '../record/monotonic-time.js';
import { pause } from '../record/pause.js';
import { settleAll } from '../settle-all.js';
import { drawFault, shuffled } from './draw-fault.js';
import { isOfDisk, isOfLinks, showFault, touchedBy, type Fault, type FaultClass } from './fault.js';

/** Servers on which faults can be injected and healed. Each method resolves when the change is in effect. */
export interface Breakable {
  make(fault: Fault): Promise<void>;
  /** Resolves when the servers are ready again. */
  heal(fault: Fault): Promise<void>;
}

/** A fault that was injected or healed. */
export interface FaultEvent {
  readonly step: 'made' | 'healed';
  readonly fault: Fault;
  /** Nanoseconds on the clock of the history. */
  readonly began: bigint;
  readonly ended: bigint;
}

/** A short description of the event. */
export function showEvent({ step, fault }: FaultEvent): string {
  return `${step === 'made' ? '' : 'healed: '}${showFault(fault)}`;
}

export interface NemesisOptions {
  readonly breakable: Breakable;
  /** The classes of faults to inject; at least one. */
  readonly classes: readonly FaultClass[];
  /** Of each of these groups a majority stays untouched; a server may be in several. */
  readonly replicaSets: readonly (readonly NodeId[])[];
  /** Any number of servers may be faulty at once, all of them too. Default false. */
  readonly mayTakeMajority?: boolean;
  /** Returns a server that the next faults should include, such as the leader; undefined leaves it to chance. */
  readonly target?: () => NodeId | undefined;
  /** Determines the faults, their order and the pauses between them. */
  readonly seed: number;
  /** When it aborts, no more faults begin and the current ones are healed. */
  readonly signal: AbortSignal;
  /** Milliseconds between the end of one change and the next one. */
  readonly betweenMs?: Range;
  readonly log?: (event: FaultEvent) => void;
}

const defaultBetweenMs: Range = [100, 2000];
/** How many draws to make in search of faults that are allowed now. */
const draws = 20;

/** Injects and heals random faults of servers and links, one or several at a time. It heals all of them at the end. */
export class Nemesis {
  readonly #options: NemesisOptions;
  readonly #random: Random;
  readonly #servers: readonly NodeId[];
  readonly #inForce = new Set<Fault>();

  constructor(options: NemesisOptions) {
    invariant(options.classes.length > 0, 'there are faults to choose from');
    this.#options = options;
    this.#random = seededRandom(options.seed, 'nemesis');
    this.#servers = [...new Set(options.replicaSets.flat())];
  }

  /** Resolves after the signal, when all is healed. Rejects if something could not be broken or healed. */
  async run(): Promise<void> {
    const injecting = this.#injectFaults();
    await settleAll([injecting, injecting.catch(() => {}).then(() => this.#heal([...this.#inForce]))]);
  }

  async #injectFaults(): Promise<void> {
    const { signal, betweenMs = defaultBetweenMs } = this.#options;
    for (;;) {
      await pause(drawFrom(this.#random, betweenMs), signal);
      if (signal.aborted) return;
      const faults = this.#drawFaults();
      const healable = this.#drawHealable();
      if (healable.length > 0 && (faults.length === 0 || this.#random() < 0.5)) await this.#heal(healable);
      else await this.#make(faults);
    }
  }

  /** Draws faults that can be added to those in force: at most as many as there are servers. */
  #drawFaults(): Fault[] {
    const count = 1 + drawIndex(this.#random, this.#servers.length);
    const faults: Fault[] = [];
    const target = this.#options.target?.();
    for (let i = 0; i < draws && faults.length < count; i++) {
      const fault = drawFault(this.#random, this.#options.classes, this.#servers);
      const isAiming = target !== undefined && faults.length === 0 && i < draws / 2;
      if (isAiming && !touchedBy(fault).includes(target)) continue;
      if (this.#mayMake(fault, [...this.#inForce, ...faults])) faults.push(fault);
    }
    return faults;
  }

  /**
   * Allows only one disk fault at a time, because a server that recovers its registers needs all its peers, and none of
   * them may be recovering (docs/internals/register-protocols.md).
   */
  #mayMake(fault: Fault, others: readonly Fault[]): boolean {
    const { replicaSets, mayTakeMajority = false } = this.#options;
    const touched = new Set(others.flatMap(touchedBy));
    const mine = touchedBy(fault);
    if (mine.length === 0 || mine.some((server) => touched.has(server))) return false;
    if (others.some((other) => (isOfLinks(other) && isOfLinks(fault)) || (isOfDisk(other) && isOfDisk(fault)))) {
      return false;
    }
    const isSound = (server: NodeId) => !touched.has(server) && !mine.includes(server);
    return mayTakeMajority || replicaSets.every((set) => set.filter(isSound).length >= quorumSize(set.length));
  }

  /** Draws faults to heal. If one is a disk fault, returns all, because that server needs its peers to recover. */
  #drawHealable(): Fault[] {
    const all = shuffled(this.#random, [...this.#inForce]);
    const some = all.slice(0, 1 + drawIndex(this.#random, all.length));
    return some.some(isOfDisk) ? all : some;
  }

  async #make(faults: readonly Fault[]): Promise<void> {
    await settleAll(
      faults.map(async (fault) => {
        this.#inForce.add(fault);
        await this.#do('made', fault);
      }),
    );
  }

  /** Heals disk faults last, because their recovery needs the other servers. */
  async #heal(faults: readonly Fault[]): Promise<void> {
    const heal = async (fault: Fault) => {
      // A healing that failed halfway is not repeated at the end: a second error would hide the first.
      this.#inForce.delete(fault);
      await this.#do('healed', fault);
    };
    await settleAll(faults.filter((fault) => !isOfDisk(fault)).map(heal));
    await settleAll(faults.filter(isOfDisk).map(heal));
  }

  async #do(step: FaultEvent['step'], fault: Fault): Promise<void> {
    const began = monotonicTime();
    await this.#options.breakable[step === 'made' ? 'make' : 'heal'](fault);
    this.#options.log?.({ step, fault, began, ended: monotonicTime() });
  }
}
