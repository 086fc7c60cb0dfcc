// Keeps apart clusters that have the same name (docs/internals/disks.md). There can be several, because a cluster can be
// bootstrapped again on empty disks, restored or recovered. Stored keys and released types call each of them a history.
//
// Each server makes a *claim* about its cluster, and `cluster-claims.ts` decides whether two claims conflict. This file ensures
// that once a disk belongs to a cluster, its machine sees no message that was sent under a conflicting claim:
//
// 1. `judge` refuses a link whose claim conflicts. A transport calls it, and then `accept`, before it delivers a message.
// 2. A blank disk may have links to several clusters, and takes the id of the one that first gives it data. So the messages of
//    those links keep their claim (`arrived`), and are judged again just before their step (`guard`).
// 3. The id is stored in the same write as that first data (`addTo`), so a restart finds both or neither.
// 4. A message that the machine has prepared while the disk was blank is not sent under that id (`NodeLoop`).
import { SynodError } from '../errors.js';
import type { ClusterIdSource } from './disk-contract.js';
import type { Input, Machine, NodeId, Protocol, Time } from '../machine.js';
import type { Clock, HistoryClaim, HistoryGate, Storage, StorageWrite } from '../ports.js';
import { quorumSize } from '../quorum.js';
import { checkTransition } from '../transitions.js';
import { conflictBetween, historyRecord, isEmpty, recordsOf } from './cluster-claims.js';
import { GroupBootstrap } from './group-bootstrap.js';
import type { RollbackDetector } from './rollback-detector.js';

/** A cluster id names at most this many disks. Peers can add to them, so there must be a bound. */
const maxFoundingDisks = 128;
/** A server of another cluster counts as running for this long after a handshake. It dials again every second. */
const runningMs = 3_000;

/**
 * - `blank`: the disk has no cluster id, and its machine has nothing yet that ties it to a cluster.
 * - `binding`: a step has tied it to a cluster, whose id it now claims and enforces. The records of that step are not written
 *   yet, so the id must not be either.
 * - `bound`: it has a cluster id, and any write may store that.
 * - `unnamed`: an earlier release has left data without an id, and no disk of a peer from which to derive one. An id of only
 *   its own disk would shut its peers out, so it claims none until its next start.
 *
 * A server starts in any state but `binding`.
 */
type State = 'blank' | 'binding' | 'bound' | 'unnamed';

/** The states that may follow each one. A disk never leaves its cluster. */
const successors: Readonly<Record<State, readonly State[]>> = {
  blank: ['binding'],
  binding: ['bound'],
  bound: [],
  unnamed: [],
};

/** An open link, with the claim under which its messages arrive. */
interface Link {
  readonly claim: HistoryClaim;
  /** Whether that claim has passed since this disk has had its id. If so, its messages are not judged again. */
  isCleared: boolean;
}

/** What a peer claimed when it admitted this disk. After a restart, only its disk is known. */
type Admitter = Pick<HistoryClaim, 'disk'> & Partial<HistoryClaim>;

/** A voter of another cluster that lists this server as a member. */
interface Rival {
  readonly founding: readonly string[];
  /** When it last asked for a link. */
  readonly at: Time;
}

interface GuardOptions {
  readonly self: NodeId;
  readonly machine: Pick<Machine<Protocol>, 'hasHistory'>;
  readonly view: NonNullable<Machine<Protocol>['clusterView']>;
  readonly storage: Pick<Storage, 'get' | 'opening'>;
  readonly detector: Pick<RollbackDetector, 'disksOf'>;
  readonly clock: Pick<Clock, 'now'>;
  /** The claim has changed. It must be stored, and reach the peers before any further message. */
  readonly onChange: () => void;
  /** The server must stop, after one more write. */
  readonly onStop: (error: SynodError) => void;
}

