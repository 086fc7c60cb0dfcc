// Checks that the application's state and functions belong to this log.
//
// The option `after` gives the last block that the application's saved state includes. If the cluster's log is shorter,
// that state comes from another cluster, or from before a backup was restored. Also, each command must be applied by
// the version that its batch names, so that all servers switch at one height, whichever snapshot they start from.
import { SynodError } from '@synod/kernel';
import { tagOf, type VersionTag } from '../encoding/version-tag.js';
import type { Ports } from '../ports/ports.js';
import type { Reader, StateMachine } from '../ports/state-machine.js';
import type { StoreNote } from './store-note.js';

/** Refuses a saved state that belongs to another log, and finds the right version's functions for stored data. */
export class Provenance<Command> {
  /** The error to report if the application's saved state (the option `after`) does not belong to this log. */
  mismatch: SynodError | undefined;
  readonly #ports: Ports;
  readonly #after: number;
  readonly #readers: ReadonlyMap<VersionTag, Reader<Command>>;
  readonly #oldest: VersionTag;
  readonly #note: StoreNote;

  constructor(ports: Ports, machine: StateMachine<Command>, note: StoreNote) {
    const { after = 0 } = machine;
    const { log, identity } = ports.context;
    this.#ports = ports;
    this.#after = after;
    this.#readers = readersOf(machine);
    const oldest = machine.earlierVersions?.[0] ?? machine;
    this.#oldest = tagOf(oldest.version);
    this.#note = note;
    if (note.isNew)
      note.prepare({ unnamed: this.#oldest, skipped: log.applied === 0 && after > 0 ? after : undefined });
    const { height } = log.head;
    if (identity.isNew && height > 0 && after > height) {
      // An initial member's disk that has blocks but is not admitted yet was just restored from a backup. It holds the
      // cluster's whole log, so a state that claims more blocks cannot belong to it.
      this.mismatch = this.#beyond(height);
    } else if (after === note.fields.foreignAfter) {
      // An earlier start has refused this state. The log may have grown past it since, which does not make it fit.
      this.mismatch = this.#beyond(undefined);
    } else {
      note.prepare({ foreignAfter: undefined });
    }
  }

  /** The height up to which the option `after` skipped blocks before this store recorded which commands threw, or 0. */
  get unrecordedUpTo(): number {
    return this.#note.fields.skipped ?? 0;
  }

  /**
   * Returns the application's version for a command or a snapshot, given the version that is stored in it (`named`).
   * Releases of Synod up to 0.2.0 stored none. Their data counts as the oldest version that the options listed when
   * this store's metadata record was created.
   */
  versionOf(named: VersionTag | undefined): VersionTag {
    return named === undefined ? (this.#note.fields.unnamed ?? null) : named;
  }

  /**
   * Checks the option `after` against `height`, the height of the cluster's log. Returns true when that first shows the
   * state to be ahead of the log. The refusal is then logged and stored, so that later starts refuse the state too.
   */
  refutes(height: number): boolean {
    if (this.mismatch || height >= this.#after) return false;
    this.mismatch = this.#beyond(height);
    this.#note.write({ foreignAfter: this.#after });
    this.#ports.invoke({ type: 'flush' });
    this.#ports.report('error', 'state-refused', this.mismatch.message);
    return true;
  }

  /**
   * Returns the functions of a version. Throws `SynodError` `config` if the options lack them. `what` describes the
   * block or snapshot for the error message.
   */
  reader(named: VersionTag | undefined, what: () => string): Reader<Command> {
    const tag = this.versionOf(named);
    const reader = this.#readers.get(tag);
    // Data that names no version must be read by the oldest version in the options. A server that joins with the same
    // options will assume that version, and all servers must use the same code.
    if (reader && (named !== undefined || tag === this.#oldest)) return reader;
    const origin = tag === null ? 'without a version' : `by version ${tag}`;
    const version = tag ?? 'undefined';
    throw new SynodError(
      'config',
      `version: ${what()} was written ${origin}, and must be read by the same code on every server. Start with that ` +
        `version again, or pass \`earlierVersions: [{ version: ${version}, apply, restore }]\` with its functions, oldest first`,
    );
  }

  #beyond(height: number | undefined): SynodError {
    const log = height === undefined ? 'the log had not reached it' : `the log ends at block ${height}`;
    const message = `after: the state claims to include block ${this.#after}, but ${log}: the state does not belong to this log`;
    const advice =
      'Move the state aside, and start with an empty one or with a backup of it that is older than the log';
    return new SynodError('config', `${message}. ${advice}`, { definite: false });
  }
}

/** The functions of each version. An earlier version shares the present `restore` and `codec` unless it has its own. */
function readersOf<Command>(machine: StateMachine<Command>): Map<VersionTag, Reader<Command>> {
  const readers = new Map<VersionTag, Reader<Command>>();
  for (const earlier of machine.earlierVersions ?? []) {
    const { version, apply, restore = machine.restore, codec = machine.codec } = earlier;
    readers.set(tagOf(version), { apply, restore, codec });
  }
  readers.set(tagOf(machine.version), machine);
  return readers;
}
