import type { NodeId, Time } from '@synod/kernel';
import type { ServerAddress } from '@synod/rpc/server';
import { ClusterChoice } from './cluster-choice.js';
import { CopyCheck } from './copy-check.js';
import type { DiscoveryPorts, InstanceDescription, OwnState, Sighting } from './model.js';
import { Survey } from './survey.js';

/**
 * The pause between two calls of `#tick` starts at `step` milliseconds, and grows by `step` each time, up to `longest`.
 */
const pauseMs = { step: 100, longest: 1_000 };
/** How often an instance of a healthy cluster looks for servers with another cluster id. */
const healthyPauseMs = 10_000;

/**
 * Finds the other instances (servers with the option `discover`), and decides what follows from their answers: whom
 * this instance links to, which cluster it may join, and whether it may bootstrap one or serve
 * (docs/internals/replica.md). It takes time and IO only from `DiscoveryPorts`, so that servers and the simulator run
 * the same code.
 */
export class InstanceDiscovery {
  readonly #ports: DiscoveryPorts;
  readonly #survey: Survey;
  readonly #copies: CopyCheck;
  readonly #choice: ClusterChoice;
  #pauseMs = 0;
  #surveyedAt: Time = -Infinity;
  /**
   * Why a member last refused this instance's link. Discovery keeps reporting it as the reason why this instance cannot
   * join, even when no member is visible any more.
   */
  #refusal: string | undefined;
  #cancelTick: () => void;
  #isClosed = false;

  constructor(ports: DiscoveryPorts) {
    this.#ports = ports;
    this.#survey = new Survey(ports, () => this.#review());
    this.#copies = new CopyCheck(ports, this.#survey);
    this.#choice = new ClusterChoice(ports, this.#survey);
    this.#cancelTick = ports.clock.at(ports.clock.now(), () => this.#tick());
  }

  /** The state that this instance reports to other instances that discover it. */
  get description(): InstanceDescription {
    const { founding, height, isSoleVoter, mostVoters, hasMajority } = this.#ports.own();
    return { run: this.#ports.run, phase: this.#copies.phase, founding, height, isSoleVoter, mostVoters, hasMajority };
  }

  /**
   * Whether this server's description should include `Members.acquaintances`, the servers that it is linked to before
   * it knows a membership. Instances need those only to bootstrap.
   */
  get namesAcquaintances(): boolean {
    return !this.#ports.own().knowsCluster;
  }

  /**
   * Whether to accept a link from a peer with the cluster id `founding`. Call it at the handshake, and whenever the
   * peer's id changes.
   */
  accepts(peer: NodeId, founding: readonly string[]): boolean {
    const own = this.#ports.own();
    // The only risk here is an empty instance being drawn into a wrong cluster. If this instance has a cluster id, the
    // links compare the ids themselves. If the peer has none, it has no cluster to draw this instance into.
    if (!own.isEmpty || founding.length === 0) return true;
    if (this.#choice.allows(founding, own)) return true;
    this.#choice.turnedAway(peer);
    this.#ports.clock.soon(() => this.#review());
    return false;
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelTick();
    this.#survey.close();
  }

  #tick(): void {
    const ports = this.#ports;
    const now = ports.clock.now();
    this.#pauseMs = Math.min(this.#pauseMs + pauseMs.step, pauseMs.longest);
    this.#cancelTick = ports.clock.at(now + this.#pauseMs, () => this.#tick());
    // Keep polling often while any discovered server is not a member, so that warnings about it and attempts to dial it
    // stop soon after it has gone.
    const seesOnlyMembers = this.#survey.sightings.every(
      ({ relation }) => relation === 'itself' || relation === 'member',
    );
    if (ports.isNeeded() || !seesOnlyMembers || now - this.#surveyedAt >= healthyPauseMs) {
      this.#surveyedAt = now;
      this.#survey.refresh();
    }
    this.#review();
  }

