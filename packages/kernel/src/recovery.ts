import { SynodError } from './errors.js';
import { ChurnMap } from './collections/churn-map.js';
import type { Machine, Protocol } from './machine.js';
import type { Clock, MachineBuilder, MachineDefinition, RecordCodec, RecordReader, Storage } from './ports.js';
import { historyRecord } from './disk/cluster-claims.js';
import { rollbackDetectorKey } from './disk/rollback-detector.js';

/** What a {@link Recovery} needs. */
export interface RecoveryOptions<P extends Protocol> {
  readonly definition: MachineDefinition<P>;
  readonly storage: Pick<Storage, 'get'>;
  readonly clock: Pick<Clock, 'now'>;
}

/**
 * Rebuilds a machine from storage. Afterwards it serves as that machine's {@link RecordReader}, which also sees records
 * that are not written yet.
 */
export class Recovery<P extends Protocol> implements RecordReader<P['record']> {
  /** What is to be written next. */
  readonly unwritten = new ChurnMap<string, P['record'] | undefined>();
  readonly #codec: RecordCodec<P['record']>;
  readonly #storage: Pick<Storage, 'get'>;
  readonly #builder: MachineBuilder<P>;

  constructor({ definition, storage, clock }: RecoveryOptions<P>) {
    this.#codec = definition.codec;
    this.#storage = storage;
    this.#builder = definition.recover(this, clock.now());
  }

  /** Receives one stored entry of the range `definition.live`, in key order. Throws `SynodError` `corrupt`. */
  take(key: string, bytes: Uint8Array): void {
    if (key !== rollbackDetectorKey && key !== historyRecord.key)
      this.#builder.add(key, this.#codec.decode(key, bytes));
  }

  /** Returns the machine. Call it once, after the last entry. */
  machine(): Machine<P> {
    return this.#builder.build();
  }

  get(key: string): P['record'] | undefined {
    if (this.unwritten.has(key)) return this.unwritten.get(key);
    const bytes = this.#storage.get(key);
    return bytes === undefined ? undefined : this.#codec.decode(key, bytes);
  }
}

/** Returns the recovery for new storage. Throws `SynodError` `invalid_argument` if the storage holds earlier writes. */
export function fromNothing<P extends Protocol>(
  options: RecoveryOptions<P> & { readonly storage: Pick<Storage, 'opening'> },
): Recovery<P> {
  const { recovered } = options.storage.opening;
  if (recovered === 0) return new Recovery(options);
  const message = `this storage holds ${recovered} writes from an earlier run: open it with NodeLoop.open`;
  throw new SynodError('invalid_argument', message);
}
