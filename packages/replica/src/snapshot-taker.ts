import { SynodError } from '@synod/kernel';
import type { Head } from '@synod/paxos/multi';
import type { Ports } from './ports.js';
import type { StateMachine } from './provenance.js';
import type { Outcome } from './results.js';
import { SnapshotWriter, type SnapshotFunction } from './snapshot-writer.js';
import { tagOf, type VersionTag } from './version-tag.js';
import type { Versions } from './versions.js';

/** Without `snapshotEvery`, the log grows by at least this much between snapshots. */
const leastLogBytes = 4 << 20;
/**
 * While states differ, the log is kept up to this size. A peer that was down can then go on with its own state, which may be
 * the only right one, where it would otherwise have to take a snapshot.
 */
const disputedLogBytes = 256 << 20;

type Machine = Pick<StateMachine<never>, 'snapshot' | 'snapshotEvery' | 'chunkBytes'> & {
  readonly earlierVersions?: readonly Pick<StateMachine<never>, 'version' | 'snapshot'>[] | undefined;
};

interface Owner {
  /** The library's part of a snapshot of the present state. */
  prelude(version: VersionTag): Uint8Array;
  /** The state may change again. */
  onRead(): void;
  /** Another snapshot may be taken. */
  onEnd(): void;
}

/** A caller of `takeSnapshot`, and the height that its snapshot must include. */
interface Request {
  readonly height: number;
  readonly done: (outcome: Outcome) => void;
}

/** Decides when a snapshot is taken, and by which version. It takes one at a time. */
export class SnapshotTaker {
  readonly #ports: Ports;
  readonly #machine: Machine;
  readonly #versions: Versions;
  readonly #owner: Owner;
  /**
   * A block is applied before its commit is written. A durable state whose `apply` skips may therefore include the block that
   * was only accepted at the start, and a snapshot before that block would hold more than it says.
   */
  readonly #mayIncludeUpTo: number;
  #writer: SnapshotWriter | undefined;
  #requests: Request[] = [];
  /** The index at the last snapshot, and how many bytes of blocks have followed. */
  #index = 0;
  #logBytes = 0;

  constructor(ports: Ports, machine: Machine, versions: Versions, owner: Owner) {
    this.#ports = ports;
    this.#machine = machine;
    this.#versions = versions;
    this.#owner = owner;
    this.#mayIncludeUpTo = ports.context.log.accepted?.block.height ?? 0;
  }

  addBytes(bytes: number): void {
    this.#logBytes += bytes;
  }

  restored({ index }: Head): void {
    this.#index = index;
    this.#logBytes = 0;
  }

  request(height: number, done: Request['done']): void {
    this.#requests.push({ height, done });
  }

  /** Also answers the requests that need no snapshot, or cannot get one. */
  isDue({ height, index }: Head, isDisputed: boolean): boolean {
    if (this.#writer) return false;
    if (this.#requests.length > 0) this.#answerRequests();
    if (!this.#function) return false;
    if (this.#requests.length > 0) return true;
    if (height < this.#mayIncludeUpTo) return false;
    if (isDisputed && this.#logBytes < disputedLogBytes) return false;
    const { snapshotEvery } = this.#machine;
    if (snapshotEvery !== undefined) return index - this.#index >= snapshotEvery;
    return this.#logBytes >= Math.max(leastLogBytes, this.#ports.context.snapshots.current?.bytes ?? 0);
  }

  /** Nothing may be applied until `onRead`. */
  take(head: Head): void {
    this.restored(head);
    this.#writer = new SnapshotWriter(this.#ports, {
      snapshot: this.#function!,
      head,
      prelude: this.#owner.prelude(this.#versions.common),
      chunkBytes: this.#machine.chunkBytes ?? 512 << 10,
      onRead: () => this.#owner.onRead(),
      onEnd: (failure) => {
        this.#writer = undefined;
        this.#answer(this.#storedHeight, { threw: false, value: undefined });
        if (failure) this.#answer(head.height, { threw: true, value: failure.error });
        this.#owner.onEnd();
      },
    });
    this.#writer.start();
  }

  cancel(): void {
    this.#writer?.cancel();
  }

  /** Until the switch, older servers must be able to restore every snapshot, and so must this one after a rollback. */
  get #function(): SnapshotFunction | undefined {
    if (!this.#versions.isWaiting) return this.#machine.snapshot;
    const { inForce } = this.#versions.history;
    return this.#machine.earlierVersions?.find(({ version }) => tagOf(version) === inForce)?.snapshot;
  }

  get #storedHeight(): number {
    return this.#ports.context.snapshots.current?.head.height ?? 0;
  }

  #answerRequests(): void {
    if (this.#function) return this.#answer(this.#storedHeight, { threw: false, value: undefined });
    const problem = this.#versions.isWaiting
      ? `earlierVersions: the version in force has no \`snapshot\`, and ${this.#versions.problem}`
      : 'snapshot: is missing, so this server takes no snapshots';
    this.#answer(Infinity, { threw: true, value: new SynodError('config', problem) });
  }

  /** Answers the requests up to a height. */
  #answer(height: number, outcome: Outcome): void {
    const due = this.#requests.filter((request) => request.height <= height);
    this.#requests = this.#requests.filter((request) => request.height > height);
    for (const { done } of due) done(outcome);
  }
}
