import { ByteReader, ByteWriter } from '../encoding/bytes.js';
import { SynodError } from '../errors.js';
import type { Input, Machine, NodeId, Protocol, Time } from '../machine.js';
import type { Clock, HistoryClaim, HistoryGate, Storage, StorageWrite } from '../ports.js';
import { quorumSize } from '../quorum.js';
import type { RollbackDetector } from './rollback-detector.js';

/** A founding is named by at most this many disks. Peers can add to them, so there must be a bound. */
const maxFoundingDisks = 128;
/** A server of another history counts as running for this long after a handshake. It dials again every second. */
const runningMs = 3_000;

/** What a disk stores about its history, outside the keys of any machine. */
export const historyRecord = {
  key: 'node/history',
  /** Holds the id of the backup that the cluster was restored from. Absent if it never was. */
  generationKey: 'server/generation' as const,
  /** `stop`: why another history has stopped the server, or empty. Throws `SynodError` `corrupt`. */
  decode(bytes: Uint8Array | undefined): { readonly founding: readonly string[]; readonly stop: string } {
    if (!bytes) return { founding: [], stop: '' };
    const reader = new ByteReader(bytes);
    const record = { founding: Array.from({ length: reader.number() }, () => reader.text()), stop: reader.text() };
    reader.done();
    return record;
  },
  /** Whether both foundings are known, and are different ones. */
  differ(a: readonly string[], b: readonly string[]): boolean {
    return a.length > 0 && b.length > 0 && !a.some((disk) => b.includes(disk));
  },
};

interface HistoryOptions {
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

/**
 * Keeps the histories of a cluster name apart (docs/internals/disks.md). A founding is named by the disks that founded
 * it. Two founders of one cluster name a common disk, because each was admitted by a majority, so they need no round of
 * agreement. Every later disk copies the name from the peer that first gives it data.
 */
export class History implements HistoryGate {
  readonly #options: HistoryOptions;
  #generation: string | undefined;
  #founding: readonly string[];
  /** It is judged by its disk alone until its next start. */
  readonly #staysUnnamed: boolean;
  #stop = '';
  #hasChanged: boolean;
  /** Whether the machine's records that gave this disk its history are written. The founding must not be stored sooner. */
  #mayStore: boolean;
  /** The claim with which each peer's messages arrive, and whether it was judged after this disk got its history. */
  readonly #peers = new Map<NodeId, { readonly claim: HistoryClaim; isFinal: boolean }>();
  /** Messages that wait for their step, with a claim that may have to be judged again, or that of an empty disk. */
  readonly #waiting = new Map<Input<Protocol>, HistoryClaim>();
  /** The claim with which each peer admitted this disk. Another disk may have its name by now. */
  readonly #admitters = new Map<NodeId, Pick<HistoryClaim, 'disk'> & Partial<HistoryClaim>>();
  /** The voters of other histories that list this server, and when each last asked for a link. */
  readonly #rivals = new Map<NodeId, { readonly founding: readonly string[]; readonly at: Time }>();

