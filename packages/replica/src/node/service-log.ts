// Explains in the event log why a replica's calls wait: an election, the lack of a majority, or catching up.
import type { Time } from '@synod/kernel';
import type { MultiPaxos } from '@synod/paxos/multi';
import type { Ports } from '../ports/ports.js';
import type { ReplicaStatus } from '../status.js';
import { whyNoMajority } from './problems.js';

/** A warning is logged if a server without `discover` has found no majority this long after its start. */
const awaitedMs = 3_000;
/** A replica that lacks more blocks than this fails the probe `/readyz`. Under load a healthy one lacks a few. */
export const maxReadyLag = 100;
/**
 * The lag at which `caught-up` is logged. It is far below `maxReadyLag`, so that a server whose lag hovers around that
 * limit does not log `catching-up` again and again.
 */
const caughtUpLag = 10;

type Loss = NonNullable<MultiPaxos['leaderLoss']>;

interface Owner extends Pick<Ports, 'clock' | 'report'> {
  readonly isStopping: () => boolean;
}

export class ServiceLog {
  readonly #log: MultiPaxos;
  readonly #owner: Owner;
  readonly #startedAt: Time;
  #hadMajority = false;
  /**
   * Since when the server has lacked a majority, and since when it has lagged. Each is set only while that logged
   * problem lasts.
   */
  #withoutMajoritySince: Time | undefined;
  #behindSince: Time | undefined;
  #seenLoss: Loss | undefined;

  constructor(log: MultiPaxos, owner: Owner) {
    this.#log = log;
    this.#owner = owner;
    this.#startedAt = owner.clock.now();
  }

  follow(before: ReplicaStatus, status: ReplicaStatus): void {
    if (this.#owner.isStopping()) return;
    this.#followLeader(before, status);
    this.#followMajority(status);
    this.#followLag(status);
  }

  /** Logs `leader-lost` with its cause. `StatusTracker` logs `leader-changed` once there is a new leader. */
  #followLeader({ leader }: ReplicaStatus, status: ReplicaStatus): void {
    const { leaderLoss, context } = this.#log;
    const loss = leaderLoss === this.#seenLoss ? undefined : leaderLoss;
    this.#seenLoss = leaderLoss;
    if (leader === undefined || leader === status.leader) return;
    const cause = loss?.cause ?? (status.leader === undefined ? 'unreachable' : 'outvoted');
    const reasons: Record<typeof cause, string> = {
      silent: `it has been silent for longer than the election timeout of ${Math.round(context.timeoutMs)} ms`,
      unreachable: 'the connection to it is lost',
      'no-majority': 'a majority has stopped responding to it',
      'handed-over':
        'it has handed over, because it stops or leaves, responds more slowly than a peer, or was asked to',
      'members-changed': 'the members have changed, and must confirm a leader',
      outvoted: 'another server has called an election',
    };
    const isFault = cause === 'silent' || cause === 'unreachable' || cause === 'no-majority';
    const what = leader === status.id ? `${leader} no longer leads` : `${status.id} no longer follows ${leader}`;
    const message = `${what}: ${reasons[cause]}`;
    this.#owner.report(isFault ? 'warn' : 'info', 'leader-lost', message, { leader, cause });
  }

  #followMajority({ hasMajority }: ReplicaStatus): void {
    const { clock, report } = this.#owner;
    const since = this.#withoutMajoritySince;
    if (hasMajority) {
      this.#hadMajority = true;
      this.#withoutMajoritySince = undefined;
      if (since !== undefined) report('info', 'majority-found', `a majority responds, after ${this.#timeSince(since)}`);
      return;
    }
    if (since !== undefined) return;
    // A starting server with `discover` needs no `majority-awaited` warning, because it already logs
    // `instance-not-ready`.
    const isInstance = this.#log.context.options.instance !== undefined;
    if (this.#hadMajority) {
      this.#withoutMajoritySince = clock.now();
      report('warn', 'majority-lost', whyNoMajority(this.#log.context));
    } else if (!isInstance && clock.now() - this.#startedAt >= awaitedMs) {
      this.#withoutMajoritySince = this.#startedAt;
      report('warn', 'majority-awaited', `no majority since the start, so calls wait: ${this.#whyNoFirstMajority()}`);
    }
  }

  #whyNoFirstMajority(): string {
    const { context } = this.#log;
    if (context.identity.isAdmitted) return whyNoMajority(context);
    return 'this disk is not admitted yet. Founders must reach each other, and a later server must be accepted by the leader';
  }

  #followLag({ id, lag, hasMajority }: ReplicaStatus): void {
    const { clock, report } = this.#owner;
    const since = this.#behindSince;
    // Without a majority, a small lag may only mean that this server has not heard of the newer blocks.
    const hasCaughtUp = hasMajority && lag <= caughtUpLag;
    if (since === undefined && lag > maxReadyLag) {
      this.#behindSince = clock.now();
      report('info', 'catching-up', `${id} is ${lag} blocks behind, and its calls wait until it has applied them`);
    } else if (since !== undefined && hasCaughtUp) {
      this.#behindSince = undefined;
      report('info', 'caught-up', `${id} has caught up, after ${this.#timeSince(since)}`);
    }
  }

  #timeSince(since: Time): string {
    return `${((this.#owner.clock.now() - since) / 1000).toFixed(1)} s`;
  }
}
