import { SynodError, type NodeId } from '@synod/kernel';

/** A server that has failed is probed this often, as long as operations would otherwise use it. */
const probeMs = 1_000;

/** A server's answer that it has no majority of one replica set, or is not ready. */
export interface Refusal {
  readonly error: SynodError;
  readonly at: number;
  probeAt: number;
}

/** Whether a server answered that it cannot serve now, although it is reachable. */
export function isRefusal(result: unknown): result is SynodError & { readonly code: 'no_quorum' | 'not_ready' } {
  return result instanceof SynodError && (result.code === 'no_quorum' || result.code === 'not_ready');
}

/** Errors that report the state of a token: the server has read it from a majority. */
const readFromMajority: ReadonlySet<string> = new Set(['exists', 'dropped', 'never_written']);

/** What one client has seen of how a server answers. Times are those of `performance.now()`. */
export class ServerHealth {
  #answeredAt = -Infinity;
  /** The time at which the client sent the latest request that the server has answered. */
  #reached = -Infinity;
  /** When the server is next due for a probe, or 0 if it has not failed since its last answer. */
  #probeAt = 0;
  /** The latest refusal for each replica set. A server may reach a majority of one set and not of another. */
  readonly #refusals = new Map<string, Refusal>();

  /** Records an answer of the server. `askedAt` is when the answered request was sent. */
  answered(now: number, askedAt = -Infinity): void {
    this.#answeredAt = now;
    this.#reached = Math.max(this.#reached, askedAt);
    this.#probeAt = 0;
  }

  /** Records that the server could not be reached, or took too long to answer. */
  failed(now: number): void {
    this.#probeAt = now + probeMs;
  }

  /** Records the result of an operation that needed a majority of `replicas`. */
  served(replicas: readonly NodeId[], result: unknown, now: number): void {
    if (isRefusal(result)) {
      this.#refusals.set(replicas.join(), { error: result, at: now, probeAt: now + probeMs });
    } else if (this.#refusals.size > 0 && (!(result instanceof SynodError) || readFromMajority.has(result.code))) {
      this.#refusals.delete(replicas.join());
    }
  }

  /** Its latest refusal for these replicas; undefined if it has served them since. */
  refusal(replicas: readonly NodeId[] | undefined): Refusal | undefined {
    return replicas && this.#refusals.size > 0 ? this.#refusals.get(replicas.join()) : undefined;
  }

  /** True unless the server has failed since its last answer. */
  get isGood(): boolean {
    return this.#probeAt === 0;
  }

  /** Whether a probe of the server is due. If so, the caller sends it, and the next one is due after `probeMs`. */
  takeProbe(now: number, replicas?: readonly NodeId[]): boolean {
    const refusal = this.refusal(replicas);
    if (this.isGood ? !refusal || now < refusal.probeAt : now < this.#probeAt) return false;
    if (!this.isGood) this.#probeAt = now + probeMs;
    if (refusal) refusal.probeAt = now + probeMs;
    return true;
  }

  /** The milliseconds since the server last answered anything. */
  quietMs(now: number): number {
    return now - this.#answeredAt;
  }

  /**
   * Whether the server seems to be neglecting a request that was sent at `askedAt`: it has answered a later request, or
   * nothing for `ms`. Otherwise it is only busy with earlier requests, and will get to this one.
   */
  neglects(askedAt: number, now: number, ms: number): boolean {
    return this.#reached > askedAt || this.quietMs(now) >= ms;
  }
}
