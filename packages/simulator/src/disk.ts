import {
  invariant,
  SynodError,
  RollbackDetector,
  rollbackDetectorKey,
  type KeyRange,
  type DiskEpoch,
  type Random,
  type DiskState,
  type Storage,
  type StorageWrite,
} from '@synod/kernel';
import { lacksHeardWrite, type DiskImage, type HeardWrites } from './disk-image.js';
import type { Process } from './process.js';
import { drawFrom, type Range } from './random.js';
import type { Scheduled, Timeline } from './timeline.js';

/** The normal behaviour of a simulated disk. */
export interface DiskConditions {
  /** How long one durable write takes. */
  readonly writeMs: Range;
  /** The probability that a write interrupted by a crash is on the disk, although it was never confirmed. */
  readonly survival: number;
}

export const defaultDisk: DiskConditions = { writeMs: [0.5, 2], survival: 0.5 };

interface Unfinished {
  readonly batch: readonly StorageWrite[];
  /** What the node had heard when the write began. */
  readonly heard: HeardWrites;
  readonly complete: () => void;
  completion: Scheduled;
}

/** What a disk that confirms too early has confirmed: what was durable before, and the writes since, in order. */
interface Unsynced {
  readonly before: ReadonlyMap<string, Uint8Array>;
  /** The number of the last write before them. */
  readonly number: number;
  readonly batches: (readonly StorageWrite[])[];
}

/** Controls for injecting faults into a simulated disk. */
export interface DiskFaults {
  /** Makes writes take `times` as long, including those in flight. */
  slowDown(times: number): void;
  /** While true, every write fails. */
  full: boolean;
  /** Whether `damage` has flipped a stored bit. */
  readonly damaged: boolean;
  /** Flips a stored bit. The next start fails on its checksum. */
  damage(): void;
  /** Starts confirming writes before they are durable. */
  lie(): void;
  /** Ends `lie` without loss: all confirmed writes become durable. */
  confess(): void;
  /** Ends `lie` and keeps only the fraction `kept`, from 0 to 1, of the writes confirmed meanwhile. */
  forget(kept: number): void;
  /** Like `forget`, but the disk still counts the lost writes. */
  loseWrites(kept: number): void;
  /** Whether the disk has lost confirmed writes. */
  readonly cut: boolean;
  /** A copy of what is durable now. */
  image(): DiskImage;
  /** The other disks that the node has run on, as they were left. */
  readonly former: readonly DiskImage[];
  /** Mounts this image, or an empty disk, while the node is down. Its own disk is set aside. */
  swap(image: DiskImage | undefined): void;
  /** Mounts the node's own disk again. */
  swapBack(): void;
  /** Whether another disk is mounted in place of the node's own. */
  readonly swapped: boolean;
}

/** One node's disk: outlives its processes. A batch is durable when its write completes, whole and in call order. */
export class SimulatedDisk implements DiskFaults {
  readonly #timeline: Timeline;
  readonly #random: Random;
  readonly #conditions: DiskConditions;
  readonly #durable = new Map<string, Uint8Array>();
  readonly #unfinished: Unfinished[] = [];
  readonly #owner: string;
  /** Every disk that the node has run on, by name, as it was last unmounted. Backups and damaged disks are not kept. */
  readonly #shelf = new Map<string, DiskImage>();
  /** The name of the node's own disk, while another one is mounted. */
  #own: string | undefined;
  #name: string;
  #disks = 0;
  /** What the running process has heard, and the part of it that a durable write followed. */
  #heard: HeardWrites = new Map();
  #heardDurably: HeardWrites = new Map();
  #epochs: bigint;
  #number = 0;
  #busyUntil = 0;
  #unsynced: Unsynced | undefined;
  #damaged = false;
  #cut = false;
  #failed = false;
  #slowness = 1;
  full = false;
  /** Called in the middle of the next write. */
  midWrite: (() => void) | undefined;

  /** The disk is named after `owner`. Its epochs follow the `earlierStarts`, because an epoch must never recur. */
  constructor(owner: string, timeline: Timeline, random: Random, conditions: DiskConditions, earlierStarts = 0) {
    this.#epochs = BigInt(earlierStarts);
    this.#owner = owner;
    this.#name = `${owner}/0`;
    this.#timeline = timeline;
    this.#random = random;
    this.#conditions = conditions;
  }

  /** What a crash now would certainly leave, by key, if the disk does not lie. */
  get durable(): ReadonlyMap<string, Uint8Array> {
    return this.#durable;
  }

