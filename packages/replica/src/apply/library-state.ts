// The state that the library itself derives from the log: the active version, and the comparison of states.
//
// This state is saved in the store's metadata record (`StoreNote`) about once a second while commands arrive, and in
// the snapshots that a server takes. So it has a height of its own, and ignores the blocks up to that height, even if
// the application's state is replayed from further back or starts further on.
import type { Batch, Block } from '@synod/paxos/multi';
import { Comparer, type ComparedMachine } from '../comparison/comparer.js';
import type { Decoded } from '../encoding/commands.js';
import type { Notice, NoticePort } from '../encoding/notices.js';
import type { SavedLibraryState } from '../encoding/saved-library-state.js';
import type { VersionTag } from '../encoding/version-tag.js';
import type { Host } from '../ports/library-host.js';
import type { Ports } from '../ports/ports.js';
import { Versions, type PeerVersions, type VersionedMachine } from '../versions/versions.js';
import type { StoreNote } from './store-note.js';

export interface LibraryOwner extends NoticePort {
  /** Whether the server is live, and the application's state is at the head of this server's committed log. */
  isAtHead(): boolean;
  readonly peerVersions: PeerVersions | undefined;
  /** Called when the active version or the divergence status has changed, and when the server has caught up. */
  onChange(): void;
}

/** The parts of a decoded batch that `LibraryState` needs. */
type ReadBatch = Pick<Decoded<never>, 'version' | 'notice'> & { readonly batch: Batch };

/** Passes each block to `Versions` and `Comparer`, and saves the state of both. */
export class LibraryState implements Host {
  /** The height of the last block that the library's state includes. */
  height: number;
  isLive = false;
  hasEnded = false;
  hasLatestLog = false;
  readonly comparer: Comparer;
  readonly versions: Versions;
  readonly #ports: Ports;
  readonly #note: StoreNote;
  readonly #owner: LibraryOwner;
  /** The first height of the cluster's log that this server has learned. Reaching it sets `hasLatestLog`. */
  #catchUpTo: number | undefined;
  #hasAsked = false;

  constructor(ports: Ports, machine: ComparedMachine & VersionedMachine, note: StoreNote, owner: LibraryOwner) {
    const saved = note.fields.library;
    this.#ports = ports;
    this.#note = note;
    this.#owner = owner;
    this.height = saved?.height ?? 0;
    this.versions = new Versions(ports, machine, this, owner.peerVersions, saved?.versions);
    this.comparer = new Comparer(ports, machine, this, saved?.comparison);
    // Store the comparer's state with the first write. The comparer has just noted the blocks that may have been
    // applied before this start without a record of their outcomes, and the next start must know those blocks too.
    note.prepare({ library: this.saved });
  }

  get saved(): SavedLibraryState {
    return { height: this.height, versions: this.versions.history, comparison: this.comparer.saved };
  }

  get isAtHead(): boolean {
    return this.#owner.isAtHead();
  }

  goLive(): void {
    this.isLive = true;
    this.comparer.goLive();
    this.versions.goLive();
  }

  end(): void {
    this.isLive = false;
    this.hasEnded = true;
    this.comparer.end();
    this.versions.end();
  }

  /**
   * Call this before a block is applied. Saves the library's state if the block begins a new digest period, which
   * happens about once a second (see `Periods`).
   */
  beforeBlock(block: Block): void {
    if (block.height <= this.height) return;
    const hasPeriodEnded = this.comparer.beforeBlock(block);
    if (hasPeriodEnded) this.save();
  }

  /**
   * Updates the versions and the comparison from the next applied block. `places` lists the positions, within the
   * block, of the commands that threw when they were first applied.
   */
  afterBlock(block: Block, batches: readonly ReadBatch[], places: readonly number[]): void {
    const { height } = block;
    const { history } = this.versions;
    let hasReport = false;
    this.height = height;
    this.comparer.addBlock(block, places);
    for (const { batch, version = this.#note.fields.unnamed ?? null, notice } of batches) {
      if (batch.count > 0) this.versions.seeCommands(version);
      if (notice?.type === 'switch') this.versions.seeSwitch(notice, version);
      if (notice?.type !== 'report') continue;
      this.comparer.hear(batch.origin, notice.report, height);
      hasReport = true;
    }
    this.#checkLatestLog();
    if (hasReport || block.members) this.comparer.review();
    if (this.versions.history !== history) this.#versionChanged();
  }

  /**
   * Called when `acceptChangedOutcomes` has replaced an outcome of the block at `height`. Withdraws the old outcomes
   * from the comparison between servers, and saves that together with the new outcome.
   */
  acceptChange(height: number): void {
    this.comparer.acceptChange(height);
    this.save();
    this.comparer.review();
  }

  /**
   * Moves the library's state forward to the height of a snapshot.
   *
   * @param saved - The library's state in the snapshot. Undefined if the snapshot holds none.
   * @param isRestored - True if the snapshot has replaced the application's state, and false if that state already
   *   included it.
   */
  skipTo(height: number, version: VersionTag, saved: SavedLibraryState | undefined, isRestored: boolean): void {
    if (height <= this.height) return;
    this.height = height;
    this.versions.history = saved?.versions ?? { inForce: version, past: [] };
    this.comparer.skipTo(height, saved?.comparison, isRestored);
    this.#checkLatestLog();
    this.comparer.review();
    this.#versionChanged();
  }

  /**
   * Notes a height that the cluster's log has had since this server started. The first one is the goal of catching up.
   */
  learnHeight(height: number): void {
    this.#catchUpTo ??= height;
    this.#checkLatestLog();
  }

  catchUp(): void {
    if (this.#catchUpTo !== undefined || this.#hasAsked) return;
    this.#hasAsked = true;
    this.#ports.invoke({ type: 'sync' }, (result) => {
      if (result.type === 'done') this.learnHeight(result.height);
    });
  }

  announce(notice: Notice, done: () => void, version = this.versions.common): (() => void) | undefined {
    return this.#owner.announce(notice, version, done);
  }

  save(): void {
    this.#note.write({ library: this.saved });
  }

  onChange(): void {
    this.#owner.onChange();
  }

  #checkLatestLog(): void {
    if (this.hasLatestLog || this.hasEnded || this.height < (this.#catchUpTo ?? Infinity)) return;
    this.hasLatestLog = true;
    this.comparer.review();
    this.versions.review();
    this.onChange();
  }

  #versionChanged(): void {
    this.save();
    this.versions.review();
    this.onChange();
  }
}
