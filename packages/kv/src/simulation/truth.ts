import type { State } from '../store/state.js';
import type { Change } from '../store/revisions.js';

/**
 * The committed history of the store, against which the checks compare. Each revision is taken from the first server to
 * apply it.
 */
export class Truth {
  readonly changes: Change[] = [];
  readonly keys = new Map<string, Change>();
  /** For each lease that has had a key: the index of its last grant or renewal before the latest put under it. */
  readonly usedAfter = new Map<bigint, number | undefined>();
  /** The leases that a leader has ended because their time was up. */
  readonly expired = new Set<bigint>();
  compacted = -1;
  revision = 1;
  level = 1;
  readonly #onDelete: (previous: Change) => void;

  constructor(onDelete: (previous: Change) => void) {
    this.#onDelete = onDelete;
  }

  /** Records the new changes in a server's state. Called after each command that any server applies. */
  applied({ store, leases, level = 1 }: State): void {
    this.level = Math.max(this.level, level);
    this.compacted = Math.max(this.compacted, store.compacted);
    if (store.revision <= this.revision) return;
    for (const change of store.log.slice(store.placeOf(this.revision + 1))) {
      const previous = this.keys.get(change.key);
      this.changes.push(change);
      this.usedAfter.set(change.lease, leases.get(change.lease)?.renewal);
      if (change.version > 0) this.keys.set(change.key, change);
      else if (this.keys.delete(change.key)) this.#onDelete(previous!);
    }
    this.revision = store.revision;
  }

  /** The keys below a prefix at a revision. */
  keysAt(prefix: string, revision: number): Change[] {
    const last = new Map(
      this.changes.filter(({ key, mod }) => key.startsWith(prefix) && mod <= revision).map((each) => [each.key, each]),
    );
    return [...last.values()].filter(({ version }) => version > 0);
  }
}
