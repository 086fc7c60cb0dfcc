import { json } from 'node:stream/consumers';

export type StoreCommand = { readonly op: 'set' | 'add' | 'delete'; readonly key: string; readonly value: number };

export const encode = (value: unknown): Uint8Array => Buffer.from(JSON.stringify(value));

export const decode = (data: AsyncIterable<Uint8Array>) => json(data) as Promise<[string, number][]>;

/** A correct state machine. Tests override its methods to break it. */
export class Store {
  values = new Map<string, number>();
  restores = 0;

  apply({ op, key, value }: StoreCommand): unknown {
    if (op === 'delete' && !this.values.delete(key)) throw new Error(`${key} does not exist`);
    if (op !== 'delete') this.values.set(key, value + (op === 'add' ? (this.values.get(key) ?? 0) : 0));
    return this.values.get(key);
  }

  snapshot(): Uint8Array | Iterable<Uint8Array> | AsyncIterable<Uint8Array> {
    return encode([...this.values].sort());
  }

  async restore(data: AsyncIterable<Uint8Array>): Promise<void> {
    this.values = new Map(await decode(data));
    this.restores++;
  }
}
