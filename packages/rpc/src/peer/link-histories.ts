import type { ClusterView, HistoryClaim, NodeId, TransportEvents } from '@synod/kernel';
import type { Hello, History } from '../gen/synod/peer/v1/peer.js';
import { splitGeneration } from './generation.js';
import type { LinkLog } from './link-log.js';

/** A peer with another cluster id is reported for this long after a refusal. It is dialled, or dials, every second. */
const reportedMs = 5_000;
const maxReported = 1_000;

/**
 * How a refusal because of a peer's history begins, or ends if the peer lacks the backup of a restored cluster. Released
 * peers send a refusal only as text, so the wording is part of the link protocol.
 */
const refusalPattern = /^another (history|generation) of the cluster: | starts on an empty disk, but /;

const otherIdPattern = /^another history of the cluster: /;

type Accepts = (peer: NodeId, founding: readonly string[]) => boolean;

/** The links' part in keeping histories apart: carries the claims, and knows which peers have another cluster id. */
export class LinkHistories {
  gate: TransportEvents<unknown>['history'];
  readonly #log: LinkLog;
  readonly #accepts: Accepts;
  readonly #mayHaveOtherId: (peer: NodeId) => boolean;
  readonly #refusedAt = new Map<NodeId, number>();
  /** When each peer was last found to have another id, if that was no fault. */
  readonly #unrelatedAt = new Map<NodeId, number>();
  /** The last claim of each peer that was not in conflict with this node's. It serves only to explain a wait. */
  readonly #claims = new Map<NodeId, HistoryClaim>();

  constructor(log: LinkLog, accepts: Accepts = () => true, mayHaveOtherId: (peer: NodeId) => boolean = () => false) {
    this.#mayHaveOtherId = mayHaveOtherId;
    this.#log = log;
    this.#accepts = accepts;
  }

  /** This node's claim, for a hello. */
  get own(): History | undefined {
    if (!this.gate) return undefined;
    const { generation = '', founding, view } = this.gate.claim;
    const { role, members, voters, vacant } = view!;
    return {
      generation,
      role,
      founding: [...founding],
      members: [...members],
      voters: [...voters],
      vacant: [...vacant],
    };
  }

  /** The peers that have lately refused this node, or were refused, because of their history. */
  get others(): NodeId[] {
    return [...this.#refusedAt].flatMap(([peer, at]) => (performance.now() - at < reportedMs ? peer : []));
  }

  /** Whether a peer must wait, because this node has no history yet and does not know that it wants the peer's. */
  mustWait({ from, history }: Hello): boolean {
    return !this.#accepts(from, history?.founding ?? []);
  }

  /** Returns why a peer is refused, if it is. */
  judge(hello: Hello): string | undefined {
    const reason = this.gate?.judge(hello.from, claimIn(hello));
    if (reason !== undefined) this.noteRefusal(hello.from, reason);
    this.#claims.delete(hello.from);
    if (reason === undefined) this.#claims.set(hello.from, claimIn(hello));
    if (this.#claims.size > maxReported) this.#claims.delete(this.#claims.keys().next().value!);
    return reason;
  }

  /** It is also known of a peer that gets no link, such as a replacement that is not accepted yet. */
  claimOf(peer: NodeId): HistoryClaim | undefined {
    return this.#claims.get(peer);
  }

  accept(hello: Hello): void {
    this.gate?.accept(hello.from, claimIn(hello));
  }

  /** Whether a refusal is no fault. See `PeerLinksOptions.mayHaveOtherId`. */
  isExpected(peer: NodeId, reason: string): boolean {
    return otherIdPattern.test(reason) && this.#mayHaveOtherId(peer);
  }

  /** Whether such a refusal, in either direction, has lately kept the link to a peer down. */
  isUnrelated(peer: NodeId): boolean {
    const at = this.#unrelatedAt.get(peer) ?? -Infinity;
    return performance.now() - at < reportedMs && this.#mayHaveOtherId(peer);
  }

  /** Takes note of a refusal in either direction, if its reason is the history. */
  noteRefusal(peer: NodeId, reason: string): void {
    if (this.isExpected(peer, reason)) this.#unrelatedAt.set(peer, performance.now());
    else if (refusalPattern.test(reason)) this.noteOther(peer, reason);
  }

  /** Takes note of a server with another cluster id. */
  noteOther(peer: NodeId, reason: string): void {
    if (!this.others.includes(peer)) this.#log.otherHistory(peer, reason);
    this.#refusedAt.delete(peer);
    this.#refusedAt.set(peer, performance.now());
    if (this.#refusedAt.size > maxReported) this.#refusedAt.delete(this.#refusedAt.keys().next().value!);
  }
}

function claimIn({ disk, history, fingerprint }: Hello): HistoryClaim {
  if (!history) return { disk, generation: splitGeneration(fingerprint).generation, founding: [] };
  const { generation, founding, role, ...view } = history;
  return { disk, generation: generation || undefined, founding, view: { ...view, role: role as ClusterView['role'] } };
}
