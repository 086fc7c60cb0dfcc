import { invariant } from '@synod/kernel';
import { checkHistory, type Operation } from '@synod/linearizability';
import { isLaterTag, type Tag } from '../timestamp.js';

export interface Recorded {
  readonly kind: 'read' | 'write';
  readonly key: string;
  readonly begin: number;
  /** The highest tag that any operation on this key had ended with when this one began. */
  readonly floor: Tag | undefined;
  value: string | null;
  end: number | undefined;
  tag: Tag | undefined;
}

/** The requests and answers of all clients, in one total order of events. */
export class RegisterHistory {
  readonly #operations = new Set<Recorded>();
  readonly #highest = new Map<string, Tag>();
  #events = 0;

  /** How many operations have succeeded. Those that were answered with an error do not count. */
  get answered(): number {
    return [...this.#operations].filter(({ end }) => end !== undefined).length;
  }

  /** Records the start of an operation. For a write, `value` must be unique among the writes of that key. */
  begin(kind: 'read' | 'write', key: string, value: string | null = null): Recorded {
    const floor = this.#highest.get(key);
    const operation: Recorded = { kind, key, begin: ++this.#events, floor, value, end: undefined, tag: undefined };
    this.#operations.add(operation);
    return operation;
  }

  /**
   * Records the result of an operation, and checks its tag against those of the operations that ended before it began.
   * Throws if a read's tag is lower, or a write's tag is not higher.
   */
  end(operation: Recorded, tag: Tag | undefined, value = operation.value): void {
    operation.end = ++this.#events;
    operation.tag = tag;
    operation.value = value;
    const { kind, key, floor } = operation;
    const rises = kind === 'write' ? isLaterTag(tag, floor) : !isLaterTag(floor, tag);
    invariant(rises, `${kind} of ${key} has tag ${show(tag)} after ${show(floor)} was seen`);
    if (tag && isLaterTag(tag, this.#highest.get(key))) this.#highest.set(key, tag);
  }

  /** Removes an operation that certainly had no effect. */
  forget(operation: Recorded): void {
    this.#operations.delete(operation);
  }

  /**
   * Throws unless the history of every register is linearizable. An unanswered operation may or may not have taken
   * effect.
   */
  check(): void {
    const { keys } = checkHistory(
      [...this.#operations].map(({ kind, key, value, begin, end }, process): Operation => {
        return { process, f: kind, key, value, outcome: end === undefined ? 'info' : 'ok', start: begin, end };
      }),
    );
    const violated = keys.find(({ verdict }) => verdict !== 'linearizable');
    invariant(!violated, `${violated?.key} is not linearizable\n${violated?.explanation}`);
  }
}

function show(tag: Tag | undefined): string {
  return tag ? `(${tag.join(' ')})` : 'none';
}
