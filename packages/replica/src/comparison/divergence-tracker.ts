// Tracks whether this server agrees with its peers, is in dispute or has diverged, and logs that for the operator.
// `comparison.ts` defines the terms, such as difference, verdict and retraction.
import { invariant, type NodeId, type Time } from '@synod/kernel';
import { checkTransition } from '@synod/kernel/internal/transitions';
import type { Ports } from '../ports/ports.js';
import type { Divergence } from '../status.js';
import type { Comparison } from './comparison.js';
import { disputed, diverged } from './findings.js';

/** A server becomes `disputed` once it has been `differing` for this long. */
const disputeMs = 3_000;

/**
 * The states of a server in the comparison with its peers.
 *
 * - `agreeing`: the server knows of no undecided difference, and of no verdict against itself.
 * - `differing`: it differs from a member, or a member says that it differs from another, and no majority has decided
 *   that. The deciding reports are usually on their way, so nobody is alarmed yet. Automatic snapshots are put off in
 *   this state and in `disputed`, so that the log is kept.
 * - `disputed`: the difference has lasted for `disputeMs`. The server warns, and goes on serving.
 * - `suspected`: a majority has contradicted it, but it has not confirmed since its start that it has the latest
 *   blocks. A later one may retract that evidence, so it asks the leader, and does not show or report the verdict yet.
 * - `diverged`: the verdict is final. Unless `onDivergence` is `warn`, the server refuses calls, snapshots and backups.
 */
export type DivergenceState = 'agreeing' | 'differing' | 'disputed' | 'suspected' | 'diverged';

/**
 * The states that may follow each one.
 *
 * - To `differing`: a report differs from this server's evidence, or names a dispute.
 * - `differing` to `disputed`: time has passed. A server that was `disputed` before a restart may also start as such.
 * - To `suspected` or `diverged`: a majority of the voters contradicts this server.
 * - From `differing` or `disputed` to `agreeing`: a majority has sided with this server, later digests are equal, or the member
 *   that differed has left, has admitted its divergence or has withdrawn its evidence. A retraction, or a snapshot that
 *   replaces either server's state, can end a difference too.
 * - From `suspected` or `diverged` back to a milder state: `acceptChangedOutcomes` has retracted the evidence, or a
 *   snapshot has replaced the state together with its comparison.
 */
const successors: Readonly<Record<DivergenceState, readonly DivergenceState[]>> = {
  agreeing: ['differing', 'suspected', 'diverged'],
  differing: ['agreeing', 'disputed', 'suspected', 'diverged'],
  disputed: ['agreeing', 'suspected', 'diverged'],
  suspected: ['agreeing', 'differing', 'diverged'],
  diverged: ['agreeing', 'differing', 'suspected'],
};

/** Derives the server's state from a {@link Comparison}, and measures how long a difference has lasted. */
export class DivergenceTracker {
  /** The value of `status().divergence`. It is set only while the server is `disputed` or `diverged`. */
  finding: Divergence | undefined;
  readonly #ports: Ports;
  #name: DivergenceState;
  /** When the server entered its present state. */
  #since: Time;
  #divergedPeers = new Set<NodeId>();

  /**
   * @param wasDisputed - Whether the server was `disputed` before its restart. If the difference is still open, the
   *   server does not wait for `disputeMs` again.
   */
  constructor(ports: Ports, comparison: Comparison, wasDisputed: boolean) {
    const name = nameFor(comparison);
    this.#ports = ports;
    this.#name = name === 'differing' && wasDisputed ? 'disputed' : name;
    this.#since = ports.clock.now();
    this.finding = this.#findingIn(comparison);
  }

  get name(): DivergenceState {
    return this.#name;
  }

  /** Enters the state that the comparison and the time call for. */
  follow(comparison: Comparison): void {
    const now = this.#ports.clock.now();
    const wanted = nameFor(comparison);
    const hasLasted = this.#name === 'disputed' || (this.#name === 'differing' && now - this.#since >= disputeMs);
    const next = wanted === 'differing' && hasLasted ? 'disputed' : wanted;
    const name = this.#name;
    if (next === name) return;
    checkTransition('a server', successors, name, next);
    this.#name = next;
    this.#since = now;
  }

  /**
   * Updates `finding` to match the state that `follow` has entered, and logs a change. Returns whether there was one.
   */
  announce(comparison: Comparison): boolean {
    const finding = this.#findingIn(comparison);
    if (finding?.verdict === this.finding?.verdict) return false;
    this.finding = finding;
    if (finding) this.logFinding();
    else this.#ports.report('info', 'divergence-ended', `${this.#ports.context.self} no longer knows of a difference`);
    return true;
  }

  logFinding(): void {
    if (!this.finding) return;
    const { verdict, message, firstHeight, lastHeight } = this.finding;
    const fields = { from: String(firstHeight), to: String(lastHeight) };
    this.#ports.report(verdict === 'diverged' ? 'error' : 'warn', `state-${verdict}`, message, fields);
  }

  /** Warns once of each member that has reported a verdict against itself. */
  warnOfPeers({ divergedPeers }: Comparison): void {
    for (const { server, report } of divergedPeers) {
      if (this.#divergedPeers.has(server)) continue;
      this.#ports.report('warn', 'peer-diverged', diverged(server, report.verdict!).message, { peer: server });
    }
    this.#divergedPeers = new Set(divergedPeers.map(({ server }) => server));
  }

  #findingIn({ verdict, dispute }: Comparison): Divergence | undefined {
    if (this.#name === 'diverged') {
      invariant(verdict, 'a server that has diverged has a verdict');
      return diverged(this.#ports.context.self, verdict);
    }
    if (this.#name === 'disputed') {
      invariant(dispute, 'a server that is in dispute knows of a difference');
      return disputed(dispute);
    }
    return undefined;
  }
}

/** The state that follows from the evidence alone. */
function nameFor({ verdict, isFinal, dispute }: Comparison): Exclude<DivergenceState, 'disputed'> {
  if (verdict) return isFinal ? 'diverged' : 'suspected';
  return dispute ? 'differing' : 'agreeing';
}
