import { isUtf8 } from 'node:buffer';
import type { Entry, WatchEvent } from '@synod/kv';
import type { KeyRow, LockRow } from '@synod/tui';

/** How much of a key or a value is kept. */
const previewBytes = 256;

interface MirroredKey extends KeyRow {
  /** The whole key as Latin-1, which sorts as its bytes do. */
  readonly id: string;
  readonly createRevision: number;
}

export interface MirroredState {
  /** In the order of their bytes. */
  readonly keys: readonly KeyRow[];
  readonly locks: readonly LockRow[];
  readonly keysPerLease: ReadonlyMap<bigint, number>;
}

/** A copy of a store's keys, with the beginning of each value. It is fed from a watch. */
export class KeyMirror {
  #keys: readonly MirroredKey[] = [];
  /** The changes since the last `state()`; undefined for a deleted key. */
  readonly #changes = new Map<string, MirroredKey | undefined>();
  #state: MirroredState | undefined;

  constructor(entries: readonly Entry[]) {
    for (const entry of entries) this.#put(entry);
  }

  apply({ keyBytes, entry }: WatchEvent): void {
    if (entry) this.#put(entry);
    else this.#changes.set(Buffer.from(keyBytes).toString('latin1'), undefined);
  }

  state(): MirroredState {
    if (this.#state && this.#changes.size === 0) return this.#state;
    const written = [...this.#changes.values()].filter((row) => row !== undefined);
    // The old keys are in order already, so this sort is little more than a merge.
    this.#keys = this.#keys
      .filter(({ id }) => !this.#changes.has(id))
      .concat(written)
      .sort((a, b) => (a.id < b.id ? -1 : 1));
    this.#changes.clear();
    const keysPerLease = new Map<bigint, number>();
    const locks = new Map<string, LockRow>();
    for (const { id, value, lease, createRevision } of this.#keys) {
      if (lease === undefined) continue;
      keysPerLease.set(lease, (keysPerLease.get(lease) ?? 0) + 1);
      // A contender is the key `NAME/LEASE` under that lease, and the oldest one holds the lock.
      const suffix = `/${lease.toString(16)}`;
      if (!id.endsWith(suffix)) continue;
      const name = id.slice(0, -suffix.length);
      const lock = locks.get(name);
      const own = { name: preview(Buffer.from(name, 'latin1')), holder: value, lease, token: createRevision };
      locks.set(name, { ...(lock && lock.token < createRevision ? lock : own), waiters: lock ? lock.waiters + 1 : 0 });
    }
    return (this.#state = { keys: this.#keys, locks: [...locks.values()], keysPerLease });
  }

  #put({ keyBytes, bytes, createRevision, modRevision, lease }: Entry): void {
    const [id, key, value] = [Buffer.from(keyBytes).toString('latin1'), preview(keyBytes), preview(bytes)];
    this.#changes.set(id, { id, key, value, bytes: bytes.length, createRevision, modRevision, lease });
  }
}

/** The beginning as text. If the bytes are not UTF-8, all but printable ASCII are written as `\xNN`. */
function preview(bytes: Uint8Array): string {
  const head = Buffer.from(bytes.subarray(0, previewBytes));
  const escape = (char: string): string => `\\x${char.charCodeAt(0).toString(16).padStart(2, '0')}`;
  const text = isUtf8(bytes) ? head.toString() : head.toString('latin1').replace(/[^ -~]/g, escape);
  return bytes.length > previewBytes ? `${text.replace(/\ufffd$/, '')}…` : text;
}
