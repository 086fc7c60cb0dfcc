import type { MachineDefinition, Output } from '@synod/kernel';
import { nameInKey, type RegisterProtocol, type RegisterRecord } from '@synod/register';

/** The size in bytes from which a value counts as large. The sizes of smaller values are not tracked. */
const large = 4 * 1024;

/** Tracks the sizes of a node's large values, from the records that it persists. */
export class CellSizes {
  readonly #bytes = new Map<string, number>();

  /** Wraps a machine's definition, so that the sizes of the values that it recovers are noted too. */
  from(definition: MachineDefinition<RegisterProtocol>): MachineDefinition<RegisterProtocol> {
    return {
      ...definition,
      recover: (reader, now) => {
        const builder = definition.recover(reader, now);
        const add = (key: string, record: RegisterRecord): void => {
          this.#note(key, record);
          builder.add(key, record);
        };
        return { add, build: () => builder.build() };
      },
    };
  }

  released({ persist }: Pick<Output<RegisterProtocol>, 'persist'>): void {
    for (const { key, value } of persist) this.#note(key, value);
  }

  /** Returns the approximate bytes of a register's value, or 0 if it is small. */
  of(key: string): number {
    return this.#bytes.size === 0 ? 0 : (this.#bytes.get(key) ?? 0);
  }

  #note(key: string, record: RegisterRecord | undefined): void {
    if (record?.kind !== 'cell') return;
    const bytes = record.value?.length ?? 0;
    if (bytes >= large) this.#bytes.set(nameInKey(key), bytes);
    else if (this.#bytes.size > 0) this.#bytes.delete(nameInKey(key));
  }
}
