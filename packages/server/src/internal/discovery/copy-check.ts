import type { Time } from '@synod/kernel';
import type { DiscoveryPorts, InstanceDescription, OwnState, Sighting } from './model.js';
import type { Survey } from './survey.js';

/**
 * How long an instance (a server with the option `discover`) waits for its first lookup of addresses before it serves
 * anyway. A cluster's only voter also waits this long if lookups fail. An outage of DNS must not keep either down.
 */
const discoverWaitMs = 10_000;

const advice =
  'Start this instance on an empty data directory. Keep this one if it may hold writes of its own: `synod recover` reads it';

/**
 * Keeps two processes from serving on copies of one data directory, as far as they can reach each other. Normally peers
 * refuse the second process, but a cluster's only voter needs no peer, so each of its copies would commit different
 * writes.
 *
 * An instance first publishes the phase `checking`, and then asks the others for theirs. It serves only if no copy was
 * checking or serving. Say that S1 and S2 are copies, and S1 asks before S2 has started. Then S2 asks later and sees
 * S1, so they cannot both go ahead. If each sees the other, the one with the shorter log, or else the later start, is
 * `deferring` until the other serves or is gone.
 *
 * A cluster's only voter competes in the same way with a cluster of the same name but another id, such as a second
 * restore of its backup. In that case it only waits, and never gives up permanently, because a stale address may have
 * led to another deployment.
 */
export class CopyCheck {
  phase: InstanceDescription['phase'] = 'checking';
  /**
   * Why this instance must not serve, as a message for the operator. Undefined before the first `review`, and while it
   * serves.
   */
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
    // This disk may say that it is the only voter, so that no block can be committed without it. If a member then has a
    // later block, the cluster has continued with another copy of the disk, and this one is outdated.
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
      // The earlier answers are outdated: another copy may have seen this one in the phase `deferring`, and begun to
      // serve since.
      this.#survey.askAgain();
    }
    // Also wait for a lower-ranked copy that is still `checking`. It may not have seen this one, and be about to serve.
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
    if (this.#ports.clock.now() - this.#startedAt >= discoverWaitMs) return undefined;
    if (lookup.type !== 'failed') return 'discover has not answered yet';
    // After a failed lookup, an instance must keep waiting if it is its cluster's only voter. Any other instance needs
    // peers to serve, and they refuse a second copy of its disk.
    return own.isSoleVoter ? `discover has failed: ${lookup.reason}` : undefined;
  }

  /**
   * Whether `copy` should serve instead of this instance. The longer log wins, because the shorter one lacks some of
   * its writes. On a tie, the earlier start wins.
   */
  #isOutrankedBy(copy: Sighting, own: OwnState): boolean {
    if (copy.height !== own.height) return copy.height > own.height;
    return copy.run < this.#ports.run;
  }

  /**
   * Handles other copies of this disk that serve at the same time. That happens if they could not reach each other at
   * startup.
   */
  #reviewWhileServing(own: OwnState, copies: readonly Sighting[]): void {
    for (const { server, address } of copies) {
      this.#ports.otherHistory(server, `a copy of the data directory of ${server} serves at ${address}`);
    }
    // The copy that started later stops, but only if it is the only voter. Otherwise its other voters would continue
    // without it, so stopping would not help.
    const older = copies.find(({ run }) => run < this.#ports.run);
    if (older && own.isSoleVoter) this.#yieldTo(older, own);
  }

  #yieldTo({ server, address, height }: Sighting, own: OwnState): void {
    const heights = `that one ends at block ${height}, and this one at block ${own.height}`;
    this.#supersede(`${server} was already serving at ${address}, on a copy of this data directory: ${heights}`);
  }

  /**
   * Bars this disk from serving, permanently. At a later start the other copy might be down, and this one would then
   * serve without that copy's writes.
   */
  #supersede(reason: string): void {
    this.phase = 'superseded';
    this.problem = `${reason}. ${advice}`;
  }
}

/**
 * Whether a server belongs to a cluster with another id that can commit writes. A cluster that has lost its majority
 * does not count, so that its survivors cannot block the cluster that was recovered from their disks.
 */
function isOtherWorkingCluster({ relation, isSoleVoter, hasMajority }: Sighting): boolean {
  return relation === 'other history' && (isSoleVoter || hasMajority);
}

function whyWaitingFor({ relation, server, address }: Sighting): string {
  if (relation === 'copy') return `a copy of its data directory is starting at ${address}`;
  const choice = 'Stop that cluster, or start this instance on an empty data directory to join it';
  return `discover leads to another history of the cluster, which ${server} runs at ${address}. ${choice}`;
}