  #review(): void {
    if (this.#isClosed) return;
    const ports = this.#ports;
    const own = ports.own();
    const { sightings } = this.#survey;
    this.#copies.review(own, sightings);
    if (own.isEmpty) this.#choice.review(sightings);
    this.#reportOtherHistories(own, sightings);

    const members = sightings.filter(
      ({ relation, founding }) => relation === 'member' && (!own.isEmpty || this.#choice.allows(founding, own)),
    );
    const empty = sightings.filter(({ relation }) => relation === 'empty');
    const { phase, problem } = this.#copies;
    const mayServe = phase === 'serving';
    this.#noteRefusal(members);
    // Even a healthy member dials empty instances. That keeps them from bootstrapping a second cluster if their
    // `discover` lists no member.
    const wanted = ports.isNeeded() ? [...empty, ...members] : empty;
    ports.linkTo(mayServe ? serversToLink(wanted, own) : []);
    ports.found(problem ?? this.#result(own, sightings), {
      mayServe,
      whySuperseded: phase === 'superseded' ? problem : undefined,
      hasMetMember: this.#choice.hasMetMember,
      // An empty instance ignores the members' counts of voters, because it may yet end up in a different cluster from
      // theirs.
      mostVoters: own.isEmpty ? 0 : Math.max(0, ...members.map(({ mostVoters }) => mostVoters)),
      notListening: ports.notListening(),
    });
  }

  #reportOtherHistories(own: OwnState, sightings: readonly Sighting[]): void {
    const others = sightings.filter(({ relation }) => relation === 'other history');
    for (const { server, address, founding } of others) {
      const foundings = `${own.server} is of founding ${own.founding[0]}, but ${server} at ${address} of ${founding[0]}`;
      this.#ports.otherHistory(server, `discover leads to another history of the cluster: ${foundings}`);
    }
  }

  #noteRefusal(members: readonly Sighting[]): void {
    for (const { server, address } of members) {
      const reason = this.#ports.refusalOf(server);
      if (reason === undefined) continue;
      this.#refusal = `the member ${server} at ${address} has refused it: ${reason}`;
      return;
    }
    if (members.length > 0) this.#refusal = undefined;
  }

  /** Returns the ids of the servers at all addresses from `discover`, or else a message about the first problem. */
  #result(own: OwnState, sightings: readonly Sighting[]): NodeId[] | string {
    const { lookup, listed } = this.#survey;
    const obstacle = this.#refusal ?? (own.isEmpty ? this.#choice.problem : undefined);
    if (obstacle !== undefined) return obstacle;
    if (lookup.type === 'failed') return `discover has failed: ${lookup.reason}`;
    if (lookup.type === 'none') return 'discover has not answered yet';
    const servers: NodeId[] = [];
    for (const address of listed) {
      const reply = this.#survey.replyOf(address);
      if (reply?.type !== 'answer') return `${address}: ${reply?.reason ?? 'it has not answered yet'}`;
      const sighting = sightings.find((each) => each.address === address)!;
      const problem = this.#whyUseless(sighting, own);
      if (problem !== undefined) return `${address}: ${problem}`;
      servers.push(sighting.server);
    }
    return servers;
  }

  #whyUseless({ relation, server, cluster }: Sighting, own: OwnState): string | undefined {
    if (relation === 'itself') return undefined;
    if (relation === 'other name') return `${server} belongs to cluster '${cluster}', not to '${own.cluster}'`;
    if (relation === 'other history') return `${server} belongs to another history of the cluster`;
    if (server === own.server) return `that server is also named ${server}`;
    const refusal = this.#ports.refusalOf(server);
    return refusal === undefined ? undefined : `${server} refuses it: ${refusal}`;
  }
}

/**
 * Returns the servers to dial: those that have answered, and those that their answers list. If an id occurs twice, the
 * later entry wins.
 */
function serversToLink(sightings: readonly Sighting[], own: OwnState): ServerAddress[] {
  // Skip the servers that are not `serving`. Two processes may run on copies of one data directory, and `CopyCheck`
  // decides which serves. If this instance linked to the other one first, it would refuse the one that serves.
  const others = sightings.filter(({ server, phase }) => server !== own.server && phase === 'serving');
  const named = others.flatMap(({ servers }) => servers);
  const answering = others.map(({ server: id, address }) => ({ id, address }));
  // `answering` comes last, so that the address at which a server has answered overrides the one that others report for
  // it.
  const unique = new Map([...named, ...answering].map((server) => [server.id, server]));
  return [...unique.values()];
}
