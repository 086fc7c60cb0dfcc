import type { Fault, SimulationControls } from '@synod/simulator';
import type { ClientProcess } from '../testing/client-process.js';

/** After a fault has ended, an election and the clients' search for a working server may take this long. */
const recoveryMs = 3_000;

export type Cause = 'a fault of the client' | 'a fault of the servers' | 'a change of members' | 'a congested link';

interface Period {
  readonly from: number;
  readonly to: number;
}

interface Disturbance extends Period {
  readonly cause: Cause;
  /** The client that the fault affects. Undefined if it may affect all clients. */
  readonly process?: ClientProcess;
}

interface ClockError extends Period {
  /** How far a server's clock has run ahead in the period. Negative if it has fallen behind. */
  readonly gainedMs: number;
}

/** The faults that a run has injected so far, and when. */
export class Disturbances {
  readonly #simulation: SimulationControls;
  readonly #all: Disturbance[] = [];
  readonly #clockErrors: ClockError[] = [];

  constructor(simulation: SimulationControls) {
    this.#simulation = simulation;
  }

  /** The time from which nothing that has happened so far excuses a failure. */
  get calmAt(): number {
    return Math.max(0, ...this.#all.map(({ to }) => to)) + recoveryMs;
  }

  /** Records a fault of the servers that begins at this moment. */
  ofServers(fault: Fault): void {
    const { now } = this.#simulation;
    // Duplicated messages delay nothing, so they excuse no failure.
    if (fault.kind === 'duplication') return;
    const to = now + durationOf(fault);
    this.#all.push({ cause: 'a fault of the servers', from: now, to });
    if (fault.kind === 'clock-jump') this.#clockErrors.push({ from: now, to, gainedMs: fault.byMs });
    if (fault.kind === 'clock-rate')
      this.#clockErrors.push({ from: now, to, gainedMs: (fault.rate - 1) * fault.forMs });
  }

  /** Records that a server halts, and is started again at once. */
  ofHalt(): void {
    const { now } = this.#simulation;
    this.#all.push({ cause: 'a fault of the servers', from: now, to: now });
  }

  /** Records that a slow link delays the servers' messages until this time. */
  ofCongestion(until: number): void {
    const { now } = this.#simulation;
    // Each delayed message is reported, so extend the last period if it still lasts.
    const last = this.#all.findLastIndex(({ cause }) => cause === 'a congested link');
    const period = this.#all[last];
    if (period && period.to >= now) this.#all[last] = { ...period, to: Math.max(period.to, until) };
    else this.#all.push({ cause: 'a congested link', from: now, to: until });
  }

  ofClient(process: ClientProcess, forMs: number): void {
    const { now } = this.#simulation;
    this.#all.push({ cause: 'a fault of the client', from: now, to: now + forMs, process });
  }

  /** Records that the simulated operator has begun or completed a change of members, or restarts a server. */
  ofMembers(): void {
    const { now } = this.#simulation;
    this.#all.push({ cause: 'a change of members', from: now, to: now });
  }

  /** Returns a fault that may have kept the client from the store at some moment since `time`, if there was one. */
  causeSince(time: number, client: ClientProcess): Cause | undefined {
    const recent = this.#all.filter(({ to }) => to + recoveryMs >= time);
    const own = recent.find(({ process }) => process === client);
    const general = recent.find(({ process }) => process === undefined);
    return (own ?? general)?.cause;
  }

  /**
   * Adds up the servers' clock faults that had not ended before `time`. The sums are upper bounds on how much the
   * clocks have gained and lost since then.
   */
  clockErrorsSince(time: number): { gainedMs: number; lostMs: number } {
    const sum = { gainedMs: 0, lostMs: 0 };
    for (const { to, gainedMs } of this.#clockErrors) {
      if (to < time) continue;
      if (gainedMs > 0) sum.gainedMs += gainedMs;
      else sum.lostMs -= gainedMs;
    }
    return sum;
  }
}

function durationOf(fault: Fault): number {
  // A disk that lies about its syncs harms clients only when the power fails, so the server's downtime is what counts.
  if ('downMs' in fault) return fault.downMs;
  return 'forMs' in fault ? fault.forMs : 0;
}
