// Links with a limited bandwidth. A link delivers in order, so a large message delays every heartbeat and answer behind
// it, and a timer that resends it too early makes that worse.
//
// A schedule with such links begins with a *calm period*, in which clients write large values and nothing else goes
// wrong. From 8 Mbit/s on, no election may occur in that period, and no payload may be sent twice. Slower links, and
// the faults after the calm period, must only leave the system able to make progress.
import type { NodeId, Time } from '@synod/kernel';
import type { Flight } from './flight.js';

export const bytesPerMsOfOneMbit = 125;
/** The slowest link on which the calm period is checked. */
const checkedBytesPerMs = 8 * bytesPerMsOfOneMbit;
export const calmMs = 20_000;
/** The size of a message without its payloads. */
const headerBytes = 100;
/** A real link splits a long message into parts of this size, and the receiver notices only whole parts. */
const partBytes = 256 << 10;
/** A smaller payload may be sent twice, because that costs little. */
const largeBytes = 64 << 10;
/** A link is congested while a message waits for it, and occupies it, for longer than this. */
const congestionMs = 200;

/** Some data in a message. Two payloads have the same name if they hold the same data. */
export interface Payload {
  readonly name: string;
  readonly bytes: number;
  /** If set, the data may be sent again for another request, once the earlier copy has arrived. */
  readonly request?: string;
}

/** What a system knows about its own messages. */
export interface Traffic<M> {
  payloadsOf(message: M): readonly Payload[];
  /** The round of the election for which the message asks a vote, or undefined if it asks for none. */
  electionRoundOf?(message: M): number | undefined;
  /** Reports that messages are delayed until this time, which may make a call fail. */
  onCongested?(until: Time): void;
}

/** The part of a simulation that its slow links use. */
interface Host {
  readonly now: Time;
  violation(problem: string): unknown;
}

/** A message that is long enough to arrive in parts. */
interface Transfer {
  readonly flight: Flight;
  readonly bytes: number;
}

/** Gives the messages of one run their transit times, reports the partial ones, and checks the calm period. */
export class SlowLinks<M> {
  readonly #bytesPerMs: number;
  readonly #traffic: Traffic<M>;
  readonly #checkedMs: number;
  /** The long messages of each direction, in the order of sending. */
  readonly #transfers = new Map<string, Transfer[]>();
  /** The last copy of each large payload that was sent in the calm period, by its direction and name. */
  readonly #sent = new Map<string, { readonly request: string | undefined; readonly arrival: Time }>();
  #host: Host | undefined;
  #checkedUntil: Time = -Infinity;
  /**
   * The last round of the first election. A loser's request for votes may leave its slow disk only in the calm period.
   * A second election has a higher round, because its candidate learns the leader's round in the pre-vote.
   */
  #firstElectionRound = 0;

  /** Returns undefined if the schedule does not limit the bandwidth. */
  static of<M>(
    {
      network,
      faults,
    }: {
      readonly network?: { readonly bytesPerMs?: number | undefined } | undefined;
      readonly faults?: readonly { readonly at: Time }[] | undefined;
    },
    traffic: Traffic<M>,
  ): SlowLinks<M> | undefined {
    const bytesPerMs = network?.bytesPerMs;
    if (bytesPerMs === undefined) return undefined;
    // A schedule that was edited may have a fault within the usual calm period.
    const checkedMs = bytesPerMs >= checkedBytesPerMs ? Math.min(calmMs, faults?.[0]?.at ?? calmMs) : 0;
    return new SlowLinks(bytesPerMs, traffic, checkedMs);
  }

  constructor(bytesPerMs: number, traffic: Traffic<M>, checkedMs: number) {
    this.#bytesPerMs = bytesPerMs;
    this.#traffic = traffic;
    this.#checkedMs = checkedMs;
  }

  /** Begins the calm period. Call this once the system is ready, which is when the times of a schedule begin. */
  begin(host: Host): void {
    this.#host = host;
    this.#checkedUntil = host.now + this.#checkedMs;
  }

  /** Whether the run is in a calm period that is checked. */
  get isCalm(): boolean {
    return this.#host !== undefined && this.#host.now < this.#checkedUntil;
  }

  /** How long a message occupies its link. */
  transitMs(message: M): Time {
    return this.#bytesOf(message) / this.#bytesPerMs;
  }

  /** Called by the network for each message that it carries. The message occupies its link until `busyUntil`. */
  carried(flight: Flight<M>, busyUntil: Time): void {
    const host = this.#host;
    if (!host) {
      this.#firstElectionRound = Math.max(this.#firstElectionRound, this.#electionRoundOf(flight.message));
      return;
    }
    const bytes = this.#bytesOf(flight.message);
    if (bytes > partBytes) this.#transfersOf(flight.from, flight.to).push({ flight, bytes });
    if (busyUntil - host.now > congestionMs) this.#traffic.onCongested?.(flight.arrival);
    if (this.isCalm) this.#check(flight, host);
  }

  /** The bytes that `to` has received of an incomplete message from `from`, or 0 if there is none. */
  partialBytes(from: NodeId, to: NodeId): number {
    const now = this.#host?.now ?? 0;
    const transfers = this.#transfersOf(from, to);
    while (transfers.length > 0 && transfers[0]!.flight.arrival <= now) transfers.shift();
    const next = transfers[0];
    if (!next) return 0;
    const arrivedBytes = next.bytes - (next.flight.arrival - now) * this.#bytesPerMs;
    return Math.max(0, Math.floor(arrivedBytes / partBytes)) * partBytes;
  }

  /** Called by the network when the connection of a direction ends. No further part of the messages on it arrives. */
  cut(from: NodeId, to: NodeId): void {
    this.#transfers.delete(`${from} ${to}`);
  }

  #check({ from, to, message, arrival }: Flight<M>, host: Host): void {
    if (this.#electionRoundOf(message) > this.#firstElectionRound)
      host.violation(`${from} calls an election, although no fault has occurred`);
    for (const { name, bytes, request } of this.#traffic.payloadsOf(message)) {
      if (bytes < largeBytes) continue;
      const key = `${from} ${to} ${name}`;
      const earlier = this.#sent.get(key);
      const isNeedless = earlier !== undefined && (earlier.request === request || earlier.arrival > host.now);
      if (isNeedless) host.violation(`${from} sends ${name} to ${to} again, although nothing was lost`);
      this.#sent.set(key, { request, arrival });
    }
  }

  #electionRoundOf(message: M): number {
    return this.#traffic.electionRoundOf?.(message) ?? 0;
  }

  #bytesOf(message: M): number {
    return this.#traffic.payloadsOf(message).reduce((sum, { bytes }) => sum + bytes, headerBytes);
  }

  #transfersOf(from: NodeId, to: NodeId): Transfer[] {
    const direction = `${from} ${to}`;
    const transfers = this.#transfers.get(direction) ?? [];
    this.#transfers.set(direction, transfers);
    return transfers;
  }
}
