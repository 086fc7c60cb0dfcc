// A registration puts its client's own last value back after a delete. The store does not say who has written a value,
// so the client shows its writes to its registrations.
import { includes, spanOf, type pb } from '../../protocol/protocol.js';
import { revisionOf } from '../../protocol/requests.js';

/** A put or a delete, as a request of its own or as a step of a transaction. */
type Step = pb.RequestOp['request'];

/** The steps that the store has confirmed, and their revision. */
interface Written {
  readonly steps: readonly Step[];
  readonly revision: number;
}

/** The last value that a client has given to a key which it has registered. */
export class OwnValue {
  readonly key: string;
  readonly #registered: Buffer;
  readonly #isOwnLease: (id: bigint) => boolean;
  #value: Buffer;
  #writtenAt = 0;
  /**
   * The revision at which the registration last took a new value from the store, whoever wrote it. `restored` resets it
   * to 0.
   */
  #changedAt = 0;
  #settled: Promise<void> = Promise.resolve();

  constructor(key: Buffer, registered: Buffer, isOwnLease: (id: bigint) => boolean) {
    this.key = key.toString('latin1');
    this.#registered = registered;
    this.#value = registered;
    this.#isOwnLease = isOwnLease;
  }

  get value(): Buffer {
    return this.#value;
  }

  /**
   * Resolves when the writes that were passed to `follow` so far have ended. The registration waits for this, because
   * the watch event of a write can arrive before its response.
   */
  get settled(): Promise<void> {
    return this.#settled;
  }

  /** Whether the key was seen to get a value after the client's last write. */
  get isOverridden(): boolean {
    return this.#changedAt > this.#writtenAt;
  }

  changed(revision: number): void {
    this.#changedAt = revision;
  }

  /** Resets `isOverridden`. Called when the registration chooses this client's value to put a missing key back. */
  restored(): void {
    this.#changedAt = 0;
  }

  /**
   * Tracks a write of this client, and takes its value once it is confirmed. `written` resolves to undefined if the
   * write has failed.
   */
  follow(written: Promise<Written | undefined>): void {
    this.#settled = this.#settled.then(async () => {
      const { steps = [], revision = 0 } = (await written) ?? {};
      for (const step of steps) this.#take(step, revision);
    });
  }

  #take(step: Step, revision: number): void {
    if (!touches(step, this.key) || revision < this.#writtenAt) return;
    if (step?.$case === 'requestPut') {
      const { value, lease } = step.value;
      // A put under another lease hands the key to a new owner, so its value is not this registration's.
      if (lease === 0n || this.#isOwnLease(lease)) this.#set(value, revision);
      return;
    }
    // This client has deleted the key. If the deleted value was its own, go back to the value given to `register`. If
    // it was another client's, keep this client's last value.
    if (!this.isOverridden) this.#set(this.#registered, revision);
  }

  #set(value: Buffer, revision: number): void {
    this.#value = value;
    this.#writtenAt = revision;
  }
}

/** Passes a client's writes to the `OwnValue` of each key that the client has registered. */
export class OwnValues {
  readonly #byKey = new Map<string, Set<OwnValue>>();

  /** Starts tracking the client's writes to a registered key. Returns a function that stops it. */
  add(own: OwnValue): () => void {
    const ofKey = this.#byKey.get(own.key) ?? new Set();
    this.#byKey.set(own.key, ofKey);
    ofKey.add(own);
    return () => {
      ofKey.delete(own);
      if (ofKey.size === 0) this.#byKey.delete(own.key);
    };
  }

  has(key: Buffer): boolean {
    return this.#byKey.size > 0 && this.#byKey.has(key.toString('latin1'));
  }

  /** Tells the affected registrations that the application has begun a put or a delete. */
  noteWrite(step: Step, response: Promise<Pick<pb.PutResponse, 'header'>>): void {
    this.#note([step], response, () => [step]);
  }

  /** Tells the affected registrations that the application has begun a transaction. */
  noteTransaction({ success, failure }: pb.TxnRequest, response: Promise<pb.TxnResponse>): void {
    if (this.#byKey.size === 0) return;
    const stepsOf = (operations: readonly pb.RequestOp[]): Step[] => operations.map(({ request }) => request);
    this.#note(stepsOf([...success, ...failure]), response, ({ succeeded }) => stepsOf(succeeded ? success : failure));
  }

  #note<R extends Pick<pb.PutResponse, 'header'>>(
    possible: readonly Step[],
    response: Promise<R>,
    stepsTaken: (response: R) => Step[],
  ): void {
    if (this.#byKey.size === 0) return;
    const touched = new Set(possible.flatMap((step) => this.#touchedBy(step)));
    if (touched.size === 0) return;
    const written = response.then(
      (confirmed) => ({ steps: stepsTaken(confirmed), revision: revisionOf(confirmed) }),
      () => undefined,
    );
    for (const own of touched) own.follow(written);
  }

  #touchedBy(step: Step): OwnValue[] {
    if (step?.$case !== 'requestPut' && step?.$case !== 'requestDeleteRange') return [];
    const isRange = step.$case === 'requestDeleteRange' && step.value.rangeEnd.length > 0;
    const keys = isRange ? [...this.#byKey.keys()] : [step.value.key.toString('latin1')];
    return keys.filter((key) => touches(step, key)).flatMap((key) => [...(this.#byKey.get(key) ?? [])]);
  }
}

function touches(step: Step, key: string): boolean {
  if (step?.$case === 'requestPut') return step.value.key.toString('latin1') === key;
  return step?.$case === 'requestDeleteRange' && includes(spanOf(step.value), key);
}
