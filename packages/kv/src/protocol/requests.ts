// Checks the client's arguments and turns them into etcd's requests. Also turns the keys in responses into entries.
import { isUint8Array } from 'node:util/types';
import { booleanOptions, readOptions, isText, SynodError, wrongOptionCheck } from '@synod/kernel';
import { checkList, checkNotNull, invalid, textOf } from '@synod/kernel/internal/arguments';
import { recognizeAcrossCopies, weakMapOfAllCopies } from '@synod/kernel/internal/copies';
import type { Condition, Entry, Key, Lease, Operation, Transaction, Value } from './api.js';
import { maxOperations, noBytes, pb, type KeyValue } from './protocol.js';

const { Compare_CompareResult: Result, Compare_CompareTarget: Target } = pb;
const results = { '=': Result.EQUAL, '!=': Result.NOT_EQUAL, '<': Result.LESS, '>': Result.GREATER };
const targets = {
  value: Target.VALUE,
  version: Target.VERSION,
  createRevision: Target.CREATE,
  modRevision: Target.MOD,
  lease: Target.LEASE,
};
const emptyRange = pb.RangeRequest.create();
const zero = Buffer.of(0);
const warnOfUnknownOptions = wrongOptionCheck(
  process,
  booleanOptions('stale', 'reverse', 'keysOnly', 'prefix', 'initial', 'learnEndpoints', 'shared'),
);

export { invalid };

export type Keys = Pick<pb.RangeRequest, 'key' | 'rangeEnd'>;

export class StoredEntry implements Entry {
  static {
    recognizeAcrossCopies(this, 'StoredEntry');
  }

  readonly key: string;
  readonly value: string;
  readonly version: number;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly lease: bigint | undefined;
  readonly #kv: KeyValue;

  constructor(kv: KeyValue) {
    this.#kv = kv;
    this.key = kv.key.toString();
    this.value = kv.value.toString();
    this.version = Number(kv.version);
    this.createRevision = Number(kv.createRevision);
    this.modRevision = Number(kv.modRevision);
    this.lease = kv.lease || undefined;
  }

  get bytes(): Uint8Array {
    return this.#kv.value;
  }

  get keyBytes(): Uint8Array {
    return this.#kv.key;
  }

