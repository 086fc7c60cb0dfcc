import { ByteReader, ByteWriter } from '../encoding/bytes.js';
import type { NodeId, Time } from '../machine.js';
import type { EarlierDiskEpoch, DiskEpoch, DiskState } from './disk-state.js';

/** Where the rollback detector keeps its record, outside the keys of any machine. */
export const rollbackDetectorKey = 'node/witness';

/**
 * How many disks of one peer are remembered. Beyond that the one with the fewest writes is forgotten, so that a peer which
 * starts on one empty disk after another does not push out its real one.
 */
const disksRemembered = 16;

/** How many earlier epochs a disk names. A peer that has met none of them judges by the oldest. */
const epochsNamed = 16;

/** How far a peer's disk was known to reach: the last write heard of, and the epoch that made it. */
interface Memory {
  readonly disk: string;
  incarnation: bigint;
  number: number;
}

/**
 * Remembers how many writes each disk of each peer held, and judges by it what the disk holds when it comes back. A
 * disk that confirmed what it had not kept, one that was cut short or set back to an older copy looks whole to its owner.
 *
 * A number alone would not do: a disk that lost its last write and made another one holds as many as before. So a disk
 * names its epochs, and a write is known by its number and the epoch that made it.
 */
export class RollbackDetector {
  readonly standing: DiskState;
  /** The disks of each peer, the one that was welcomed last at the end. */
  readonly #peers = new Map<NodeId, Memory[]>();
  /** The epoch of each peer that was last welcomed since this node's own start. */
  readonly #present = new Map<NodeId, { readonly known: Memory; readonly incarnation: bigint }>();
  #cut: string | undefined;
  #news = false;
  /** Whether a record names this epoch yet. */
  #namesEpoch = false;

  /** `record`: what the disk holds under `rollbackDetectorKey`. Throws `SynodError` `corrupt` if it makes no sense. */
  constructor(opening: DiskEpoch, record: Uint8Array | undefined) {
    const earlier = record === undefined ? [] : this.#recover(new ByteReader(record));
    this.standing = { ...opening, earlier: earlier.filter(({ incarnation }) => incarnation !== opening.incarnation) };
  }

  /** Why a peer has refused this node's disk; undefined if none has. */
  get cut(): string | undefined {
    return this.#cut;
  }

  /**
   * Judges the disk of a peer that asks for a link. Undefined: it is welcome. Otherwise it is refused; what is returned
   * completes `this node remembers …`. A refusal changes nothing, and another disk never erases the memory of this one.
   */
  greet(peer: NodeId, standing: DiskState): string | undefined {
    const { disk, incarnation, recovered, earlier } = standing;
    const disks = this.#peers.get(peer) ?? [];
    const writer = earlier.at(-1)?.incarnation ?? incarnation;
    const known = disks.find((one) => one.disk === disk) ?? { disk, incarnation: writer, number: 0 };
    const end = endOf(known.incarnation, standing);
    if (end < known.number) {
      // A disk that was put back from a copy does not name the epoch that is lost: what it holds is what is left.
      const isNamed = earlier.some((opening) => opening.incarnation === known.incarnation);
      const left = isNamed || recovered >= known.number ? end : recovered;
      return `write ${known.number} of ${peer}, whose disk has lost those after ${left}`;
    }
    const others = disks.filter((one) => one !== known);
    if (others.length >= disksRemembered) others.sort((a, b) => b.number - a.number).pop();
    this.#peers.delete(peer); // so that the peers stand in the order of their last welcome
    this.#peers.set(peer, [...others, known]);
    this.#present.set(peer, { known, incarnation });
    if (recovered > known.number) this.#learn(known, writer, recovered);
    return undefined;
  }

  /** A peer that was welcomed says how many writes its disk holds durably. */
  heard(peer: NodeId, number: number): void {
    const present = this.#present.get(peer);
    if (present && number > present.known.number) this.#learn(present.known, present.incarnation, number);
  }

  /** The peers that it remembers, the one that was welcomed last at the end. */
  get peers(): NodeId[] {
    return [...this.#peers.keys()];
  }

  /** The names of the remembered disks of one peer, or of all. The one that was welcomed last is at the end. */
  disksOf(peer?: NodeId): string[] {
    const disks = peer === undefined ? [...this.#peers.values()].flat() : (this.#peers.get(peer) ?? []);
    return disks.map(({ disk }) => disk);
  }

  /** Forgets the disks of a peer that has left the cluster. */
  forget(peer: NodeId): void {
    this.#present.delete(peer);
    if (this.#peers.delete(peer)) this.#news = true;
  }

  /** This node's own disk must not be used any more. */
  condemn(reason: string): void {
    this.#cut = reason;
  }

  /** Something was learned about a peer that no record holds yet. */
  get hasNews(): boolean {
    return this.#news;
  }

  /** The record, to go with a write; undefined if it would say nothing new. The time makes no difference. */
  recordWith(now?: Time): Uint8Array | undefined;
  recordWith(): Uint8Array | undefined {
    if (!this.#news && this.#namesEpoch) return undefined;
    this.#news = false;
    this.#namesEpoch = true;
    return this.record();
  }

  /** All that is to be kept. */
  record(): Uint8Array {
    const { incarnation, recovered, earlier } = this.standing;
    const epochs = [...earlier, { incarnation, after: recovered }].slice(-epochsNamed);
    const writer = new ByteWriter().text(this.#cut ?? '').number(epochs.length);
    for (const opening of epochs) writer.uint64(opening.incarnation).number(opening.after);
    let count = 0;
    for (const disks of this.#peers.values()) count += disks.length;
    writer.number(count);
    for (const [peer, disks] of this.#peers) {
      for (const known of disks) writer.text(peer).text(known.disk).uint64(known.incarnation).number(known.number);
    }
    return writer.finish();
  }

  #learn(known: Memory, incarnation: bigint, number: number): void {
    known.incarnation = incarnation;
    known.number = number;
    this.#news = true;
  }

  #recover(reader: ByteReader): EarlierDiskEpoch[] {
    this.#cut = reader.text() || undefined;
    const epochs: EarlierDiskEpoch[] = [];
    for (let left = reader.number(); left > 0; left--) {
      epochs.push({ incarnation: reader.uint64(), after: reader.number() });
    }
    for (let left = reader.number(); left > 0; left--) {
      const peer = reader.text();
      const known = { disk: reader.text(), incarnation: reader.uint64(), number: reader.number() };
      this.#peers.set(peer, [...(this.#peers.get(peer) ?? []), known]);
    }
    reader.done();
    return epochs;
  }
}

/** The last write that is left of what an epoch of a disk made and what was before it. */
function endOf(incarnation: bigint, { incarnation: present, recovered, earlier }: DiskState): number {
  if (incarnation === present) return Infinity;
  const at = earlier.findIndex((opening) => opening.incarnation === incarnation);
  // One that is not named is older than all that are, or was lost from its first write on.
  return earlier[at + 1]?.after ?? recovered;
}
