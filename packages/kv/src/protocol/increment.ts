// The effect of an increment on a value, and its encoding in a batch. proto/synod/kv/v1/batch_service.proto has the
// layout.
import type { KeyValue, ResponseHeader } from '@synod/rpc/etcd';
import { EtcdError } from './errors.js';

export interface IncrementRequest {
  readonly key: Buffer;
  readonly by: number;
  /** The time to live in seconds. It applies only if the increment creates the key. */
  readonly ttl: number | undefined;
}

export interface IncrementResponse {
  header: ResponseHeader | undefined;
  readonly count: number;
}

/** The only spelling that a counter may have. Others, such as `007` or `1e3`, would be changed even by adding zero. */
const decimalInteger = /^(0|-?[1-9]\d{0,15})$/;

/** The counter after an increment, as it is stored and as a number. Throws `EtcdError`. */
export function incremented(current: KeyValue | undefined, by: number): { value: Buffer; result: number } {
  const text = current ? current.value.toString('latin1') : '0';
  const before = Number(text);
  if (!decimalInteger.test(text) || !Number.isSafeInteger(before)) throw new EtcdError('notACounter');
  const result = before + by;
  if (!Number.isSafeInteger(by) || !Number.isSafeInteger(result)) throw new EtcdError('overflow');
  return { value: Buffer.from(String(result)), result };
}

const countBytes = 8;
const ttlBytes = 6;
/**
 * The largest TTL that the field can hold. Clamping to it is safe, because the store refuses it like every larger one.
 */
const largestTtl = 2 ** (8 * ttlBytes) - 1;
/** Where each field of a request begins. */
const offsets = { by: 0, ttl: countBytes, key: countBytes + ttlBytes };

export const incrementWire = {
  requestSerialize({ key, by, ttl = 0 }: IncrementRequest): Buffer {
    const bytes = Buffer.allocUnsafe(offsets.key + key.length);
    bytes.writeBigInt64BE(BigInt(by), offsets.by);
    bytes.writeUIntBE(Math.min(ttl, largestTtl), offsets.ttl, ttlBytes);
    bytes.set(key, offsets.key);
    return bytes;
  },
  requestDeserialize(bytes: Buffer): IncrementRequest {
    return {
      key: bytes.subarray(offsets.key),
      by: Number(bytes.readBigInt64BE(offsets.by)),
      ttl: bytes.readUIntBE(offsets.ttl, ttlBytes) || undefined,
    };
  },
  responseSerialize({ count }: IncrementResponse): Buffer {
    const bytes = Buffer.allocUnsafe(countBytes);
    bytes.writeBigInt64BE(BigInt(count));
    return bytes;
  },
  responseDeserialize(bytes: Buffer): IncrementResponse {
    return { header: undefined, count: Number(bytes.readBigInt64BE()) };
  },
};
