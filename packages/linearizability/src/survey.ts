import { endOf, type History, type Instant, type Operation, type Value } from './operation.js';
import { findConflict, type Span } from './zones.js';

/** When the initial value was written: no instant of a history is negative. */
const beforeAll = -1;

/** The zone of one value while its operations are met. */
interface Seen extends Span {
  firstEnd: Instant;
  lastStart: Instant;
  /** Undefined: none was met that happened, or may have. */
  writeStart: Instant | undefined;
}

/**
 * What one pass over a history learns of a key: the zones of its values, without their operations. That acquits a register with
 * unique writes (zones.ts), as nearly all are. Operations are needed only to show a violation, or to search.
 */
export class Survey {
  operations = 0;
  readonly #values = new Map<Value, Seen>();
  #hasUniqueWrites = true;

  constructor(initial: Value) {
    this.#values.set(initial, { value: initial, firstEnd: beforeAll, lastStart: beforeAll, writeStart: beforeAll });
  }

  /** In any order. A write of unknown outcome never ends: unless it is read, it need not stand before anything. */
  add(operation: Operation): void {
    const { f, outcome, value, start } = operation;
    this.operations++;
    if (outcome !== 'ok' && (f === 'read' || outcome === 'fail')) return;
    const end = endOf(operation);
    let seen = this.#values.get(value);
    if (!seen) this.#values.set(value, (seen = { value, firstEnd: end, lastStart: start, writeStart: undefined }));
    seen.firstEnd = end < seen.firstEnd ? end : seen.firstEnd;
    seen.lastStart = start > seen.lastStart ? start : seen.lastStart;
    if (f === 'read') return;
    if (seen.writeStart !== undefined) this.#hasUniqueWrites = false;
    seen.writeStart = start;
  }

  /** True: the register is linearizable. False: it is not, or a value was written twice. */
  get acquits(): boolean {
    if (!this.#hasUniqueWrites) return false;
    const zones = [...this.#values.values()];
    return zones.every(isWrittenInTime) && !findConflict(zones, zones);
  }
}

/** Goes through the operations as they lie in memory, which takes a fraction of the time that key by key does. */
export function surveyKeys(history: History, initial: Value): Map<string, Survey> {
  const surveys = new Map<string, Survey>();
  for (const operation of history) {
    let survey = surveys.get(operation.key);
    if (!survey) surveys.set(operation.key, (survey = new Survey(initial)));
    survey.add(operation);
  }
  return surveys;
}

/** No read of it ended before its write began. */
function isWrittenInTime({ writeStart, firstEnd }: Seen): boolean {
  return writeStart !== undefined && writeStart <= firstEnd;
}