/** Knows which cluster this disk belongs to, and stands between the links and the machine. */
export class ClusterGuard implements HistoryGate, ClusterIdSource {
  readonly #options: GuardOptions;
  #state: State;
  #generation: string | undefined;
  /** The cluster id. It is empty in the states `blank` and `unnamed`. */
  #founding: readonly string[];
  /** Why another cluster has stopped this server since its start. */
  #stopReason: string | undefined;
  /** Whether the three fields above differ from what is stored. */
  #isUnsaved: boolean;
  readonly #links = new Map<NodeId, Link>();
  /** The messages that wait for their step and need a second look, each with the claim under which it arrived. */
  readonly #doubtfulMessages = new Map<Input<Protocol>, HistoryClaim>();
  /** Used until the disk has an id. The links cannot tell this, because another disk may have a peer's name by now. */
  readonly #admitters = new Map<NodeId, Admitter>();
  readonly #rivals = new Map<NodeId, Rival>();
  /** The claim under which the message of the running step has arrived, if it needed a second look. */
  #sender: HistoryClaim | undefined;
  /** A transport of the user's own may exchange no claims. Ids are then never compared, so nobody waits for one. */
  #hasLinkWithoutClaim = false;

  /** Throws `SynodError` `disk_lost` on the disk of a cluster's only initial member, if another cluster has stopped it. */
  constructor(options: GuardOptions) {
    const { storage, detector } = options;
    this.#options = options;
    const generation = storage.get(historyRecord.generationKey);
    const { founding, stop } = historyRecord.decode(storage.get(historyRecord.key));
    this.#generation = generation && new TextDecoder().decode(generation);
    this.#founding = founding;
    const wasStopped = stop !== '';
    if (wasStopped && this.#isSoleFounder) throw new SynodError('disk_lost', stop);
    // Any other server tries again, so its next write clears the reason.
    this.#isUnsaved = wasStopped;
    this.#state = this.#stateAtStart();
    const isFromEarlierRelease = this.#state === 'bound' && founding.length === 0;
    if (isFromEarlierRelease) this.#setFounding([storage.opening.disk, ...detector.disksOf()]);
    for (const peer of options.view().admittedBy) {
      const disk = detector.disksOf(peer).at(-1);
      if (disk !== undefined) this.#admitters.set(peer, { disk });
    }
  }

  #stateAtStart(): State {
    const { machine, detector, view } = this.#options;
    if (this.#founding.length > 0) return 'bound';
    if (!machine.hasHistory) return 'blank';
    // A store of an earlier release is named by all the disks that it has met, and so must have met one of its peers.
    const hasMetNoPeer = detector.disksOf().length === 0 && view().members.length > 1;
    return hasMetNoPeer ? 'unnamed' : 'bound';
  }

  get claim(): HistoryClaim {
    const { storage, view } = this.#options;
    return { disk: storage.opening.disk, generation: this.#generation, founding: this.#founding, view: view() };
  }

  // Links.

  judge(peer: NodeId, theirs: HistoryClaim): string | undefined {
    const conflict = this.#conflictWith(peer, theirs);
    if (conflict !== undefined) this.#stopIfOnWrongDisk(peer, theirs, conflict);
    return conflict;
  }

  accept(peer: NodeId, claim: HistoryClaim): void {
    const earlier = this.#links.get(peer)?.claim;
    this.#links.set(peer, { claim, isCleared: this.#hasId });
    if (!this.#hasId || claim.founding === earlier?.founding) return;
    // Merging the ids lets all servers show the same one, and know the disks of a member that was away.
    const hasChanged = this.#setFounding([...this.#founding, ...claim.founding]);
    if (hasChanged) this.#options.onChange();
  }

  forget(peer: NodeId): void {
    this.#links.delete(peer);
  }

  // Messages.

  /** A message has arrived, and waits for its step. */
  arrived(from: NodeId, input: Input<Protocol>): void {
    const link = this.#links.get(from);
    // The sender is this server itself, or the transport exchanges no claims.
    if (!link) {
      this.#hasLinkWithoutClaim ||= from !== this.#options.self && this.#links.size === 0;
      return;
    }
    // An empty disk conflicts with no cluster, but the machine must be told not to rely on its word.
    if (!link.isCleared || isEmpty(link.claim)) this.#doubtfulMessages.set(input, link.claim);
  }

  /** A message waits for a second step. It keeps the claim under which it first arrived. */
  arrivedAgain(input: Input<Protocol>, claim: HistoryClaim): void {
    this.#doubtfulMessages.set(input, claim);
  }

  /** The claim under which the message of the running step has arrived. A blank disk knows it for every link that has one. */
  get sender(): HistoryClaim | undefined {
    return this.#sender;
  }

  /** Whether this disk has yet to get the id of a cluster. */
  get isBlank(): boolean {
    return this.#state === 'blank';
  }

  /** Whether {@link ClusterGuard.guard} has anything to do. */
  get isWatching(): boolean {
    return this.#doubtfulMessages.size > 0 || !this.#hasId;
  }

  /** Runs a step, unless its message comes from another cluster. Any step may tie a blank disk to a cluster. */
  guard<P extends Protocol>(input: Input<P>, step: (input: Input<P>) => void): void {
    const claim = this.#doubtfulMessages.get(input);
    this.#doubtfulMessages.delete(input);
    if (claim && input.kind === 'deliver') {
      const { from } = input;
      if (this.#hasId && this.#conflictWith(from, claim) !== undefined) return;
      const unproven = this.#unprovenPeers(from, claim);
      this.#sender = claim;
      step(unproven.length > 0 ? { ...input, unproven } : input);
      this.#sender = undefined;
      if (this.#state === 'blank') this.#updateAdmitters(from, claim, unproven);
    } else {
      step(input);
    }
    if (this.#state === 'blank' && this.#options.machine.hasHistory) this.#bind(claim);
  }

  isIdAvailable(isReplacing = false): boolean {
    if (this.#state !== 'blank' || this.#hasLinkWithoutClaim) return true;
    const senderHasId = this.#sender !== undefined && this.#sender.founding.length > 0;
    return senderHasId || (this.#groupBootstrap?.isEnough(isReplacing) ?? true);
  }

  get isSenderOfGroup(): boolean {
    return this.#sender !== undefined && this.#groupBootstrap?.recognises(this.#sender) === true;
  }

  /** Undefined if the machine names no group. Its admitters are then a majority by themselves. */
  get #groupBootstrap(): GroupBootstrap | undefined {
    const own = this.claim;
    if (!own.view?.group) return undefined;
    const claims = new Map([...this.#links].map(([peer, { claim }]) => [peer, claim]));
    const admitterDisks = [...this.#admitters.values()].map(({ disk }) => disk);
    return new GroupBootstrap(own, own.view.group, claims, admitterDisks);
  }

  /**
   * The peers whose word about this disk must not count. Say that S1 has the cluster's data, and S2 and S3 have lost theirs.
   * The new disk of S2 cannot know that S3 has had another disk before, so it must not help to admit S3.
   */
  #unprovenPeers(from: NodeId, claim: HistoryClaim): NodeId[] {
    // This disk needs no admitters any more, so only the sender is left to doubt.
    if (this.#hasId) return isEmpty(claim) ? [from] : [];
    const peers = new Map(this.#admitters);
    peers.set(from, claim);
    const foundingDisks = [...peers.values()].flatMap(({ founding = [] }) => founding);
    // Nobody knows of a cluster, so this is a bootstrap, in which empty disks must admit each other.
    if (foundingDisks.length === 0) return [];
    const unproven: NodeId[] = [];
    for (const [peer, { disk, view }] of peers) {
      // An empty disk that the cluster id names has taken part in the bootstrap, and is only late.
      if (view?.role === 'empty founder' && !foundingDisks.includes(disk)) unproven.push(peer);
    }
    return unproven;
  }

  /** Follows the machine, whose step may have struck out unproven admitters, and added the sender. */
  #updateAdmitters(from: NodeId, claim: HistoryClaim, unproven: readonly NodeId[]): void {
    const { admittedBy } = this.#options.view();
    for (const peer of unproven) {
      if (!admittedBy.includes(peer)) this.#admitters.delete(peer);
    }
    if (admittedBy.includes(from) && !this.#admitters.has(from)) this.#admitters.set(from, claim);
  }

  /**
   * Gives the disk its cluster id. That is the first of: the id on which the machine has agreed with its peers, that of the
   * last message's sender, that of an admitter, and a new one from the disks of all these servers and of its group.
   */
  #bind(sender: HistoryClaim | undefined): void {
    const { storage, view, onChange } = this.#options;
    const peers = [...this.#admitters.values()];
    if (sender) peers.unshift(sender);
    const peerWithId = peers.find(({ founding = [] }) => founding.length > 0);
    const newId = [storage.opening.disk, ...peers.map(({ disk }) => disk), ...(this.#groupBootstrap?.disks ?? [])];
    this.#generation ??= (peerWithId ?? sender)?.generation;
    this.#setFounding(view().founding ?? peerWithId?.founding ?? newId);
    // A machine that names no disk has given no id, and is asked again after its next step.
    if (this.#founding.length > 0) this.#enter('binding');
    for (const [peer, link] of this.#links) link.isCleared = this.#conflictWith(peer, link.claim) === undefined;
    onChange();
  }

  // Storing.

  /** Whether something is to be stored. */
  get hasNews(): boolean {
    return this.#isUnsaved && this.#state === 'bound';
  }

  /** Adds the records to a write, if they have changed. `hasSteps`: the write holds the records of all steps so far. */
  addTo(batch: StorageWrite[], hasSteps: boolean): void {
    if (this.#state === 'binding' && hasSteps) this.#enter('bound');
    if (!this.hasNews) return;
    this.#isUnsaved = false;
    batch.push(...recordsOf(this.#founding, this.#generation, this.#stopReason));
  }

  /** Returns whether the id has changed. */
  #setFounding(disks: readonly string[]): boolean {
    const founding = [...new Set(disks)].sort().slice(0, maxFoundingDisks);
    if (founding.join() === this.#founding.join()) return false;
    this.#founding = founding;
    this.#isUnsaved = true;
    return true;
  }

  // Stopping.

  /** Two servers in conflict refuse each other. This one also stops if it is clearly the one on the wrong disk. */
  #stopIfOnWrongDisk(peer: NodeId, { founding, generation, view }: HistoryClaim, conflict: string): void {
    const { self, onStop } = this.#options;
    // A cluster that does not list this server has no say about its disk.
    if (!view?.members.includes(self)) return;
    // This disk lacks the backup that its peers were restored from. It stores nothing, so that it can still be restored.
    if (isEmpty(this.claim)) return onStop(new SynodError('disk_lost', conflict));
    // A peer that names no cluster proves nothing.
    if (founding.length === 0 && generation === undefined) return;
    if (view.role === 'voter') {
      this.#noteRival(peer, founding);
      const rivals = this.#rivalsOf(founding);
      const ownVoters = this.#options.view().voters.length;
      // One old disk must not stop a cluster. The rivals must be able to work, and outnumber all voters on this side.
      const areMajority = rivals.length >= quorumSize(view.voters.length);
      if (areMajority && ownVoters > 0 && rivals.length > ownVoters) return this.#stop(rivals, conflict);
    }
    // It has most likely lost its disk, and then bootstrapped a second cluster all by itself.
    if (this.#isSoleFounder) this.#stop([peer], conflict);
  }

  #stop(rivals: readonly NodeId[], conflict: string): void {
    const { self, onStop } = this.#options;
    this.#stopReason =
      `${self} runs on a disk that the cluster of ${rivals.join(', ')} does not know (${conflict}). ` +
      `Mount the data directory that ${self} had in that cluster, or let it join again with a new one. Keep this ` +
      'directory: it may hold the only copy of some writes, and `synod recover` makes a cluster from it.';
    this.#isUnsaved = true;
    onStop(new SynodError('disk_lost', this.#stopReason));
  }

  /** Also forgets the rivals that no longer run. */
  #noteRival(peer: NodeId, founding: readonly string[]): void {
    const now = this.#options.clock.now();
    for (const [rival, { at }] of this.#rivals) {
      if (now - at > runningMs) this.#rivals.delete(rival);
    }
    this.#rivals.set(peer, { founding, at: now });
  }

  #rivalsOf(founding: readonly string[]): NodeId[] {
    const ofThatCluster = [...this.#rivals].filter(([, rival]) => !historyRecord.differ(founding, rival.founding));
    return ofThatCluster.map(([peer]) => peer);
  }

  get #hasId(): boolean {
    return this.#state === 'binding' || this.#state === 'bound';
  }

  /** Whether it has bootstrapped a cluster alone, and nobody has joined. */
  get #isSoleFounder(): boolean {
    return this.#generation === undefined && this.#options.view().role === 'sole founder';
  }

  #conflictWith(peer: NodeId, theirs: HistoryClaim): string | undefined {
    return conflictBetween(this.#options.self, this.claim, peer, theirs);
  }

  #enter(next: State): void {
    checkTransition('a disk', successors, this.#state, next);
    this.#state = next;
  }
}
