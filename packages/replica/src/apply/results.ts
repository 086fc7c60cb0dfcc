// Computes and remembers the outcomes of commands. The outcomes of the latest commands with an id are kept, so that a
// repeat of such an id is not applied again, and gets the first outcome if this server knows it.
import { isNativeError } from 'node:util/types';
import { Fifo, SynodError } from '@synod/kernel';
import type { Decoded } from '../encoding/commands.js';
import { readPrelude, writePrelude, type Prelude, type Primitive } from '../encoding/prelude.js';
import type { SavedLibraryState } from '../encoding/saved-library-state.js';
import { deserializePortably, isPortable, serializePortably } from '../encoding/serializer.js';
import type { VersionTag } from '../encoding/version-tag.js';
import { HaltError } from '../halt-error.js';
import type { ExactOptions, FullPosition } from '../options.js';
import type { Outcome } from '../ports/state-machine.js';
import { isPromise } from '../snapshots/snapshot-writer.js';

/** How many ids are remembered. Every server must forget the same ones, so this is not an option. */
const window = 100_000;

/** Decodes and applies one command of a batch. Anything thrown becomes its outcome, but a `HaltError` is rethrown. */
export function applyCommand<Command>(
  { apply, codec }: Pick<ExactOptions<Command, unknown>, 'apply' | 'codec'>,
  command: Decoded<Command>['command'],
  at: number,
  position: FullPosition,
): Outcome {
  try {
    const value = apply(command(at, codec), position);
    if (!isPromise(value)) return { threw: false, value };
    value.then(undefined, () => {}); // unhandled, a rejection would end every server, at every start
    const message = '`apply` returned a promise: it must be done when it returns';
    throw new SynodError('invalid_argument', message, { definite: false });
  } catch (error) {
    if (error instanceof HaltError) throw error;
    return { threw: true, value: error };
  }
}

/**
 * A copy of an outcome, in a form that is cheap to keep and to put into a snapshot. A result that is a `Primitive`
 * other than a string is kept as it is. Any other outcome becomes a string whose first character gives its kind: `s` a
 * string, `v` a serialised result, `t` a thrown value, `e` the fields of a thrown error, `?` not known.
 */
type Stored = Primitive;

/** Maps each of the latest command ids to the outcome of the first command with that id. Snapshots include this map. */
export class Results {
  #ids = new Fifo<string>();
  #stored = new Map<string, Stored>();

  /**
   * Remembers a command id, whose outcome is unknown until `set` is called. Returns false if the id is already known.
   */
  add(id: string): boolean {
    if (this.#stored.has(id)) return false;
    this.#stored.set(id, '?');
    this.#ids.push(id);
    return true;
  }

  set(id: string, outcome: Outcome): void {
    this.#stored.set(id, store(outcome));
  }

  /** A fresh copy of the first outcome, or an error that says that it is not known. */
  get(id: string | undefined): Outcome {
    const stored = id !== undefined && this.#stored.has(id) ? this.#stored.get(id) : '?';
    if (typeof stored !== 'string') return { threw: false, value: stored };
    const [kind, rest] = [stored[0], stored.slice(1)];
    if (kind === 's') return { threw: false, value: rest };
    if (kind === '?') return unknownOutcome();
    let value: unknown;
    try {
      value = deserializePortably(Buffer.from(rest, 'latin1'));
    } catch {
      return unknownOutcome(); // the result came in a snapshot, in another runtime's format
    }
    return { threw: kind !== 'v', value: kind === 'e' ? Object.assign(new Error(), value) : value };
  }

  /** Forgets the oldest ids. Called between blocks. */
  trim(): void {
    while (this.#ids.length > window) this.#stored.delete(this.#ids.shift()!);
  }

  /** Encodes the remembered results, the version and the library's state as the first part of a snapshot. */
  save(version: VersionTag = null, library?: SavedLibraryState): Uint8Array {
    return writePrelude({ results: portableOf(this.#stored), version, library });
  }

  /**
   * Replaces the results with those that `save` has encoded, and returns the version and library state stored with
   * them.
   */
  load(saved: Uint8Array): Omit<Prelude, 'results'> {
    const { results, version, library } = readPrelude(saved);
    this.#stored = results;
    this.#ids = new Fifo();
    for (const id of this.#stored.keys()) this.#ids.push(id);
    return { version, library };
  }
}

function unknownOutcome(): Outcome {
  const message = 'the command was applied, but its result is not known on this server';
  const error = new SynodError('unavailable', message, { definite: false });
  return { threw: true, value: Object.assign(error, { wasApplied: true }) };
}

/** Returns the results for a snapshot. Those in Bun's format are marked as unknown, because Node cannot read them. */
function portableOf(results: Map<string, Stored>): Map<string, Stored> {
  if (isPortable(serializePortably(null))) return results;
  const portable = new Map(results);
  for (const [id, stored] of results) {
    if (typeof stored !== 'string' || stored.startsWith('s')) continue;
    if (!isPortable(Buffer.from(stored.slice(1), 'latin1'))) portable.set(id, '?');
  }
  return portable;
}

function store({ threw, value }: Outcome): Stored {
  if (!threw && typeof value === 'string') return `s${value}`;
  if (!threw && (value === null || !['object', 'function', 'symbol'].includes(typeof value))) return value as Stored;
  try {
    if (!threw || !isNativeError(value)) return (threw ? 't' : 'v') + serializePortably(value).toString('latin1');
    return `e${serializePortably({ ...value, name: value.name, message: value.message }).toString('latin1')}`;
  } catch {
    return '?'; // the value holds something that cannot be copied, such as a function
  }
}
