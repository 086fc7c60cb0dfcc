import { historyRecord, type NodeId, type Time } from '@synod/kernel';
import type { DiscoveryPorts, OwnState, Sighting } from './model.js';
import type { Survey } from './survey.js';

/**
 * After refusing a link from a member of a cluster, this instance does not bootstrap a cluster for this long. A live
 * member dials again every second.
 */
const callerMs = 5_000;

/**
 * Decides which cluster an instance with an empty disk may join, and when it must not bootstrap a new one. An instance
 * is a server that finds its peers through the option `discover`.
 *
 * Platforms reuse addresses. Say that S1 of staging still dials an address that now belongs to the empty S2 of
 * production, and both clusters have the same name. S2 must not join S1, so it joins only a cluster to which its own
 * `discover` has led, or which it has agreed to bootstrap.
 */
export class ClusterChoice {
  /**
   * Whether a member of a cluster has answered at an address from `discover` while this instance was empty, even if it
   * then refused the link.
   */
  hasMetMember = false;
  readonly #ports: DiscoveryPorts;
  readonly #survey: Survey;
  /**
   * The id of the cluster whose members `discover` has listed. Empty until there is one, and while it lists several
   * clusters.
   */
  #chosen: readonly string[] = [];
  #ambiguity: string | undefined;
  /** A member whose link this instance has refused, and the time of the latest such refusal. */
  #caller: { readonly id: NodeId; readonly at: Time } | undefined;
  /**
   * The addresses that have refused to describe themselves, with the reasons. Such a server may be a member, so its
   * entry stays until it answers while `discover` lists it. Dropping out of that list does not remove the entry.
   */
  readonly #refusals = new Map<string, string>();

  constructor(ports: DiscoveryPorts, survey: Survey) {
    this.#ports = ports;
    this.#survey = survey;
  }

  /**
   * Why this instance must not bootstrap a cluster even if all listed servers are empty. Undefined if there is no such
   * reason, or if it has chosen a cluster to join.
   */
  get problem(): string | undefined {
    if (this.#ambiguity !== undefined) return this.#ambiguity;
    if (this.#chosen.length > 0) return undefined;
    const [refusal] = this.#refusals;
    if (refusal) {
      const [address, reason] = refusal;
      return `${address} may be a member, and has refused it: ${reason}. If that was no member, restart this instance`;
    }
    const caller = this.#caller;
    if (!caller || this.#ports.clock.now() - caller.at > callerMs) return undefined;
    return `${caller.id} dials it as a member of a cluster of this name, but discover leads to no member of that cluster`;
  }

  review(sightings: readonly Sighting[]): void {
    const survey = this.#survey;
    for (const address of survey.listed) {
      const reply = survey.replyOf(address);
      if (reply?.type === 'refusal') this.#refusals.set(address, reply.reason);
      if (reply?.type === 'answer') this.#refusals.delete(address);
    }
    const members = sightings.filter(
      ({ relation, address }) => relation === 'member' && survey.listed.includes(address),
    );
    const [first] = members;
    if (first) this.hasMetMember = true;
    // Choose only when every address has replied or timed out. The first answer may come from a stale address in
    // another deployment.
    if (!survey.isComplete) return;
    this.#ambiguity = undefined;
    if (!first) return;
    const other = members.find(({ founding }) => historyRecord.differ(founding, first.founding));
    if (!other) {
      this.#chosen = first.founding;
      return;
    }
    this.#chosen = [];
    const both = `${first.server} at ${first.address} and ${other.server} at ${other.address}`;
    this.#ambiguity = `discover leads to two clusters of this name: ${both} do not share a history`;
  }

  /**
   * Whether this instance may join the cluster with the id `founding`: `discover` has led to it, or the instance has
   * agreed to bootstrap it. A cluster id is a list of disk ids, and one disk in common counts as a match.
   */
  allows(founding: readonly string[], own: OwnState): boolean {
    return founding.some((disk) => this.#chosen.includes(disk) || own.pledgedDisks.includes(disk));
  }

  /**
   * Records that a member's link was refused. That delays a bootstrap, because the member may belong to the right
   * cluster, which an incomplete answer of `discover` has missed.
   */
  turnedAway(id: NodeId): void {
    const now = this.#ports.clock.now();
    // Keep the first member's id while several are dialling. The id appears in `problem`, which is logged only if its
    // text stays the same.
    const isStillDialled = this.#caller !== undefined && now - this.#caller.at <= callerMs;
    this.#caller = { id: isStillDialled ? this.#caller!.id : id, at: now };
  }
}
