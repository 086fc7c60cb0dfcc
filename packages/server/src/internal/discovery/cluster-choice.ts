import { historyRecord, type NodeId, type Time } from '@synod/kernel';
import type { DiscoveryPorts, OwnState, Sighting } from './model.js';
import type { Survey } from './survey.js';

/** A member that was turned away counts as present for this long. It dials again every second. */
const callerMs = 5_000;

/**
 * Decides which cluster an empty instance may join, and what keeps it from founding one. Addresses are reused, so a
 * member that dials this instance may belong to another deployment. Only the instance's own `discover` is trusted.
 */
export class ClusterChoice {
  /** Whether a member has ever answered at a listed address, even if it then refused the link. */
  hasMetMember = false;
  readonly #ports: DiscoveryPorts;
  readonly #survey: Survey;
  /** The founding of the cluster that `discover` leads to. Empty while it leads to none, or to several. */
  #chosen: readonly string[] = [];
  #ambiguity: string | undefined;
  /** The last member that asked for a link and was turned away. */
  #caller: { readonly id: NodeId; readonly at: Time } | undefined;
  /** Why each address refused its last question. A member may be behind it, so this outlasts the address's listing. */
  readonly #refusals = new Map<string, string>();

  constructor(ports: DiscoveryPorts, survey: Survey) {
    this.#ports = ports;
    this.#survey = survey;
  }

  /** Why the instance must not found a cluster although every listed address may be empty. */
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
    // The quickest answer may come from a stale address, so all are awaited.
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

  /** Whether the instance may join the cluster of this founding: `discover` leads to it, or it has agreed to the founding. */
  allows(founding: readonly string[], own: OwnState): boolean {
    return founding.some((disk) => this.#chosen.includes(disk) || own.pledgedDisks.includes(disk));
  }

  /** A member was turned away. It may yet be of the right cluster, which a partial `discover` has missed. */
  turnedAway(id: NodeId): void {
    const now = this.#ports.clock.now();
    // The name stays the same while several members dial, because a problem is logged only if it does.
    const isStillDialled = this.#caller !== undefined && now - this.#caller.at <= callerMs;
    this.#caller = { id: isStillDialled ? this.#caller!.id : id, at: now };
  }
}