  /** The same entry with another value. */
  withValue(value: Buffer): StoredEntry {
    return new StoredEntry({ ...this.#kv, value });
  }

  json<T = unknown>(): T {
    try {
      return JSON.parse(this.value) as T;
    } catch (cause) {
      throw new SynodError('invalid_argument', `the value of ${JSON.stringify(this.key)} is not JSON`, { cause });
    }
  }
}

/**
 * Returns a check of a method's options, which throws if they are `null`. The check warns of a wrong value for a
 * boolean option, and of options that are not in `names`, because a misspelt `ttl` would make a key permanent.
 */
export function optionCheck(method: string, ...names: readonly string[]): (options: object) => void {
  const known = Object.fromEntries(names.map((name) => [name, true as const]));
  return (options) => {
    checkNotNull('options', options);
    warnOfUnknownOptions(method, options, known);
  };
}

export function wholeNumber(name: string, value: unknown, least: number): bigint {
  if (Number.isSafeInteger(value) && (value as number) >= least) return BigInt(value as number);
  throw invalid(name, `be a whole number of at least ${least}`, value);
}

/** Checks a key, and returns etcd's range for it: that key alone, or with `isPrefix` all keys that begin with it. */
export function keysOf(key: Key, isPrefix = false): Keys {
  const isValid = (typeof key === 'string' ? isText(key) : isUint8Array(key)) && (isPrefix || key.length > 0);
  if (!isValid) throw invalid('key', `be well-formed text or bytes${isPrefix ? '' : ', and not empty'}`, key);
  const bytes = Buffer.from(key);
  if (!isPrefix) return { key: bytes, rangeEnd: noBytes };
  const last = bytes.findLastIndex((byte) => byte < 0xff);
  if (last < 0) return { key: bytes.length > 0 ? bytes : zero, rangeEnd: zero };
  return { key: bytes, rangeEnd: Buffer.concat([bytes.subarray(0, last), Buffer.of(bytes[last]! + 1)]) };
}

export function bytesOf(value: Value, name = 'value'): Buffer {
  if (isUint8Array(value) || (typeof value === 'string' && isText(value))) return Buffer.from(value);
  try {
    // JSON would silently turn a Map, NaN, a typed array and the like into `{}`, `null` or a table of numbers.
    const isLost = typeof value === 'number' ? !Number.isFinite(value) : lacksJson(value);
    if (typeof value !== 'string' && !isLost) return Buffer.from(JSON.stringify(value));
  } catch {
    // The value is undefined, a function, a BigInt or circular, and gets the error below.
  }
  throw invalid(name, 'be well-formed text, a Uint8Array, or something that JSON can represent', value);
}

function lacksJson(value: Value): boolean {
  return ArrayBuffer.isView(value) || /Map|Set|ArrayBuffer|Promise/.test(Object.prototype.toString.call(value));
}

export function leaseIdOf(lease: Lease | bigint | undefined): bigint {
  const id = typeof lease === 'object' ? lease?.id : (lease ?? 0n);
  if (typeof id === 'bigint' && BigInt.asIntN(64, id) === id) return id;
  throw invalid('lease', 'be a lease or its id', lease);
}

export function rangeOf(keys: Keys, fields: Partial<pb.RangeRequest> = {}): pb.RangeRequest {
  return { ...emptyRange, ...keys, ...fields };
}

export function putOf(key: Key, value: Value, lease: Lease | bigint | undefined, prevKv = false): pb.PutRequest {
  const { key: bytes } = keysOf(key);
  return { key: bytes, value: bytesOf(value), lease: leaseIdOf(lease), prevKv, ignoreValue: false, ignoreLease: false };
}

/**
 * Maps each lock guard to a second condition, which `txnOf` adds if the list has room: that the holder's key still has
 * its lease. It is kept here so that the guard stays one plain condition, which can be passed to other programs.
 */
const leaseConditions = weakMapOfAllCopies<Condition, Condition>('leaseConditions');

export function guardOf(key: string, createRevision: number, lease: bigint): Condition {
  const guard = { key, createRevision };
  leaseConditions.set(guard, { key, lease });
  return guard;
}

export function txnOf(transaction: Transaction): pb.TxnRequest {
  const lists = ['if', 'then', 'else'];
  const isValid = ([name, list]: [string, unknown]): boolean => lists.includes(name) && Array.isArray(list ?? []);
  // Unknown properties are refused, because ignoring a misspelt `if` would make the writes unconditional.
  if (typeof transaction !== 'object' || transaction === null || !Object.entries(transaction).every(isValid)) {
    throw invalid('transaction', 'have only the lists if, then and else', transaction);
  }
  const conditions = checkList('if', transaction.if ?? []);
  const leases = conditions.flatMap((condition) => leaseConditions.get(condition) ?? []);
  return {
    compare: [...conditions, ...leases.slice(0, Math.max(0, maxOperations - conditions.length))].map(compareOf),
    success: checkList('then', transaction.then ?? []).map(operationOf),
    failure: checkList('else', transaction.else ?? []).map(operationOf),
  };
}

const conditionNames = Object.fromEntries(
  ['key', 'prefix', 'op', ...Object.keys(targets)].map((name) => [name, true as const]),
);

function keysInTransaction(key: Key, prefix: boolean | undefined): Keys {
  warnOfUnknownOptions('transaction', { prefix }, conditionNames);
  return keysOf(key, prefix);
}

function compareOf(condition: Condition): pb.Compare {
  const { key, prefix, op = '=', ...rest } = readOptions(condition, conditionNames);
  const [[field, value] = [], ...others] = Object.entries<unknown>(rest) as [keyof typeof targets, unknown][];
  if (field === undefined || !Object.hasOwn(targets, field) || value === undefined || others.length > 0) {
    throw invalid('condition', `have a key and one of ${Object.keys(targets).join(', ')}`, condition);
  }
  if (!Object.hasOwn(results, textOf(op))) throw invalid('op', 'be =, !=, < or >', op);
  const targetUnion: pb.Compare['targetUnion'] =
    field === 'value'
      ? { $case: field, value: bytesOf(value) }
      : { $case: field, value: field === 'lease' ? leaseIdOf(value as Lease) : wholeNumber(field, value, 0) };
  return { ...keysInTransaction(key, prefix), result: results[op], target: targets[field], targetUnion };
}

function operationOf(operation: Operation): pb.RequestOp {
  const has = (...names: readonly string[]): boolean =>
    Object.hasOwn(operation ?? {}, names[0]!) && Object.keys(operation).every((name) => names.includes(name));
  if (has('put', 'value', 'lease', 'ttl') && 'put' in operation) {
    return { request: { $case: 'requestPut', value: putOf(operation.put, operation.value, operation.lease, true) } };
  }
  if (has('get', 'prefix') && 'get' in operation) {
    return { request: { $case: 'requestRange', value: rangeOf(keysInTransaction(operation.get, operation.prefix)) } };
  }
  if (has('delete', 'prefix') && 'delete' in operation) {
    const value = { ...keysInTransaction(operation.delete, operation.prefix), prevKv: true };
    return { request: { $case: 'requestDeleteRange', value } };
  }
  throw invalid('operation', 'be { get, prefix? }, { put, value, lease?, ttl? } or { delete, prefix? }', operation);
}

/** The keys that an operation read, replaced or deleted. */
export function keyValuesOf({ response }: pb.ResponseOp): KeyValue[] {
  if (response?.$case === 'responseRange') return response.value.kvs;
  if (response?.$case === 'responseDeleteRange') return response.value.prevKvs;
  return response?.$case === 'responsePut' && response.value.prevKv ? [response.value.prevKv] : [];
}

export function revisionOf({ header }: { readonly header: pb.ResponseHeader | undefined }): number {
  return Number(header?.revision ?? 0);
}

/** Validates a TTL, and rounds it up to whole seconds. */
export function checkTtl(ttl: number): number {
  if (typeof ttl === 'number' && ttl > 0 && ttl < Infinity) return Math.ceil(ttl);
  throw invalid('ttl', 'be a positive number of seconds', ttl);
}
