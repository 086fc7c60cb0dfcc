import {
  invariant,
  type NodeId,
  type Outgoing,
  type Random,
  type DiskState,
  type HistoryClaim,
  type Time,
  type TransportEvents,
} from '@synod/kernel';
import type { Flight } from './flight.js';
import { OldMessages } from './old-messages.js';
import type { Process } from './process.js';
import { drawFrom, type Range } from './random.js';
import type { Recorder } from './recorder.js';
import type { SlowLinks } from './slow-links.js';
import type { Scheduled, Timeline } from './timeline.js';

/** The behaviour of the simulated network. */
export interface NetworkConditions {
  /** How long a message travels. */
  readonly delayMs: Range;
  /** The probability that a message vanishes. */
  readonly loss: number;
  /** The probability that a message arrives a second time, after a delay of its own. */
  readonly duplication: number;
  /** The probability that a message may overtake and be overtaken; the others keep their order, as on a stream. */
  readonly reordering: number;
  /** How long both ends take to notice that a connection went down or came up. */
  readonly detectionMs: Range;
  /** @internal The bandwidth of each direction, for a system that has `SlowLinks`. Default: unlimited. */
  readonly bytesPerMs?: number;
  /** @internal The probability that a message makes old ones of the opposite direction arrive again. Default: 0. */
  readonly revival?: number;
}

export const defaultNetwork: NetworkConditions = {
  delayMs: [0.2, 2],
  loss: 0,
  duplication: 0,
  reordering: 0,
  detectionMs: [1, 20],
};

/** How soon a node asks again for a link that was refused because of its history. */
const redialMs = 1_000;
/** The least time between two revivals on a link. Otherwise the answers to old messages would multiply without end. */
const revivalPauseMs = 250;

/** What a {@link Topology} may ask of the network. */
type NetworkAccess = Pick<SimulatedNetwork<unknown>, 'reviewLinks' | 'travelMs' | 'linkedTo' | 'claimOf'>;

/** For systems whose nodes choose their peers. Without it, every node links to every other, and all are equally close. */
export interface Topology {
  /** Called once, before any node starts. */
  start(network: NetworkAccess): void;
  /** Whether `node` accepts a link or a message from `peer`, which comes with this claim. */
  accepts(node: NodeId, peer: NodeId, claim: HistoryClaim | undefined): boolean;
  /** How much longer than usual a message travels. */
  distanceMs(from: NodeId, to: NodeId): Time;
}

export type { Flight };

/** @internal Sees what becomes of each message. It may call the controls of the network from `sent`. */
export interface Wiretap<M = unknown> {
  /** `original`: the flight of which this one is a duplicate. */
  sent(flight: Flight<M>, original?: Flight<M>): void;
  /** The flight has reached the receiver's machine, where it waits while the process is paused. */
  arrived(flight: Flight<M>): void;
  /** The receiver's loop takes the message now. */
  delivered(flight: Flight<M>): void;
  /** A message that is lost as it leaves its sender was never `sent`. */
  lost(flight: Flight<M>, cause: LossCause): void;
}

/** @internal */
export type LossCause = 'cut' | 'down' | 'refused' | 'dropped';

/** @internal Acts on single messages. Each must be in flight. None draws a random number, so the rest of a run keeps its draws. */
export interface FlightControls<M = unknown> {
  drop(flight: Flight<M>): void;
  /** Raises its `arrival`. Later messages may overtake it. */
  delay(flight: Flight<M>, byMs: Time): void;
  /** Sends a copy, which arrives so much later than the original. */
  duplicate(flight: Flight<M>, laterMs: Time): void;
}

/** A flight, as the network keeps it. */
interface Carried<M> {
  readonly flight: Omit<Flight<M>, 'arrival'> & { arrival: Time };
  readonly sender: Sender;
  landing: Scheduled;
}

/** What goes with all that one process sends. */
interface Sender {
  readonly standing: DiskState;
  readonly claim: HistoryClaim | undefined;
  /** How many writes its disk held. */
  readonly number: number;
}

/** One way between two nodes. */
interface Direction<M> {
  cut: boolean;
  /** How often a connection over it broke, which identifies the current connection. */
  breaks: number;
  lastArrival: Time;
  /** Until then it carries what was sent before. */
  busyUntil: Time;
  /** The latest incarnation of the sender that the receiver has judged, and all that it welcomed. */
  judged: bigint;
  readonly welcomed: Set<bigint>;
  readonly old: OldMessages<{ readonly message: M; readonly sender: Sender }>;
  /** When old messages were last brought back. */
  revivedAt: Time;
}

