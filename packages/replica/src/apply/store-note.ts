import type { SavedLibraryState } from '../encoding/saved-library-state.js';
import type { VersionTag } from '../encoding/version-tag.js';
import type { Ports } from '../ports/ports.js';

/** Metadata about the store as a whole. An earlier release that rewrites it preserves fields that it does not know. */
export interface StoreNoteFields {
  /** The version of the commands and snapshots that name none, because an earlier release wrote them. */
  readonly unnamed?: VersionTag;
  /**
   * The option `after` when this record was created, if it was above 0 and the store had recorded no outcomes yet. The
   * blocks up to that height were skipped, so it is unknown which of their commands first threw.
   */
  readonly skipped?: number | undefined;
  /** A value of `after` that was found not to belong to this log. */
  readonly foreignAfter?: number | undefined;
  readonly library?: SavedLibraryState;
}

/**
 * The store's metadata record. The log can keep a note beside each block, and this is the note at the unused height 0.
 */
export class StoreNote {
  readonly isNew: boolean;
  fields: StoreNoteFields;
  readonly #ports: Ports;

  constructor(ports: Ports) {
    const stored = ports.context.log.note(0);
    this.#ports = ports;
    this.isNew = stored === undefined;
    this.fields = JSON.parse(stored ?? '{}') as StoreNoteFields;
  }

  /** The fields as JSON, which the log's first step stores (see `MultiOptions.storeNote`). */
  get text(): string {
    return JSON.stringify(this.fields);
  }

  /** Changes fields in memory only. Use this during recovery, after which the log's first step stores them. */
  prepare(changes: StoreNoteFields): void {
    this.fields = { ...this.fields, ...changes };
  }

  /** Changes fields, and queues the record for the next write to disk. */
  write(changes: StoreNoteFields): void {
    this.prepare(changes);
    this.#ports.invoke({ type: 'note', height: 0, text: this.text });
  }
}
