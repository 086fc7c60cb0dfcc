// The two calls that a lock needs, and their encoding. It is the same in a batch and in the log, and is packed by hand,
// because every server decodes each of them. proto/synod/kv/v1/batch_service.proto has the layouts.
import type { ResponseHeader } from '@synod/rpc/etcd';

/**
 * Joins the queue of a lock, by putting a contender's key under its lease. If the key exists, the request only reads
 * it, so a repeated request keeps the place in the queue.
 */
export interface JoinRequest {
  readonly name: string;
  readonly lease: bigint;
  /** Whether to renew the lease too. */
  readonly renews: boolean;
  readonly value: Buffer;
}

export interface JoinResponse {
  header: ResponseHeader | undefined;
  /** The fencing token, which is the create revision of the contender's key. */
  readonly token: number;
  /** True if this request has created the key and the queue has no other key, so that the contender holds the lock. */
  readonly isAlone: boolean;
}

/** Revokes a contender's lease, and deletes its key even if somebody has written that without the lease. */
export interface LeaveRequest {
  readonly name: string;
  readonly lease: bigint;
  /** The TTL of a lease to grant for the next lock, or 0 for none. */
  readonly spareTtl: number;
  /** The id of the lease to grant for the next lock. The server picks it, so a client sends 0. */
  readonly spare: bigint;
}

export interface LeaveResponse {
  header: ResponseHeader | undefined;
  /**
   * The id of the lease granted for the client's next lock, or 0. None is granted if the store is full, or if the
   * contender's lease was already gone, as when a request is applied twice.
   */
  readonly spare: bigint;
  readonly spareTtl: number;
}

export function isLockCall(method: string): boolean {
  return method === 'lockJoin' || method === 'lockLeave';
}

export function contenderKeyOf(name: string, lease: bigint): string {
  return `${name}/${lease.toString(16)}`;
}

const ttlBytes = 6;
/** The byte offsets of the fields in the two requests and their responses. */
const join = { lease: 0, renews: 8, nameLength: 9, name: 13 };
const joined = { token: 0, isAlone: 8, end: 9 };
const leave = { lease: 0, spare: 8, spareTtl: 16, name: 22 };
const left = { spare: 0, spareTtl: 8, end: 14 };

export const joinWire = {
  requestSerialize({ name, lease, renews, value }: JoinRequest): Buffer {
    const nameLength = Buffer.byteLength(name);
    const bytes = Buffer.allocUnsafe(join.name + nameLength + value.length);
    bytes.writeBigInt64BE(lease, join.lease);
    bytes.writeUInt8(Number(renews), join.renews);
    bytes.writeUInt32BE(nameLength, join.nameLength);
    bytes.write(name, join.name);
    bytes.set(value, join.name + nameLength);
    return bytes;
  },
  requestDeserialize(bytes: Buffer): JoinRequest {
    const nameEnd = join.name + bytes.readUInt32BE(join.nameLength);
    if (nameEnd > bytes.length) throw new RangeError('the name of the lock is incomplete');
    return {
      name: bytes.toString('utf8', join.name, nameEnd),
      lease: bytes.readBigInt64BE(join.lease),
      renews: bytes.readUInt8(join.renews) !== 0,
      value: bytes.subarray(nameEnd),
    };
  },
  responseSerialize({ token, isAlone }: JoinResponse): Buffer {
    const bytes = Buffer.allocUnsafe(joined.end);
    bytes.writeBigInt64BE(BigInt(token), joined.token);
    bytes.writeUInt8(Number(isAlone), joined.isAlone);
    return bytes;
  },
  responseDeserialize(bytes: Buffer): JoinResponse {
    const token = Number(bytes.readBigInt64BE(joined.token));
    return { header: undefined, token, isAlone: bytes.readUInt8(joined.isAlone) !== 0 };
  },
};

export const leaveWire = {
  requestSerialize({ name, lease, spare, spareTtl }: LeaveRequest): Buffer {
    const bytes = Buffer.allocUnsafe(leave.name + Buffer.byteLength(name));
    bytes.writeBigInt64BE(lease, leave.lease);
    bytes.writeBigInt64BE(spare, leave.spare);
    bytes.writeUIntBE(spareTtl, leave.spareTtl, ttlBytes);
    bytes.write(name, leave.name);
    return bytes;
  },
  requestDeserialize(bytes: Buffer): LeaveRequest {
    return {
      name: bytes.toString('utf8', leave.name),
      lease: bytes.readBigInt64BE(leave.lease),
      spareTtl: bytes.readUIntBE(leave.spareTtl, ttlBytes),
      spare: bytes.readBigInt64BE(leave.spare),
    };
  },
  responseSerialize({ spare, spareTtl }: LeaveResponse): Buffer {
    const bytes = Buffer.allocUnsafe(left.end);
    bytes.writeBigInt64BE(spare, left.spare);
    bytes.writeUIntBE(spareTtl, left.spareTtl, ttlBytes);
    return bytes;
  },
  responseDeserialize(bytes: Buffer): LeaveResponse {
    const spare = bytes.readBigInt64BE(left.spare);
    return { header: undefined, spare, spareTtl: bytes.readUIntBE(left.spareTtl, ttlBytes) };
  },
};
