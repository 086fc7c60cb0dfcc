import type { Effects, NodeId, Time } from '@synod/kernel';
import type { Configuration } from './configuration.js';
import type { Vote } from '../layout/vote.js';
import type { Copy, Page, Peer, RequestId } from '../messages.js';
import type { Limits } from '../options.js';
import type { RegisterProtocol } from '../protocol.js';
import type { Registers } from '../replica/registers.js';

export interface RecoveryOptions {
  readonly self: NodeId;
  readonly members: readonly NodeId[];
  readonly nextRequest: () => RequestId;
  readonly configuration: Configuration;
  readonly resendMs: number;
  /** See `Copy.onlySealed`. */
  readonly onlySealed?: boolean;
}

/** How far the copying from one peer is. */
interface Source {
  /** The question that runs; a page counts only if it answers that one. */
  request: RequestId;
  /** The peer's life that the position belongs to. */
  incarnation: string | undefined;
  from: number;
  askedAt: Time;
  /** How long its answer is waited for before it is asked again. */
  timeoutMs: number;
}

/** A peer that does not answer, because it lacks something itself, is asked at least this often. */
const maxTimeoutMs = 10_000;

/**
 * Copies the peers' cells to a new disk. All pages must come from one configuration, so copying restarts when that
 * changes. It also restarts with the node, because its progress is not durable.
 */
export class Recovery {
  readonly #others: readonly NodeId[];
  readonly #members: readonly NodeId[];
  readonly #nextRequest: () => RequestId;
  readonly #configuration: Configuration;
  readonly #resendMs: number;
  readonly #scope: Pick<Copy, 'onlySealed'>;
  readonly #sources = new Map<NodeId, Source>();
  readonly #copied = new Set<NodeId>();
  /** What each peer said in its last page about its own disk and those of the others. */
  readonly #disks = new Map<NodeId, Pick<Page, 'identity' | 'peers' | 'isVoting'>>();

  constructor({ self, members, nextRequest, configuration, resendMs, onlySealed }: RecoveryOptions) {
    this.#scope = onlySealed ? { onlySealed } : {};
    this.#members = members;
    this.#others = members.filter((member) => member !== self);
    this.#nextRequest = nextRequest;
    this.#configuration = configuration;
    this.#resendMs = resendMs;
  }

  /** The peers of which everything is copied. */
  get copied(): ReadonlySet<NodeId> {
    return this.#copied;
  }

  /** How far the copies that are still running have come, added up. */
  get position(): number {
    return [...this.#sources.values()].reduce((sum, { from }) => sum + from, 0);
  }

  /** Whether the peer has sent a page. It does so only if it holds all that it should. */
  hasAnswered(peer: NodeId): boolean {
    return this.#disks.has(peer);
  }

  /** Whether any peer that has sent a page has a disk on record for this node. */
  isOnRecord(node: NodeId): boolean {
    return [...this.#disks.values()].some(({ peers }) => peers.some((peer) => peer.node === node));
  }

  /**
   * One peer knows another one by a different disk than the one that sent pages. Releases up to 0.4.0 superseded disks
   * outside the configuration, so its id does not rule that out.
   */
  get isDisputed(): boolean {
    const named = [...this.#disks.values()].flatMap(({ peers }) => peers);
    return named.some(({ node, identity }) => (this.#disks.get(node)?.identity ?? identity) !== identity);
  }

  /** Whether a peer has said that the vote on the next layout may have begun. */
  get isVoting(): boolean {
    return [...this.#disks.values()].some(({ isVoting }) => isVoting);
  }

  /** Returns whether the page answers the question that runs. */
  answered(from: NodeId, { request, identity, peers, isVoting }: Page): boolean {
    const source = this.#sources.get(from);
    if (!source || source.request.number !== request.number) return false;
    if (source.request.incarnation !== request.incarnation) return false;
    this.#disks.set(from, { identity, peers, isVoting });
    return true;
  }

  /** From nothing on. */
  begin(): void {
    this.#copied.clear();
    this.#sources.clear();
    this.#disks.clear();
  }

  /** A peer can be reached again: what it was asked before may be lost, or its answer. */
  linked(peer: NodeId): void {
    const source = this.#sources.get(peer);
    if (source) source.askedAt = Number.NEGATIVE_INFINITY;
  }

  /**
   * Asks those in reach for their next page, again if they have not answered for a while. The question stays the same, so
   * that a page which takes longer than that still counts, and it is repeated ever more rarely: each adds to what the page
   * waits for.
   */
  ask(linked: ReadonlySet<NodeId>, effects: Effects<RegisterProtocol>, now: Time): void {
    for (const peer of this.#others) {
      if (!linked.has(peer) || this.#copied.has(peer)) continue;
      const source = this.#sources.get(peer);
      if (!source) {
        this.#askFor(peer, { incarnation: undefined, from: 0, timeoutMs: this.#resendMs }, effects, now);
      } else if (now - source.askedAt >= source.timeoutMs) {
        source.timeoutMs = Math.min(2 * source.timeoutMs, maxTimeoutMs);
        this.#send(peer, source, effects, now);
      }
    }
  }

  /** A page that `answered` the question is adopted: asks for the next one. */
  paged(from: NodeId, page: Page, effects: Effects<RegisterProtocol>, now: Time): void {
    const source = this.#sources.get(from)!;
    const { timeoutMs } = source;
    if (source.incarnation !== undefined && source.incarnation !== page.incarnation) {
      this.#askFor(from, { incarnation: undefined, from: 0, timeoutMs }, effects, now); // another incarnation has another order
    } else if (page.next !== undefined) {
      this.#askFor(from, { incarnation: page.incarnation, from: page.next, timeoutMs }, effects, now);
    } else {
      this.#sources.delete(from);
      this.#copied.add(from);
    }
  }

  #askFor(
    peer: NodeId,
    place: Pick<Source, 'incarnation' | 'from' | 'timeoutMs'>,
    effects: Effects<RegisterProtocol>,
    now: Time,
  ): void {
    const source = { ...place, request: this.#nextRequest(), askedAt: now };
    this.#sources.set(peer, source);
    this.#send(peer, source, effects, now);
  }

  #send(peer: NodeId, source: Source, effects: Effects<RegisterProtocol>, now: Time): void {
    source.askedAt = now;
    const { request, from } = source;
    effects.to(peer, {
      type: 'copy',
      request,
      mark: this.#configuration.mark,
      from,
      members: this.#members,
      ...this.#scope,
    });
  }
}

interface Supplier extends Pick<Page, 'incarnation' | 'identity'> {
  readonly registers: Registers;
  readonly limits: Limits;
  readonly configuration: Configuration;
  readonly vote: Vote;
}

/** The answer to a peer that copies. */
export function pageFor(peer: NodeId, { request, from, onlySealed }: Copy, supplier: Supplier, peers: Peer[]): Page {
  const { registers, limits, configuration, vote, incarnation, identity } = supplier;
  // A new disk also needs the sealed keys that leave it, because it may have to hand them over.
  const page = registers.page(from, limits, ({ replicas, isSealed = false }) =>
    onlySealed ? isSealed && replicas.includes(peer) : isSealed || replicas.includes(peer),
  );
  const voting = vote.hasBegun(configuration.layoutNumber) && { isVoting: true };
  return { type: 'page', request, incarnation, identity, peers, ...page, ...voting };
}