  get cut(): boolean {
    return this.#cut;
  }

  get damaged(): boolean {
    return this.#damaged;
  }

  get swapped(): boolean {
    return this.#own !== undefined;
  }

  /** A write has failed, and the process that made it may not have noticed yet. */
  get failed(): boolean {
    return this.#failed;
  }

  slowDown(times: number): void {
    this.#slowness = times;
    this.#busyUntil = this.#timeline.now;
    for (const write of this.#unfinished) {
      write.completion.task = undefined;
      write.completion = this.#schedule(write.complete);
    }
  }

  damage(): void {
    this.#damaged = this.#durable.size > 0;
  }

  lie(): void {
    this.#unsynced ??= { before: new Map(this.#durable), number: this.#number, batches: [] };
  }

  confess(): void {
    this.#unsynced = undefined;
  }

  forget(kept: number): void {
    invariant(this.#unfinished.length === 0, 'nobody writes to a disk that forgets');
    const { records, number } = this.#without(kept);
    this.#cut ||= number < this.#number;
    this.#number = number;
    this.#heard = this.#heardDurably = new Map();
    this.#replace(records);
  }

  loseWrites(kept: number): void {
    const memory = this.#durable.get(rollbackDetectorKey);
    this.#replace(this.#without(kept).records);
    if (memory) this.#durable.set(rollbackDetectorKey, memory);
  }

  /** What the next process would say of this disk, had it forgotten; undefined if it would forget nothing. */
  stateWithout(kept: number): DiskState | undefined {
    const { records, number } = this.#without(kept);
    const opening = { ...this.#nextEpoch(), recovered: number };
    return number < this.#number ? new RollbackDetector(opening, records.get(rollbackDetectorKey)).standing : undefined;
  }

  /** What the next process on this disk would remember of its peers. */
  detector(): RollbackDetector {
    return new RollbackDetector(this.#nextEpoch(), this.#durable.get(rollbackDetectorKey));
  }

  /** The node hears that a peer's disk holds so many writes. */
  hear({ disk, incarnation }: DiskState, number: number): void {
    if (number <= (this.#heard.get(disk)?.number ?? 0)) return;
    this.#heard = new Map(this.#heard).set(disk, { incarnation, number });
  }

  /** Whether the node heard of a write that this peer's disk lacks, and has written since: then it must refuse the peer. */
  mustRefuse(peer: DiskState): boolean {
    return lacksHeardWrite(this.#heardDurably, peer);
  }

  /** What the next process would say of this disk. */
  standing(): DiskState {
    return this.detector().standing;
  }

  image(): DiskImage {
    const [name, number, heard, cut] = [this.#name, this.#number, this.#heardDurably, this.#cut];
    return { name, records: new Map(this.#durable), number, heard, cut };
  }

  get former(): DiskImage[] {
    return [...this.#shelf.values()].filter(({ name }) => name !== this.#name);
  }

  swap(image: DiskImage | undefined): void {
    if (!this.swapped) this.#shelf.set((this.#own = this.#name), this.image());
    this.#change(image);
  }

  swapBack(): void {
    invariant(this.#own !== undefined, 'a disk is swapped before it is swapped back');
    this.#shelve();
    this.#change(this.#shelf.get(this.#own));
    this.#own = undefined;
  }

  /** The storage port of one process on this disk. */
  mount(process: Process): Storage {
    const opening = this.#nextEpoch();
    this.#epochs++;
    const lastNumber = (): number => this.#number;
    return {
      opening,
      get lastNumber() {
        return lastNumber();
      },
      write: (batch, done) => {
        if (process.alive) this.#write(batch, (error) => process.run(() => done(error)));
      },
      get: (key) => this.#get(key),
      scan: (range) => inTurn(this.range(range)),
      close: () => new Promise((resolve) => void this.#timeline.schedule(this.#busyUntil, resolve)),
    };
  }

  /** The records of a range in key order, with what is being written. Throws `SynodError` `corrupt` if the disk is damaged. */
  range({ from, to }: KeyRange): (readonly [key: string, value: Uint8Array])[] {
    if (this.#damaged) throw new SynodError('corrupt', 'a stored record does not match its checksum');
    const seen = new Map(this.#durable);
    for (const { batch } of this.#unfinished) apply(batch, seen);
    const keys = [...seen.keys()].filter((key) => key >= from && key < to).sort();
    return keys.map((key) => [key, new Uint8Array(seen.get(key)!)] as const);
  }

  /**
   * The process ended: of the unfinished writes a prefix, possibly empty, has reached the disk, each write whole or not
   * at all. Returns how many writes reached it unseen, and how many did not.
   */
  crash(): { readonly survived: number; readonly lost: number } {
    let survived = 0;
    let lost = 0;
    for (const { batch, heard, completion } of this.#unfinished.splice(0)) {
      completion.task = undefined;
      if (lost > 0 || this.#random() >= this.#conditions.survival) lost++;
      else {
        survived++;
        this.#keep(batch, heard);
      }
    }
    this.#busyUntil = this.#timeline.now;
    this.#heard = this.#heardDurably;
    this.midWrite = undefined;
    this.#failed = false;
    return { survived, lost };
  }

  /** Another disk takes its place: this image, or an empty one. */
  lose(image?: DiskImage): void {
    this.#own = undefined;
    this.#shelf.delete(this.#name); // what stands there is older than the disk
    this.#change(image);
  }

  #shelve(): void {
    if (!this.#cut && !this.#damaged) this.#shelf.set(this.#name, this.image());
  }

  /** Mounts an image, or an empty disk. */
  #change(image: DiskImage | undefined): void {
    invariant(this.#unfinished.length === 0, 'nobody writes to a disk that is taken away');
    this.#shelve();
    this.#replace(image?.records ?? new Map());
    this.#name = image?.name ?? `${this.#owner}/${++this.#disks}`;
    this.#number = image?.number ?? 0;
    this.#heard = this.#heardDurably = image?.heard ?? new Map();
    this.#cut = image?.cut ?? false;
    this.#damaged = false;
  }

  /** What was durable before the lie, and of what was confirmed during it a prefix. */
  #without(kept: number): { readonly records: ReadonlyMap<string, Uint8Array>; readonly number: number } {
    if (this.#unsynced === undefined) return { records: new Map(this.#durable), number: this.#number };
    const { before, batches, number } = this.#unsynced;
    const left = batches.slice(0, Math.floor(batches.length * kept));
    const records = new Map(before);
    for (const batch of left) apply(batch, records);
    return { records, number: number + left.length };
  }

  #replace(records: ReadonlyMap<string, Uint8Array>): void {
    this.#durable.clear();
    for (const [key, value] of records) this.#durable.set(key, value);
    this.#unsynced = undefined;
  }

  #keep(batch: readonly StorageWrite[], heard: HeardWrites): void {
    this.#heardDurably = heard;
    apply(batch, this.#durable);
    this.#number++;
    this.#unsynced?.batches.push(batch);
  }

  #nextEpoch(): DiskEpoch {
    return { disk: this.#name, incarnation: this.#epochs + 1n, recovered: this.#number };
  }

  #write(batch: readonly StorageWrite[], done: (error?: Error) => void): void {
    const begin = Math.max(this.#busyUntil, this.#timeline.now);
    const heard = this.#heard;
    const complete = (): void => {
      if (this.full) {
        this.#failed = true;
        return done(new SynodError('storage_failed', 'no space left on the disk'));
      }
      this.#unfinished.shift();
      this.#keep(batch, heard);
      done();
    };
    this.#unfinished.push({ batch, heard, complete, completion: this.#schedule(complete) });
    if (this.midWrite) this.#timeline.schedule((begin + this.#busyUntil) / 2, this.midWrite);
    this.midWrite = undefined;
  }

  /** Writes are made one after the other. */
  #schedule(complete: () => void): Scheduled {
    const begin = Math.max(this.#busyUntil, this.#timeline.now);
    this.#busyUntil = begin + drawFrom(this.#random, this.#conditions.writeMs) * this.#slowness;
    return this.#timeline.schedule(this.#busyUntil, complete);
  }

  #get(key: string): Uint8Array | undefined {
    const value = this.#latest(key);
    return value && new Uint8Array(value);
  }

  #latest(key: string): Uint8Array | undefined {
    for (const { batch } of this.#unfinished.toReversed()) {
      const put = batch.findLast((candidate) => candidate.key === key);
      if (put) return put.value;
    }
    return this.#durable.get(key);
  }
}

function apply(batch: readonly StorageWrite[], records: Map<string, Uint8Array>): void {
  for (const { key, value } of batch) {
    if (value === undefined) records.delete(key);
    else records.set(key, value);
  }
}

async function* inTurn<T>(items: Iterable<T>): AsyncIterable<T> {
  for (const item of items) yield item;
}
