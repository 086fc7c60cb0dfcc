import type { SavedLibraryState } from '../encoding/saved-library-state.js';
import type { VersionTag } from '../encoding/version-tag.js';
import type { Ports } from '../ports/ports.js';

/** What a store notes about itself. Earlier releases keep the fields that they do not know. */
export interface StoreNoteFields {
  /** The version of the commands and snapshots that name none, because an earlier release wrote them. */
  readonly unnamed?: VersionTag;
  /** The `after` of the store's first start. */
  readonly skipped?: number | undefined;
  /** A value of `after` that was found not to belong to this log. */
  readonly foreignAfter?: number | undefined;
  readonly library?: SavedLibraryState;
}

/** The note of block 0, which is about the store as a whole. */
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

  /** See `MultiOptions.storeNote`. */
  get text(): string {
    return JSON.stringify(this.fields);
  }

  /** Changes fields during the recovery. The machine's first step stores them. */
  prepare(changes: StoreNoteFields): void {
    this.fields = { ...this.fields, ...changes };
  }

  /** Changes fields with the next write. */
  write(changes: StoreNoteFields): void {
    this.prepare(changes);
    this.#ports.invoke({ type: 'note', height: 0, text: this.text });
  }
}
