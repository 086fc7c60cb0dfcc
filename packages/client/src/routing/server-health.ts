import { SynodError, type NodeId } from '@synod/kernel';

/** A server that failed is looked after this often, as long as somebody would use it. */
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
  /** When the latest question was asked that it has answered. */
  #reached = -Infinity;
  /** When to look after it; 0: nothing speaks against it. */
  #probeAt = 0;
  /** By replica set: a server may have a majority of one and not of another. */
  readonly #refusals = new Map<string, Refusal>();

  /** `askedAt`: when it was asked what it answered. */
  answered(now: number, askedAt = -Infinity): void {
    this.#answeredAt = now;
    this.#reached = Math.max(this.#reached, askedAt);
    this.#probeAt = 0;
  }

  /** It could not be reached, or let somebody wait for too long. */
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

  /** Nothing speaks against it since its last answer. */
  get isGood(): boolean {
    return this.#probeAt === 0;
  }

  /** Whether it is time to look after it: then nobody else need do so for a while. */
  takeProbe(now: number, replicas?: readonly NodeId[]): boolean {
    const refusal = this.refusal(replicas);
    if (this.isGood ? !refusal || now < refusal.probeAt : now < this.#probeAt) return false;
    if (!this.isGood) this.#probeAt = now + probeMs;
    if (refusal) refusal.probeAt = now + probeMs;
    return true;
  }

  /** How long it has answered nothing at all, milliseconds. */
  quietMs(now: number): number {
    return now - this.#answeredAt;
  }

  /**
   * Whether it does not get round to what it was asked then: it has answered later questions, or none for `ms`. One that is
   * busy with what came before will.
   */
  neglects(askedAt: number, now: number, ms: number): boolean {
    return this.#reached > askedAt || this.quietMs(now) >= ms;
  }
}
