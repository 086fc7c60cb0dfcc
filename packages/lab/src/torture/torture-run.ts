import { setMaxListeners } from 'node:events';
import type { NodeId, Random } from '@synod/kernel';
import type { LocalServers } from '../local/local-servers.js';
import { drawOne } from '../nemesis/draw-fault.js';
import { faultClasses, type Fault, type FaultClass } from '../nemesis/fault.js';
import type { FaultyServers } from '../nemesis/faulty-servers.js';
import { killAtFirstMeetings } from '../nemesis/first-meetings.js';
import { showEvent, type FaultEvent } from '../nemesis/nemesis.js';
import { monotonicTime } from '../record/monotonic-time.js';
import { secondsForAllFailpoints, type TortureOptions } from './report.js';
import type { Extension } from './time-limit.js';

/** How much longer a run may take until it has had every class of faults, and a kill at every failpoint. */
const extraSeconds = 180;

const meetings: ReadonlySet<string> = new Set(['introduce', 'acquainted']);
const recovery: ReadonlySet<string> = new Set(['copy', 'page']);

/** What one torture run must inject, and has injected so far. */
export class TortureRun {
  readonly options: TortureOptions;
  readonly faults: FaultEvent[] = [];
  /** The failpoints that a server reaches in normal operation. */
  readonly atWork: readonly string[];
  /** The failpoints of the copying that follows a lost disk. */
  readonly ofRecovery: readonly string[];
  readonly #atMeetings: readonly string[];
  /** How often a server was killed at each planned failpoint, and at any other. */
  readonly #kills: Map<string, number>;
  readonly #over = new AbortController();

  /** Plans those of the failpoints that the requested faults can reach. */
  constructor(options: TortureOptions, failpoints: readonly string[]) {
    const typeOf = (name: string): string => name.split(':')[0]!;
    const reachable = options.classes.includes('kill') ? failpoints : [];
    this.options = options;
    this.#atMeetings = reachable.filter((name) => meetings.has(typeOf(name)));
    this.atWork = reachable.filter((name) => !meetings.has(typeOf(name)) && !recovery.has(typeOf(name)));
    this.ofRecovery = options.classes.includes('disk') ? reachable.filter((name) => recovery.has(typeOf(name))) : [];
    this.#kills = new Map([...this.#atMeetings, ...this.atWork, ...this.ofRecovery].map((name) => [name, 0]));
    setMaxListeners(0, this.signal);
  }

  /** Fires at `end`. */
  get signal(): AbortSignal {
    return this.#over.signal;
  }

  get kills(): Record<string, number> {
    return Object.fromEntries(this.#kills);
  }

  /** Whether it must kill a server at every planned failpoint. */
  get isLong(): boolean {
    return this.options.seconds >= secondsForAllFailpoints;
  }

  readonly end = (): void => this.#over.abort();

  readonly onKilled = (server: NodeId, failpoint: string): void => {
    this.#kills.set(failpoint, (this.#kills.get(failpoint) ?? 0) + 1);
    this.options.log(`killed ${server} at ${failpoint}`);
  };

  readonly onFault = (event: FaultEvent): void => {
    this.faults.push(event);
    this.options.log(showEvent(event));
  };

  /** Kills servers that have not been started yet at the failpoints of their first handshake. */
  readonly killAtFirstMeetings = (processes: () => LocalServers): Promise<void> =>
    killAtFirstMeetings(this.#atMeetings, processes, {
      onCaught: this.onKilled,
      interrupted: this.options.interrupted,
    });

  /** The classes of which no fault has been injected yet. */
  missingClasses(classes: readonly FaultClass[]): FaultClass[] {
    const kinds = new Set(this.faults.map(({ fault }) => fault.kind));
    return classes.filter((name) => !faultClasses[name].some((kind) => kinds.has(kind)));
  }

  /** Extends the run while a class of faults, a planned failpoint or something else has not occurred. */
  extension(classes: readonly FaultClass[], lacksMore = (): boolean => false): Extension {
    const lacksKill = (): boolean => this.isLong && [...this.#kills.values()].includes(0);
    const isNeeded = (): boolean => this.missingClasses(classes).length > 0 || lacksKill() || lacksMore();
    return { isNeeded, seconds: extraSeconds };
  }

  /** Starts a server on wrong disks, and then on its own again. */
  async swapDisk(faulty: FaultyServers, node: NodeId): Promise<void> {
    await this.#apply(faulty, 'made', { kind: 'swapped-disk', node });
    await this.#apply(faulty, 'healed', { kind: 'swapped-disk', node });
  }

  /** Destroys a server's disk for good, in a random way. */
  loseDisk(faulty: FaultyServers, node: NodeId, random: Random): Promise<void> {
    const kind = drawOne(
      random,
      faultClasses.disk.filter((kind) => kind !== 'swapped-disk'),
    );
    return this.#apply(faulty, 'made', { kind, node });
  }

  async #apply(faulty: FaultyServers, step: FaultEvent['step'], fault: Fault): Promise<void> {
    const began = monotonicTime();
    await faulty[step === 'made' ? 'make' : 'heal'](fault);
    this.onFault({ step, fault, began, ended: monotonicTime() });
  }
}
