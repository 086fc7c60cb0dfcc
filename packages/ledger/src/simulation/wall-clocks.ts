import { invariant, type NodeId } from '@synod/kernel';
import { showBallot, type Ballot } from '@synod/paxos';
import { drawFrom, drawIndex, seededRandom } from '@synod/simulator';
import type { LedgerBlock } from '../protocol.js';

/** The true time at which a run begins: 1 May 2026. */
const epoch = 1_777_593_600_000;
/** The largest error of a clock that counts as correct. */
const skewMs = 400;
const yearMs = 365 * 86_400_000;

/**
 * Simulates the servers' wall clocks, and checks the times in blocks. Each reading has its own skew, so clocks also
 * step back. In two runs of three, one server's clock is a year ahead or behind. In one run of five, all clocks are
 * also a year ahead for some seconds, which can permanently advance the time of the chain.
 */
export class WallClocks {
  readonly #elapsed: () => number;
  readonly #random: () => number;
  readonly #wrongServer: NodeId;
  readonly #wrongByMs: number;
  /** The span of true time in which a year is added to every clock. */
  readonly #allAhead: { readonly from: number; readonly to: number };
  /** The true time at which each ballot was first sent. */
  readonly #began = new Map<string, number>();

  constructor(seed: number, servers: readonly NodeId[], elapsed: () => number) {
    this.#elapsed = elapsed;
    this.#random = seededRandom(seed, 'wall clocks');
    this.#wrongServer = servers[drawIndex(this.#random, servers.length)]!;
    this.#wrongByMs = [0, yearMs, -yearMs][drawIndex(this.#random, 3)]!;
    const random = seededRandom(seed, 'all clocks');
    const from = random() < 0.2 ? epoch + drawFrom(random, [0, 30_000]) : Infinity;
    this.#allAhead = { from, to: from + drawFrom(random, [0, 5_000]) };
  }

  /** The true time, in Unix milliseconds. */
  get now(): number {
    return epoch + Math.floor(this.#elapsed());
  }

  read(server: NodeId): number {
    const skew = Math.trunc(drawFrom(this.#random, [-skewMs, skewMs]));
    const isAllAhead = this.now >= this.#allAhead.from && this.now < this.#allAhead.to;
    const commonError = isAllAhead ? yearMs : 0;
    return this.now + skew + commonError + (server === this.#wrongServer ? this.#wrongByMs : 0);
  }

  /** Whether a time is further ahead of the true one than a sound clock can be. */
  isAhead(time: number | undefined): boolean {
    return time !== undefined && time > this.now + skewMs;
  }

  /**
   * Records when a ballot's first `Prepare` is sent, which `check` uses as the lower bound for the time of its block.
   */
  prepared(ballot: Ballot): void {
    if (!this.#began.has(showBallot(ballot))) this.#began.set(showBallot(ballot), this.now);
  }

  /**
   * Checks that a newly committed block is dated between the start of its ballot and now, allowing for clock errors.
   */
  check({ height, ballot, time }: LedgerBlock, quorum: number): void {
    if (time === undefined) return;
    const commonError = this.now >= this.#allAhead.from ? yearMs : 0;
    invariant(!this.isAhead(time - commonError), `block ${height} is dated ${time - this.now} ms ahead`);
    // With only two clock readings, the proposer takes the earlier one. A slow clock may then date the block too early,
    // so skip the lower bound.
    if (this.#wrongByMs < 0 && quorum < 3) return;
    const began = this.#began.get(showBallot(ballot))!;
    invariant(time >= began - skewMs, `block ${height} is dated ${began - time} ms before its round`);
  }
}