/** The network's end in one process. */
interface Endpoint<M> {
  readonly process: Process;
  readonly events: TransportEvents<M>;
  /** The connection to each peer that was last reported to this process. */
  readonly reported: Map<NodeId, number>;
  /** The disk state of each peer that this process welcomed last. */
  readonly welcomed: Map<NodeId, DiskState>;
  /** The highest number that each peer was sent over the present connection. */
  readonly numbers: Map<NodeId, number>;
  /** The peers that it is about to ask again. */
  readonly redials: Set<NodeId>;
}

/**
 * Carries messages between processes. A message arrives if its direction is open when it is sent and when it arrives
 * and the receiver runs then, be it in a later incarnation: what a former incarnation was sent or has sent still travels.
 */
export class SimulatedNetwork<M> implements FlightControls<M> {
  readonly #timeline: Timeline;
  readonly #random: Random;
  readonly #announcing: Random;
  readonly #reviving: Random;
  readonly #recorder: Recorder;
  readonly #nodes: readonly NodeId[];
  readonly #directions: ReadonlyMap<NodeId, ReadonlyMap<NodeId, Direction<M>>>;
  readonly #transitMs: (message: M) => Time;
  readonly #topology: Topology | undefined;
  readonly #endpoints = new Map<NodeId, Endpoint<M>>();
  /** The claim under which each disk has last sent a message. */
  readonly #latestClaims = new Map<string, HistoryClaim>();
  readonly #carried = new Map<Flight<M>, Carried<M>>();
  conditions: NetworkConditions;
  wiretap: Wiretap<M> | undefined;
  slowLinks: SlowLinks<M> | undefined;

  constructor(
    nodes: readonly NodeId[],
    timeline: Timeline,
    random: Random,
    recorder: Recorder,
    conditions: NetworkConditions,
    announcing: Random,
    reviving: Random,
    transitMs: (message: M) => Time = () => 0,
    topology?: Topology,
  ) {
    this.#nodes = nodes;
    this.#timeline = timeline;
    this.#random = random;
    this.#announcing = announcing;
    this.#reviving = reviving;
    this.#recorder = recorder;
    this.conditions = conditions;
    this.#transitMs = transitMs;
    const directionsOf = (from: NodeId): Map<NodeId, Direction<M>> =>
      new Map(nodes.filter((to) => to !== from).map((to) => [to, newDirection(reviving)]));
    this.#directions = new Map(nodes.map((from) => [from, directionsOf(from)]));
    this.#topology = topology;
    topology?.start(this);
  }

  /** In order of sending. */
  get inFlight(): Iterable<Flight<M>> {
    return this.#carried.keys();
  }

