import { compareNatural, type HistoryClaim, type NodeId } from '@synod/kernel';
import { realTime } from '@synod/kernel/internal/real-time';
import { status } from '../grpc/status.js';
import type { MissingPeer, PeerState } from './link-event.js';
import type { LinkHistories } from './link-histories.js';
import type { LinkLog } from './link-log.js';
import { linkVersions } from './link-versions.js';
import type { PeerLink } from './peer-link.js';
import type { PeerLinksOptions } from './peer-links-options.js';

/** The links of a node, and the other sources of information about them. */
interface Links {
  readonly links: ReadonlyMap<NodeId, PeerLink>;
  readonly log: LinkLog;
  readonly histories?: Pick<LinkHistories, 'gate' | 'others' | 'isUnrelated' | 'claimOf'>;
  readonly isGuest: (link: PeerLink) => boolean;
  readonly allows: (peer: NodeId) => boolean;
  /** An injected fault: nothing is sent to this peer. */
  readonly drops: (peer: NodeId) => boolean;
}

type Options = Pick<PeerLinksOptions<unknown>, 'versions' | 'isSilent'>;

/**
 * Sends the heartbeats of a node, and reports the state of its links. The reports are in natural order. They leave out
 * guests, and peers whose link is down because they rightly have another cluster id.
 */
export class LinkHealth {
  readonly #options: Options;
  readonly #of: Links;
  #serving = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(options: Options, links: Links) {
    this.#options = options;
    this.#of = links;
  }

  /** The peers whose links are down, and why. */
  get missing(): MissingPeer[] {
    return this.#listed()
      .filter((link) => !link.up)
      .map((link) => ({ peer: link.peer, address: link.address, reason: this.#whyDown(link) }));
  }

  /**
   * The state of each link. If a link's version has no heartbeats, its peer counts towards a majority whenever the link
   * is up.
   */
  get states(): PeerState[] {
    return this.#listed().map((link) => {
      const problem = link.beats ? link.liveness.problem : undefined;
      return { peer: link.peer, version: link.version, problem: link.up ? problem : this.#whyDown(link) };
    });
  }

  /** How far this node's clock is ahead of each peer's, or behind it if negative, where that is known. */
  get clockErrors(): { readonly peer: NodeId; readonly ms: number }[] {
    return this.#listed().flatMap(({ peer, up, liveness }) => {
      const ms = liveness.ownClockErrorMs;
      return up && ms !== undefined ? [{ peer, ms }] : [];
    });
  }

  /** The highest link version that this node and all its peers speak; undefined while a link is down. */
  get commonVersion(): number | undefined {
    const versions = this.#listed().map(({ version }) => version ?? 0);
    return Math.min((this.#options.versions ?? linkVersions).max, ...versions) || undefined;
  }

  /**
   * This node's cluster id, in the form of `NodeStatus.founding`, and the peers with other cluster ids that it has met
   * in the last few seconds.
   */
  get history(): { readonly founding: string | undefined; readonly others: readonly NodeId[] } {
    const { gate, others = [] } = this.#of.histories ?? {};
    return { founding: gate?.claim.founding.join(' ') || undefined, others };
  }

  /** @internal The latest history claims of this node, whose name is `self`, and of its peers. */
  claims(self: NodeId): Map<NodeId, HistoryClaim> {
    const { histories, links } = this.#of;
    if (!histories?.gate) return new Map();
    const claims = new Map([[self, histories.gate.claim]]);
    for (const { peer, sends } of links.values()) {
      const claim = histories.claimOf(peer);
      // The claim of a server that asked to join and no longer answers is left out, so it counts only as missing.
      const isOutdated = claim?.view?.role === 'empty joiner' && !sends;
      if (claim && !isOutdated) claims.set(peer, claim);
    }
    return claims;
  }

  /** Lets the peers know whether this node is ready. Until it is, they do not count it towards a majority. */
  setServing(serving: boolean): void {
    this.#serving = serving;
    for (const link of this.#of.links.values()) this.beat(link);
  }

  start(heartbeatMs: number): void {
    this.#timer = realTime
      .setInterval(() => {
        for (const link of this.#of.links.values()) {
          this.#dismissIfOutdated(link);
          link.liveness.tick();
          this.beat(link);
        }
      }, heartbeatMs)
      .unref();
  }

  beat(link: PeerLink): void {
    if (!this.#of.drops(link.peer) && !this.#options.isSilent?.()) link.beat(this.#serving);
  }

  close(): void {
    realTime.clearInterval(this.#timer);
  }

  /**
   * Ends a link whose version has become too old. The oldest version that this node accepts can rise after a link has
   * come up. The peer then dials again, and its hello is refused unless it offers a newer version.
   */
  #dismissIfOutdated(link: PeerLink): void {
    const { min } = this.#options.versions ?? linkVersions;
    if ((link.version ?? min) < min) link.dismiss(status.UNAVAILABLE, `link version ${min} is needed from now on`);
  }

  #listed(): PeerLink[] {
    const { links, isGuest, histories } = this.#of;
    const isNeeded = (link: PeerLink): boolean => !isGuest(link) && (link.up || !histories?.isUnrelated(link.peer));
    return [...links.values()].filter(isNeeded).sort((a, b) => compareNatural(a.peer, b.peer));
  }

  #whyDown({ peer, sends, receives }: PeerLink): string {
    if (!this.#of.allows(peer)) return 'the link is switched off on this server';
    if (sends) return 'it answers, but has not connected to this server';
    const failure = this.#of.log.failureOf(peer);
    if (failure === undefined) return 'connecting';
    return receives ? `${failure}, although it has connected to this server` : failure;
  }
}
