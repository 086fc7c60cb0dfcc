import type { ClusterView, HistoryClaim, NodeId, TransportEvents } from '@synod/kernel';
import type { Hello, History } from '../gen/synod/peer/v1/peer.js';
import { splitGeneration } from './generation.js';
import type { LinkLog } from './link-log.js';

/**
 * How long a peer with another cluster id is reported after a refusal. The two nodes dial each other every second, so
 * the report lasts as long as the conflict.
 */
const reportedMs = 5_000;
const maxReported = 1_000;

/**
 * Matches the refusals that are caused by a peer's history. The last alternative is for a peer that lacks the backup of
 * a restored cluster. Released peers send a refusal only as text, so the wording is part of the link protocol.
 */
const refusalPattern = /^another (history|generation) of the cluster: | starts on an empty disk, but /;

const otherIdPattern = /^another history of the cluster: /;

type Accepts = (peer: NodeId, founding: readonly string[]) => boolean;

/**
 * Helps to keep apart clusters that have the same name but different cluster ids. Each node sends a history claim,
 * which holds its cluster id and its view of the members. This class passes the claims between the links and the node's
 * `gate`, and remembers which peers have another cluster id.
 */
export class LinkHistories {
  gate: TransportEvents<unknown>['history'];
  readonly #log: LinkLog;
  readonly #accepts: Accepts;
  readonly #mayHaveOtherId: (peer: NodeId) => boolean;
  readonly #refusedAt = new Map<NodeId, number>();
  /**
   * When each peer was last found to have another cluster id, for the peers where that is expected (see `isExpected`).
   */
  readonly #unrelatedAt = new Map<NodeId, number>();
  /**
   * The last claim of each peer, unless it conflicted with this node's. It is used only to explain why this node waits.
   */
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

  /**
   * Whether a peer must wait for its link, because this node has no cluster id yet, and has not decided to adopt the
   * peer's.
   */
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

  /**
   * Returns a peer's last claim. It is known even for a peer that gets no link, such as a replacement that is not
   * accepted yet.
   */
  claimOf(peer: NodeId): HistoryClaim | undefined {
    return this.#claims.get(peer);
  }

  accept(hello: Hello): void {
    this.gate?.accept(hello.from, claimIn(hello));
  }

  /**
   * Whether a refusal is due to another cluster id that this peer may rightly have. See
   * `PeerLinksOptions.mayHaveOtherId`.
   */
  isExpected(peer: NodeId, reason: string): boolean {
    return otherIdPattern.test(reason) && this.#mayHaveOtherId(peer);
  }

  /** Whether an expected refusal (see `isExpected`), in either direction, has recently kept the link to a peer down. */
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