  join(node: NodeId, process: Process, events: TransportEvents<M>): void {
    const endpoint = { process, events, reported: new Map(), welcomed: new Map(), numbers: new Map() };
    this.#endpoints.set(node, { ...endpoint, redials: new Set() });
    for (const peer of this.#peers(node)) this.#dropBacklog(node, peer);
    this.reviewLinks(node);
  }

  /** Has both ends of each link of a node judge it again. */
  reviewLinks(node: NodeId): void {
    for (const peer of this.#peers(node)) this.#review(node, peer);
  }

  /** The peers whose links are up, as far as a running node has noticed. */
  linkedTo(node: NodeId): NodeId[] {
    return [...this.#endpoint(node).reported.keys()];
  }

  /** Undefined while the node is down. */
  claimOf(node: NodeId): HistoryClaim | undefined {
    return this.#endpoints.get(node)?.events.history?.claim;
  }

  leave(node: NodeId): void {
    this.#endpoints.delete(node);
    for (const peer of this.#peers(node)) {
      this.#direction(node, peer).breaks++;
      this.#dropBacklog(node, peer);
      this.#review(node, peer);
    }
  }

  send(from: NodeId, messages: readonly Outgoing<M>[], number: number): void {
    const { events, numbers } = this.#endpoint(from);
    const sender = { standing: events.standing, claim: events.history?.claim, number };
    if (sender.claim) this.#latestClaims.set(sender.claim.disk, sender.claim);
    for (const { to, message } of messages) {
      this.#recorder.event('send', from, to, message);
      const direction = this.#directions.get(from)?.get(to);
      const { loss, duplication, revival = 0 } = this.conditions;
      if (!direction || direction.cut || this.#random() < loss) {
        this.#lose({ from, to, message, arrival: this.#timeline.now }, direction?.cut ? 'cut' : 'dropped');
        continue;
      }
      numbers.set(to, number);
      this.#carry(from, to, message, direction, sender);
      if (this.#random() < duplication) {
        this.#recorder.incident('duplicate', from, to, message);
        this.#carry(from, to, message, direction, sender);
      }
      direction.old.add({ message, sender });
      // An old message does most harm where it can pass for the answer to a new one.
      if (this.#reviving() < revival) this.#revive(to, from);
    }
  }

  /** Sends the write number to each connected peer that was sent none as high. Like a message, it may be lost. */
  announce(from: NodeId, number: number): void {
    const { events, reported, numbers } = this.#endpoint(from);
    const sender = { standing: events.standing, claim: events.history?.claim, number };
    for (const to of reported.keys()) {
      if ((numbers.get(to) ?? events.standing.recovered) >= number) continue;
      numbers.set(to, number);
      const direction = this.#direction(from, to);
      if (direction.cut || this.#announcing() < this.conditions.loss) continue;
      const arrival = this.#timeline.now + drawFrom(this.#announcing, this.conditions.delayMs);
      this.#timeline.schedule(arrival, () => {
        const endpoint = this.#endpoints.get(to);
        if (!direction.cut) endpoint?.process.run(() => this.#hear(endpoint, from, to, sender));
      });
    }
  }

  /** A node's claim of a history has changed, so both ends of each of its links judge each other again. */
  restate(node: NodeId): void {
    for (const peer of this.#endpoint(node).reported.keys()) {
      this.#timeline.schedule(this.#timeline.now + this.conditions.delayMs[0], () => {
        this.#notify(peer, node);
        this.#notify(node, peer);
      });
    }
  }

  /** How long something travels that is sent now outside the links, or undefined if the direction is cut. */
  travelMs(from: NodeId, to: NodeId): Time | undefined {
    if (this.#direction(from, to).cut) return undefined;
    return drawFrom(this.#random, this.conditions.delayMs) + (this.#topology?.distanceMs(from, to) ?? 0);
  }

  /** Cuts or mends one direction. */
  setCut(from: NodeId, to: NodeId, cut: boolean): void {
    const direction = this.#direction(from, to);
    if (direction.cut === cut) return;
    direction.cut = cut;
    if (cut) direction.breaks++;
    this.#dropBacklog(from, to);
    this.#recorder.incident(cut ? 'cut' : 'mend', from, to);
    this.#review(from, to);
  }

  drop(flight: Flight<M>): void {
    this.#carriedAs(flight).landing.task = undefined;
    this.#carried.delete(flight);
    this.#lose(flight, 'dropped');
  }

  delay(flight: Flight<M>, byMs: Time): void {
    const carried = this.#carriedAs(flight);
    carried.landing.task = undefined;
    carried.flight.arrival += byMs;
    carried.landing = this.#scheduleLanding(flight, carried.sender);
  }

  duplicate(flight: Flight<M>, laterMs: Time): void {
    const { sender } = this.#carriedAs(flight);
    this.#recorder.incident('duplicate', flight.from, flight.to, flight.message);
    this.#launch({ ...flight, arrival: flight.arrival + laterMs }, sender, flight);
  }

  /**
   * The connection between two nodes ends or begins, so what still waits for their slow link is lost. A real connection
   * does not inherit the data of the one before it. Here, a few crashes would otherwise fill the link for minutes.
   */
  #dropBacklog(a: NodeId, b: NodeId): void {
    if (!this.slowLinks) return;
    const { now } = this.#timeline;
    for (const [from, to] of [
      [a, b],
      [b, a],
    ] as const) {
      const direction = this.#direction(from, to);
      if (direction.busyUntil <= now) continue;
      direction.busyUntil = now;
      direction.lastArrival = now;
      this.slowLinks.cut(from, to);
      const backlog = [...this.inFlight].filter((flight) => flight.from === from && flight.to === to);
      for (const flight of backlog) this.drop(flight);
    }
  }

  /**
   * Delivers messages again that were sent at any earlier time, perhaps by or to an earlier incarnation. It takes many,
   * because few old messages happen to fit a request that is open now.
   */
  #revive(from: NodeId, to: NodeId): void {
    // The answers to so many old requests for large values would block a slow link for minutes after the fault's end.
    if (this.slowLinks) return;
    const { now } = this.#timeline;
    const direction = this.#direction(from, to);
    const lastAt = Math.max(direction.revivedAt, this.#direction(to, from).revivedAt);
    if (now - lastAt < revivalPauseMs) return;
    direction.revivedAt = now;
    const arrival = now + drawFrom(this.#reviving, this.conditions.delayMs);
    for (const { message, sender } of direction.old.sample) {
      this.#recorder.incident('duplicate', from, to, message);
      // A claim belongs to a link, and not to a message. No link falls back to a claim from before its disk had an id.
      const claim = sender.claim && this.#latestClaims.get(sender.claim.disk);
      this.#launch({ from, to, message, arrival }, { ...sender, claim });
    }
  }

  #carry(from: NodeId, to: NodeId, message: M, direction: Direction<M>, sender: Sender): void {
    const transitMs = this.slowLinks?.transitMs(message) ?? this.#transitMs(message);
    direction.busyUntil = Math.max(direction.busyUntil, this.#timeline.now) + transitMs;
    let arrival = direction.busyUntil + drawFrom(this.#random, this.conditions.delayMs);
    arrival += this.#topology?.distanceMs(from, to) ?? 0;
    if (this.#random() >= this.conditions.reordering) {
      arrival = Math.max(arrival, direction.lastArrival);
      direction.lastArrival = arrival;
    }
    const flight = { from, to, message, arrival };
    this.#launch(flight, sender);
    this.slowLinks?.carried(flight, direction.busyUntil);
  }

  #launch(flight: Carried<M>['flight'], sender: Sender, original?: Flight<M>): void {
    this.#carried.set(flight, { flight, sender, landing: this.#scheduleLanding(flight, sender) });
    this.wiretap?.sent(flight, original);
  }

  #scheduleLanding(flight: Flight<M>, sender: Sender): Scheduled {
    const { from, to } = flight;
    return this.#timeline.schedule(flight.arrival, () => {
      this.#carried.delete(flight);
      const endpoint = this.#endpoints.get(to);
      if (this.#direction(from, to).cut) return this.#lose(flight, 'cut');
      if (!endpoint) return this.#lose(flight, 'down');
      this.wiretap?.arrived(flight);
      endpoint.process.run(() => this.#deliver(endpoint, flight, sender));
    });
  }

  #deliver(endpoint: Endpoint<M>, flight: Flight<M>, sender: Sender): void {
    const { from, to, message } = flight;
    if (!this.#hear(endpoint, from, to, sender)) return this.#lose(flight, 'refused');
    this.wiretap?.delivered(flight);
    endpoint.events.deliver(from, message);
  }

  #lose(flight: Flight<M>, cause: LossCause): void {
    this.#recorder.incident('lose', flight.from, flight.to, flight.message);
    this.wiretap?.lost(flight, cause);
  }

  #carriedAs(flight: Flight<M>): Carried<M> {
    const carried = this.#carried.get(flight);
    invariant(carried, `the message from ${flight.from} to ${flight.to} is in flight`);
    return carried;
  }

  /**
   * Whether what an incarnation of `from` has sent may be delivered: an incarnation that the receiver welcomes, or, of those before it,
   * one that it once did.
   */
  #hear({ events, welcomed }: Endpoint<M>, from: NodeId, to: NodeId, sender: Sender): boolean {
    const { standing, claim, number } = sender;
    const { judged, welcomed: ever } = this.#direction(from, to);
    const { incarnation } = standing;
    if (!this.#sharesHistory(to, from, claim)) return false;
    if (incarnation < judged) {
      const greeted = welcomed.get(from);
      // After a handshake, a transport must drop the messages of that peer's other disks. See `TransportEvents.greet`.
      if (greeted && greeted.disk !== standing.disk) return false;
      // The loop attributes a message to the admission that it accepted last, and it has accepted none yet.
      if (!greeted && standing.admission) return false;
      return ever.has(incarnation);
    }
    if (welcomed.get(from)?.incarnation !== incarnation && !this.#welcomes(to, from, standing)) return false;
    events.heard(from, number);
    return true;
  }

  /** The receiver judges the claim that comes with a handshake or a message. That may stop it. */
  #sharesHistory(node: NodeId, peer: NodeId, claim: HistoryClaim | undefined): boolean {
    const endpoint = this.#endpoints.get(node);
    if (endpoint && this.#topology?.accepts(node, peer, claim) === false) return false;
    const history = endpoint?.events.history;
    if (!history || !claim) return endpoint !== undefined;
    const reason = history.judge(peer, claim);
    if (reason === undefined) history.accept(peer, claim);
    else this.#recorder.incident('refuse', node, peer, reason);
    return reason === undefined;
  }

  /** The receiver judges an incarnation of the sender, and notifies it of a refusal. */
  #welcomes(node: NodeId, peer: NodeId, standing: DiskState): boolean {
    const { events, welcomed } = this.#endpoint(node);
    const direction = this.#direction(peer, node);
    const { incarnation } = standing;
    direction.judged = incarnation;
    const reason = events.greet(peer, standing);
    if (reason === undefined) {
      direction.welcomed.add(incarnation);
      welcomed.set(peer, standing);
      return true;
    }
    this.#recorder.incident('refuse', node, peer, reason);
    this.#timeline.schedule(this.#timeline.now + drawFrom(this.#random, this.conditions.delayMs), () => {
      const refused = this.#endpoints.get(peer);
      if (refused?.events.standing.incarnation === incarnation)
        refused.process.run(() => refused.events.refused(reason));
    });
    return false;
  }

  /** Something about the pair changed; both ends will notice. */
  #review(a: NodeId, b: NodeId): void {
    for (const [node, peer] of [
      [a, b],
      [b, a],
    ] as const) {
      const noticed = this.#timeline.now + drawFrom(this.#random, this.conditions.detectionMs);
      this.#timeline.schedule(noticed, () => this.#notify(node, peer));
    }
  }

  #notify(node: NodeId, peer: NodeId): void {
    const endpoint = this.#endpoints.get(node);
    if (!endpoint) return;
    const { process, events, reported } = endpoint;
    const known = reported.get(peer);
    const reached = this.#connection(node, peer);
    const connection = reached !== undefined && this.#areOfOneHistory(node, peer) ? reached : undefined;
    if (known === connection) return;
    if (known !== undefined) process.run(() => events.link(peer, false));
    reported.delete(peer);
    endpoint.numbers.delete(peer);
    if (connection === undefined || !this.#areWelcome(node, peer)) return;
    reported.set(peer, connection);
    process.run(() => events.link(peer, true));
  }

  #areOfOneHistory(node: NodeId, peer: NodeId): boolean {
    const { redials, events } = this.#endpoint(node);
    const [ours, theirs] = [events.history?.claim, this.#endpoint(peer).events.history?.claim];
    const verdicts = [this.#sharesHistory(node, peer, theirs), this.#sharesHistory(peer, node, ours)];
    if (verdicts.every(Boolean)) return true;
    if (redials.has(peer)) return false;
    redials.add(peer);
    this.#timeline.schedule(this.#timeline.now + redialMs, () => {
      redials.delete(peer);
      if (this.#endpoints.get(node)?.redials === redials) this.#notify(node, peer);
    });
    return false;
  }

  /** Both ends have judged each other. */
  #areWelcome(a: NodeId, b: NodeId): boolean {
    const welcomes = (node: NodeId, peer: NodeId): boolean => {
      const { standing } = this.#endpoint(peer).events;
      const known = this.#endpoint(node).welcomed.get(peer);
      return known?.incarnation === standing.incarnation || this.#welcomes(node, peer, standing);
    };
    return welcomes(a, b) && welcomes(b, a);
  }

  /** Names the present connection of a pair; undefined if a direction is cut or an end is down. */
  #connection(a: NodeId, b: NodeId): number | undefined {
    const there = this.#direction(a, b);
    const back = this.#direction(b, a);
    const up = !there.cut && !back.cut && this.#endpoints.has(a) && this.#endpoints.has(b);
    return up ? there.breaks + back.breaks : undefined;
  }

  #endpoint(node: NodeId): Endpoint<M> {
    const endpoint = this.#endpoints.get(node);
    invariant(endpoint, `${node} runs, and is on the network`);
    return endpoint;
  }

  #direction(from: NodeId, to: NodeId): Direction<M> {
    const direction = this.#directions.get(from)?.get(to);
    invariant(direction, `${from} and ${to} are two nodes of the simulation`);
    return direction;
  }

  #peers(node: NodeId): NodeId[] {
    return this.#nodes.filter((peer) => peer !== node);
  }
}

function newDirection<M>(reviving: Random): Direction<M> {
  return {
    cut: false,
    breaks: 0,
    lastArrival: 0,
    busyUntil: 0,
    judged: 0n,
    welcomed: new Set(),
    old: new OldMessages(reviving),
    revivedAt: -Infinity,
  };
}