  /** Throws `SynodError` `disk_lost` on the disk of a sole founder that another history has stopped. */
  constructor(options: HistoryOptions) {
    const { storage, machine, detector } = options;
    this.#options = options;
    const generation = storage.get(historyRecord.generationKey);
    const { founding, stop } = historyRecord.decode(storage.get(historyRecord.key));
    this.#generation = generation && new TextDecoder().decode(generation);
    this.#founding = founding;
    this.#hasChanged = stop !== '';
    if (stop !== '' && this.#isSoleFounder) throw new SynodError('disk_lost', stop);
    // A store of an earlier release is named by all the disks that it has met, and so must have met one of its peers.
    const met = detector.disksOf();
    const isOld = !this.#isBound && machine.hasHistory === true;
    this.#staysUnnamed = isOld && met.length === 0 && options.view().members.length > 1;
    if (isOld && !this.#staysUnnamed) this.#name([storage.opening.disk, ...met]);
    this.#mayStore = this.#isBound;
    for (const peer of options.view().admittedBy) {
      for (const disk of detector.disksOf(peer).slice(-1)) this.#admitters.set(peer, { disk });
    }
  }

  get claim(): HistoryClaim {
    const { storage, view } = this.#options;
    return { disk: storage.opening.disk, generation: this.#generation, founding: this.#founding, view: view() };
  }

  /** Whether something is to be stored. */
  get hasNews(): boolean {
    return this.#hasChanged && this.#mayStore;
  }

  judge(peer: NodeId, theirs: HistoryClaim): string | undefined {
    const reason = this.#conflict(peer, theirs);
    const stop = reason && this.#whyStop(peer, theirs, reason);
    if (stop) this.#options.onStop(new SynodError('disk_lost', stop));
    return reason;
  }

  accept(peer: NodeId, claim: HistoryClaim): void {
    const known = this.#peers.get(peer)?.claim;
    this.#peers.set(peer, { claim, isFinal: this.#isBound });
    if (!this.#isBound || claim.founding === known?.founding) return;
    // Sharing the names lets all servers show the same id, and know the disks of a member that was away.
    if (this.#name([...this.#founding, ...claim.founding])) this.#options.onChange();
  }

  forget(peer: NodeId): void {
    this.#peers.delete(peer);
  }

  /** A message has arrived, and waits for its step. */
  arrived(from: NodeId, input: Input<Protocol>): void {
    const peer = this.#peers.get(from);
    if (peer && (!peer.isFinal || isEmpty(peer.claim))) this.#waiting.set(input, peer.claim);
  }

  /** Runs a step, unless its message comes from another history. It may, if this disk had none when the link began. */
  guard<P extends Protocol>(input: Input<P>, step: (input: Input<P>) => void): void {
    const claim = this.#waiting.get(input);
    const from = input.kind === 'deliver' ? input.from : undefined;
    this.#waiting.delete(input);
    if (claim && this.#isBound && this.#conflict(from!, claim) !== undefined) return;
    const unproven = claim ? this.#unproven(from!, claim) : [];
    step(input.kind === 'deliver' && unproven.length > 0 ? { ...input, unproven } : input);
    if (this.#isBound || this.#staysUnnamed) return;
    for (const peer of unproven) if (!this.#options.view().admittedBy.includes(peer)) this.#admitters.delete(peer);
    const isNew = claim && !this.#admitters.has(from!);
    if (isNew && this.#options.view().admittedBy.includes(from!)) this.#admitters.set(from!, claim);
    if (this.#options.machine.hasHistory) this.#bind(claim);
  }

  /** Whether {@link History.guard} has anything to do. */
  get isWatching(): boolean {
    return this.#waiting.size > 0 || !this.#isBound;
  }

  /** Adds the records to a write, if they have changed. `hasSteps`: the write holds the records of all steps so far. */
  addTo(batch: StorageWrite[], hasSteps: boolean): void {
    this.#mayStore ||= hasSteps && this.#isBound;
    if (!this.hasNews) return;
    this.#hasChanged = false;
    const writer = new ByteWriter().number(this.#founding.length);
    for (const disk of this.#founding) writer.text(disk);
    batch.push({ key: historyRecord.key, value: writer.text(this.#stop).finish() });
    if (this.#generation === undefined) return;
    batch.push({ key: historyRecord.generationKey, value: new TextEncoder().encode(this.#generation) });
  }

  get #isBound(): boolean {
    return this.#founding.length > 0;
  }

  get #isSoleFounder(): boolean {
    return this.#generation === undefined && this.#options.view().role === 'sole founder';
  }

  /**
   * The admitters, and the sender, that have no history and took no part in the founding that one of the others names.
   * They may stand in for lost disks, and would not know whether this disk does. Once this disk has a history, only an
   * empty sender is left to doubt.
   */
  #unproven(from: NodeId, claim: HistoryClaim): NodeId[] {
    if (this.#isBound) return isEmpty(claim) ? [from] : [];
    const peers = [...new Map(this.#admitters).set(from, claim)];
    const founding = peers.flatMap(([, peer]) => peer.founding ?? []);
    if (founding.length === 0) return [];
    return peers.flatMap(([id, { disk, view }]) =>
      view?.role === 'empty founder' && !founding.includes(disk) ? id : [],
    );
  }

  /** Takes the history of the sender of the last message, or of a peer that admitted this disk, or else begins one. */
  #bind(claim: HistoryClaim | undefined): void {
    const { storage, view, onChange } = this.#options;
    const peers = [...(claim ? [claim] : []), ...this.#admitters.values()];
    const source = peers.find(({ founding = [] }) => founding.length > 0);
    this.#generation ??= (source ?? claim)?.generation;
    this.#name(view().founding ?? source?.founding ?? [storage.opening, ...peers].map(({ disk }) => disk));
    for (const [id, peer] of this.#peers) peer.isFinal = this.#conflict(id, peer.claim) === undefined;
    onChange();
  }

  /** Why this server and a peer cannot work together, if they cannot. */
  #conflict(peer: NodeId, theirs: HistoryClaim): string | undefined {
    const { self } = this.#options;
    const [generation, founding] = [this.#generation, this.#founding];
    if (isEmpty(theirs) || (!this.#isBound && isEmpty(this.claim))) {
      return lacksBackup(self, this.claim, peer, theirs) ?? lacksBackup(peer, theirs, self, this.claim);
    }
    if (generation !== theirs.generation) {
      return `another generation of the cluster: ${self} ${origin(generation)}, but ${peer} ${origin(theirs.generation)}`;
    }
    if (!historyRecord.differ(founding, theirs.founding)) return undefined;
    return `another history of the cluster: ${self} is of founding ${founding[0]}, but ${peer} of ${theirs.founding[0]}`;
  }

  /** Returns whether the name has changed. */
  #name(disks: readonly string[]): boolean {
    const founding = [...new Set(disks)].sort().slice(0, maxFoundingDisks);
    if (founding.join() === this.#founding.join()) return false;
    this.#founding = founding;
    return (this.#hasChanged = true);
  }

  /** Only a history that lists this server can stop it, and one old disk must not stop a cluster. */
  #whyStop(peer: NodeId, { founding, generation, view }: HistoryClaim, reason: string): string | undefined {
    const { self } = this.#options;
    if (!view?.members.includes(self)) return undefined;
    if (isEmpty(this.claim)) return reason;
    if (founding.length === 0 && generation === undefined) return undefined;
    const rivals = view.role === 'voter' ? this.#rivalsWith(peer, founding) : [];
    const ownVoters = this.#options.view().voters.length;
    const isOutvoted = ownVoters > 0 && rivals.length > ownVoters && rivals.length >= quorumSize(view.voters.length);
    if (!isOutvoted && !this.#isSoleFounder) return undefined;
    this.#hasChanged = true;
    return (this.#stop =
      `${self} runs on a disk that the cluster of ${isOutvoted ? rivals.join(', ') : peer} does not know (${reason}). ` +
      `Mount the data directory that ${self} had in that cluster, or let it join again with a new one. Keep this ` +
      'directory: it may hold the only copy of some writes, and `synod recover` makes a cluster from it.');
  }

  /** The running voters of one history, with the one that has just asked for a link. */
  #rivalsWith(peer: NodeId, founding: readonly string[]): NodeId[] {
    const now = this.#options.clock.now();
    for (const [rival, { at }] of this.#rivals) if (now - at > runningMs) this.#rivals.delete(rival);
    this.#rivals.set(peer, { founding, at: now });
    return [...this.#rivals].flatMap(([rival, other]) => (historyRecord.differ(founding, other.founding) ? [] : rival));
  }
}

function isEmpty({ generation, founding, view }: HistoryClaim): boolean {
  return generation === undefined && founding.length === 0 && view?.role.startsWith('empty') === true;
}

/** A restored founder cannot tell an empty disk from a restored one, and would let it vote without the backup's data. */
function lacksBackup(empty: NodeId, claim: HistoryClaim, restored: NodeId, other: HistoryClaim): string | undefined {
  const wouldFound = isEmpty(claim) && claim.view!.role === 'empty founder' && other.view?.vacant.includes(empty);
  if (!wouldFound || other.generation === undefined) return undefined;
  return `${empty} starts on an empty disk, but ${restored} ${origin(other.generation)}: restore that backup for ${empty} too, or replace ${empty}`;
}

function origin(generation: string | undefined): string {
  return generation === undefined ? 'was not restored' : `was restored from backup ${generation}`;
}
