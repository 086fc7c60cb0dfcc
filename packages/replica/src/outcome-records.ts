import { ByteReader, SynodError, type MachineDefinition, type Put, type RecordReader } from '@synod/kernel';
import type { LogProtocol } from '@synod/paxos';

/**
 * The commands of one block for which `apply` did not return, by their index, with the message that it threw. Null: it
 * threw on replay, and what it did the first time is unknown.
 */
export type Throws = readonly (readonly [index: number, message: string | null])[];

interface OutcomesRecord {
  readonly kind: 'outcomes';
  readonly throws: Throws;
}

/** The replicated log of a replica. Commands are JSON; the log carries their text. */
export interface Log extends Omit<LogProtocol<string>, 'record'> {
  record: LogProtocol<string>['record'] | OutcomesRecord;
}

/** Outside the keys that the log reads, so a version that does not know these records ignores them. */
const prefix = 'outcomes/';

/**
 * Remembers how each command ended when it was first applied on this server: one record for each block. The records
 * join the writes of the log, so they are durable before a command is answered and need no sync of their own.
 */
export class OutcomeRecords {
  #reader: RecordReader<Log['record']> | undefined;
  readonly #unwritten: Put<OutcomesRecord>[] = [];

  /** Undefined if the block has no record. */
  get(height: number): Throws | undefined {
    const record = this.#reader?.get(keyOf(height));
    return record?.kind === 'outcomes' ? record.throws : undefined;
  }

  /** The record is written with the step of the log that is running, or else with the next one. */
  set(height: number, throws: Throws): void {
    this.#unwritten.push({ key: keyOf(height), value: { kind: 'outcomes', throws } });
  }

  /** Adds these records to a log. `afterStep` runs at the end of each of its steps, before anything is written. */
  attach(log: MachineDefinition<LogProtocol<string>>, afterStep: () => void): MachineDefinition<Log> {
    return {
      live: log.live,
      codec: {
        encode(key, record, writer) {
          if (record.kind === 'outcomes') writer.text(JSON.stringify(record.throws));
          else log.codec.encode(key, record, writer);
        },
        decode: (key, bytes) => (key.startsWith(prefix) ? decode(key, bytes) : log.codec.decode(key, bytes)),
      },
      recover: (reader, now) => {
        this.#reader = reader;
        // The log reads only its own keys, and `live` holds no others.
        const builder = log.recover(reader as RecordReader<LogProtocol<string>['record']>, now);
        return {
          add: (key, record) => builder.add(key, record as LogProtocol<string>['record']),
          build: () => {
            const machine = builder.build();
            return {
              get wakeAt() {
                return machine.wakeAt;
              },
              get hasGathered() {
                return machine.hasGathered;
              },
              step: (input, now) => {
                const output = machine.step(input, now);
                afterStep();
                if (this.#unwritten.length === 0) return output;
                const persist = [...output.persist, ...this.#unwritten.splice(0)];
                return { persist, send: output.send, complete: output.complete };
              },
            };
          },
        };
      },
    };
  }
}

function decode(key: string, bytes: Uint8Array): OutcomesRecord {
  try {
    return { kind: 'outcomes', throws: JSON.parse(new ByteReader(bytes).text()) as Throws };
  } catch (cause) {
    throw new SynodError('corrupt', `stored record is damaged: ${key}`, { cause });
  }
}

/** Fixed width, so that the order of keys is the order of heights. */
function keyOf(height: number): string {
  return prefix + height.toString(16).padStart(14, '0');
}
