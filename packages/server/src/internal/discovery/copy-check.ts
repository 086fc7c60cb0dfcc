import type { Time } from '@synod/kernel';
import type { DiscoveryPorts, InstanceDescription, OwnState, Sighting } from './model.js';
import type { Survey } from './survey.js';

/** How long a sole voter waits for a `discover` that fails. An outage of DNS must not keep the store down. */
const patienceMs = 10_000;

const advice =
  'Start this instance on an empty data directory. Keep this one if it may hold writes of its own: `synod recover` reads it';

/**
 * Lets at most one copy of a disk serve. Peers refuse a second process, but a sole voter needs no peer.
 *
 * An instance first shows that it is `checking`, and then asks the others. It serves only if no copy was checking or
 * serving. Of two copies that reach each other, the one that asks later sees the other, so they cannot both go ahead.
 * If each sees the other, the one of lower rank is `deferring` until the other serves or is gone.
 *
 * A sole voter contends in the same way with another history, such as a second restore of its backup. It only waits for
 * that one, because a stale address may have led to another deployment.
 */
export class CopyCheck {
  phase: InstanceDescription['phase'] = 'checking';
  /** Why it does not serve. */
  problem: string | undefined;
  readonly #ports: DiscoveryPorts;
  readonly #survey: Survey;
  readonly #startedAt: Time;

  constructor(ports: DiscoveryPorts, survey: Survey) {
    this.#ports = ports;
    this.#survey = survey;
    this.#startedAt = ports.clock.now();
  }

  review(own: OwnState, sightings: readonly Sighting[]): void {
    if (this.phase === 'superseded') return;
    const copies = sightings.filter(({ relation, phase }) => relation === 'copy' && phase !== 'superseded');
    const serving = copies.filter(({ phase }) => phase === 'serving');
    if (this.phase === 'serving') return this.#reviewWhileServing(own, serving);
    if (serving[0]) return this.#yieldTo(serving[0], own);
    // No block is committed without a sole voter. If one was, the cluster has gone on with another copy of this disk.
    const ahead = sightings.find(({ relation, height }) => relation === 'member' && height > own.height);
    if (ahead && own.isSoleVoter && own.founding.length > 0) {
      const evidence = `it ends at block ${own.height}, but ${ahead.server} at ${ahead.address} has block ${ahead.height}`;
      return this.#supersede(`${own.server} starts on an outdated copy of its data directory: ${evidence}`);
    }
    const otherClusters = own.isSoleVoter ? sightings.filter(isOtherWorkingCluster) : [];
    this.#contend(own, [...copies, ...otherClusters]);
  }

  #contend(own: OwnState, rivals: readonly Sighting[]): void {
    const superior = rivals.find((rival) => rival.phase === 'serving' || this.#isOutrankedBy(rival, own));
    if (superior) {
      this.phase = 'deferring';
    } else if (this.phase === 'deferring') {
      this.phase = 'checking';
      // Another copy may have seen this one defer, and gone ahead since its last answer.
      this.#survey.askAgain();
    }
    // A copy of lower rank that is still checking may have missed this one.
    const rival = superior ?? rivals.find(({ phase }) => phase === 'checking');
    this.problem = rival ? whyWaitingFor(rival) : this.#whyIncomplete(own);
    if (this.problem !== undefined) return;
    this.phase = 'serving';
    if (own.isSoleVoter && this.#survey.lookup.type !== 'listed') {
      const message = `${own.server} serves although discover fails, so it cannot know whether a copy of it serves too`;
      this.#ports.warn('copies-unchecked', message);
    }
  }

  #whyIncomplete(own: OwnState): string | undefined {
    const { lookup, isComplete } = this.#survey;
    if (!isComplete) return 'it is asking the discovered instances whether a copy of it is running';
    if (lookup.type === 'listed') return undefined;
    if (this.#ports.clock.now() - this.#startedAt >= patienceMs) return undefined;
    if (lookup.type !== 'failed') return 'discover has not answered yet';
    // Any other instance serves only with peers, which refuse a second process.
    return own.isSoleVoter ? `discover has failed: ${lookup.reason}` : undefined;
  }

  /** The longer log wins, so that no write is lost, and then the earlier start. */
  #isOutrankedBy(copy: Sighting, own: OwnState): boolean {
    if (copy.height !== own.height) return copy.height > own.height;
    return copy.run < this.#ports.run;
  }

  /** These copies could not reach this one when the later of them started. */
  #reviewWhileServing(own: OwnState, copies: readonly Sighting[]): void {
    for (const { server, address } of copies) {
      this.#ports.otherHistory(server, `a copy of the data directory of ${server} serves at ${address}`);
    }
    // With other voters, its cluster would go on without it, so stopping would not help.
    const older = copies.find(({ run }) => run < this.#ports.run);
    if (older && own.isSoleVoter) this.#yieldTo(older, own);
  }

  #yieldTo({ server, address, height }: Sighting, own: OwnState): void {
    const heights = `that one ends at block ${height}, and this one at block ${own.height}`;
    this.#supersede(`${server} was already serving at ${address}, on a copy of this data directory: ${heights}`);
  }

  /** This is final. At a later start, the other copy might be down, and this one would serve without its writes. */
  #supersede(reason: string): void {
    this.phase = 'superseded';
    this.problem = `${reason}. ${advice}`;
  }
}

/** The survivors of a cluster that has lost its majority must not hold up the one that was recovered from them. */
function isOtherWorkingCluster({ relation, isSoleVoter, hasMajority }: Sighting): boolean {
  return relation === 'other history' && (isSoleVoter || hasMajority);
}

function whyWaitingFor({ relation, server, address }: Sighting): string {
  if (relation === 'copy') return `a copy of its data directory is starting at ${address}`;
  const choice = 'Stop that cluster, or start this instance on an empty data directory to join it';
  return `discover leads to another history of the cluster, which ${server} runs at ${address}. ${choice}`;
}
