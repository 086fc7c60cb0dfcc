import { hash } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import type { FullPosition } from '@synod/replica';

/** The only command. No two writes have the same value. */
export interface Write {
  readonly key: string;
  readonly value: string;
}

/** The result of a write: how many have been applied including it, and a digest of them all. */
export interface Receipt {
  readonly count: number;
  readonly digest: string;
}

export interface StoreState extends Receipt {
  readonly values: Readonly<Record<string, string>>;
}

/** Makes a snapshot larger than one chunk, so that a transfer can be interrupted. */
const paddingBytes = 600 * 1024;

/** The state machine under test. Its digest covers every write, its position, and the value that it replaced. */
export class KeyValueStore {
  state: StoreState = { count: 0, digest: '0', values: {} };

  apply({ key, value }: Write, { height, index, origin, time }: FullPosition): Receipt {
    const { values, ...before } = this.state;
    const facts = [before.digest, key, values[key], value, height, index, origin, time];
    const receipt = { count: before.count + 1, digest: hash('sha256', JSON.stringify(facts)).slice(0, 16) };
    this.state = { ...receipt, values: { ...values, [key]: value } };
    return receipt;
  }

  snapshot(): Uint8Array[] {
    return [Buffer.alloc(paddingBytes, this.state.digest), Buffer.from(JSON.stringify(this.state))];
  }

  async restore(data: AsyncIterable<Uint8Array>): Promise<void> {
    const bytes = await buffer(data);
    this.state = JSON.parse(bytes.subarray(paddingBytes).toString()) as StoreState;
    if (!bytes.equals(Buffer.concat(this.snapshot()))) throw new Error('the snapshot differs from what was written');
  }
}
