import type { Random } from '@synod/kernel';
import { drawIndex, type OperationDraw, type Timed } from '@synod/simulator';
import type { DrawLarge } from '@synod/simulator/internal/slow-links';
import { oncePrefixes } from '../protocol/job-keys.js';

export const remoteClients = 4;
const lockNames = ['lock/a', 'lock/b', 'lock/c'];
/** A TTL, in seconds, that is too long to expire within a simulated run. */
export const longTtl = 3_600;
/** The `keep` of a job and the `ttl` of a counter, by which their leases are recognised. */
export const recordTtl = 7_200;

/** The `waitMs` of a call without a time limit. Schedules are saved as JSON, which has no `Infinity`. */
export const noLimit = -1;
/** The `permits` of a lock that any number of contenders may share. */
const shared = 0;
/** The `keep` of a job whose record never expires. */
const forEver = 0;

/** An operation on one key. `id` is unique within a run. */
interface OnKey {
  readonly key: string;
  readonly id: string;
}

/** An operation that queues for a lock, and holds it for a while. */
interface OnLock {
  readonly name: string;
  readonly ttl: number;
  readonly waitMs: number;
  readonly holdMs: number;
}

/** One call that raises a counter. `throw` is an update whose function throws. */
export interface CountCall {
  readonly method: 'increment' | 'update' | 'throw';
  readonly isImpatient: boolean;
  readonly hasTtl: boolean;
}

type Action =
  | { readonly type: 'count'; readonly key: string; readonly calls: readonly CountCall[] }
  | (OnKey & { readonly type: 'get' | 'put' | 'swap' })
  | (OnKey & { readonly type: 'put-ttl'; readonly ttl: number })
  /** Puts a value of this size. Only the runs with slow links have these. */
  | (OnKey & { readonly type: 'put-large'; readonly bytes: number })
  | (OnKey & { readonly type: 'register'; readonly ttl: number })
  | (OnKey & { readonly type: 'move-ttl'; readonly ttl: number })
  /** Registers a key, and then writes it without a lease. */
  | (OnKey & { readonly type: 'register-update'; readonly ttl: number })
  /** `mirror` is a watch that begins with the current keys. */
  | { readonly type: 'watch' | 'mirror' }
  /**
   * `observe` follows the holder of a lock. `other-calls` runs `makeOtherCalls`, and only after the faults have ended.
   */
  | { readonly type: 'observe' | 'other-calls'; readonly name: string }
  | (OnLock & { readonly type: 'lock' | 'elect'; readonly id: string; readonly permits: number })
  /** Takes a lock once for each of `ids`, with a pause after each release. Stops at the first failure. */
  | (OnLock & {
      readonly type: 'lock-often';
      readonly ids: readonly string[];
      readonly permits: number;
      readonly pauseMs: number;
    })
  /** A call of `runOnce`. If `throws`, its task fails. */
  | (OnLock & {
      readonly type: 'run-once';
      readonly id: string;
      readonly keep: number;
      readonly throws: boolean;
      readonly attempts?: number | undefined;
      /** Whether the task ignores the lock's signal, guard and token. */
      readonly isBlind?: boolean;
    })
  /**
   * Rewrites a contender's key without its lease, deletes the key, or revokes the lease. `which`, from 0 to 1, picks
   * one of the keys below `name`.
   */
  | { readonly type: (typeof intrusions)[number]; readonly name: string; readonly which: number }
  /** A fault of the client's process or network, which heals after `forMs`. A crashed client is replaced at once. */
  | { readonly type: (typeof troubles)[number]; readonly ms: number; readonly forMs: number };

type JobVariant = Pick<Extract<Action, { type: 'run-once' }>, 'attempts' | 'isBlind'>;

/**
 * One operation of a client. `client` is the index of a remote one; a fraction selects the embedded client of a running
 * server.
 */
export type KvOperation = Action & { readonly client: number };

export function isRemote(client: KvOperation['client']): boolean {
  return Number.isInteger(client);
}

// An item that is listed twice is drawn twice as often.
const ttls = [2, 3, 5, longTtl, longTtl];
const troubles = ['cut', 'cut', 'delay', 'delay', 'repeat', 'repeat', 'stall', 'reset', 'crash'] as const;
const intrusions = ['rewrite', 'rewrite', 'delete', 'revoke'] as const;
export const operationTypes: readonly KvOperation['type'][] = [
  ...(['get', 'put', 'swap', 'put-ttl', 'move-ttl', 'register', 'watch', 'lock', 'elect'] as const),
  ...(['run-once', 'register-update', 'lock-often', 'mirror', 'observe', 'count', 'put-large'] as const),
  ...new Set([...intrusions, ...troubles]),
];

/** Draws the parts of operations. The order of the draws decides which schedule a seed stands for. */
class Dice {
  readonly random: Random;
  #lastId: number;

  constructor(random: Random, lastId: number) {
    this.random = random;
    this.#lastId = lastId;
  }

  oneOf<const T>(items: readonly T[]): T {
    return items[drawIndex(this.random, items.length)]!;
  }

  /** A duration between zero and one of these. */
  upTo(limitsMs: readonly number[]): number {
    return this.oneOf(limitsMs) * this.random();
  }

  momentOf(operations: readonly Timed<KvOperation>[]): number {
    return operations[drawIndex(this.random, operations.length)]?.at ?? 0;
  }

  client(): number {
    const isEmbedded = this.random() < 0.25;
    return isEmbedded ? 0.01 + 0.98 * this.random() : drawIndex(this.random, remoteClients);
  }

  nextId(): string {
    this.#lastId++;
    return `v${this.#lastId}`;
  }
}

export function drawOperations({ random, scaled, moment }: OperationDraw): Timed<KvOperation>[] {
  const dice = new Dice(random, 0);
  const many = (times: number, draw: (id: string) => Action): Timed<KvOperation>[] =>
    Array.from({ length: scaled(times) }, () => {
      const client = dice.client();
      const at = moment();
      const action = draw(dice.nextId());
      return { at, client, ...action };
    });
  return [
    ...many(146, (id) => drawAccess(dice, id)),
    ...many(12, (id) => ({ id, type: 'put-ttl', key: `ttl/${dice.oneOf([1, 2, 3])}`, ttl: dice.oneOf(ttls) })),
    ...many(4, (id) => ({ id, type: 'move-ttl', key: `ttl/${id}`, ttl: dice.oneOf(ttls) })),
    ...many(2, (id) => ({ id, type: 'register', key: `service/${id}`, ttl: dice.oneOf(ttls) })),
    ...many(4, () => ({ type: 'watch' })),
    ...many(30, (id) => drawLock(dice, id)),
    ...many(6, () => ({ type: dice.oneOf(intrusions), name: dice.oneOf(lockNames), which: random() })),
    ...many(drawIndex(random, 20), () => drawTrouble(dice)),
  ];
}

/**
 * Draws calls of `runOnce` and updated registrations, at the times of other operations. It has its own `random`, so
 * that it does not change which other operations a seed gives.
 */
export function drawServices(
  random: Random,
  scaled: OperationDraw['scaled'],
  others: readonly Timed<KvOperation>[],
): Timed<KvOperation>[] {
  const dice = new Dice(random, others.length);
  // Each name is a prefix of the next, to test that their keys stay apart.
  const names = Array.from({ length: scaled(4) }, (_, index) => `job${'/1'.repeat(index)}`);
  const variants: JobVariant[] = [{}, { attempts: 1 }, { isBlind: true }, { attempts: 2 }];
  const jobs = names.flatMap((name, i) => drawJob(dice, name, variants[i % variants.length]!, dice.momentOf(others)));
  const updates = Array.from({ length: scaled(1) }, () => drawUpdate(dice, dice.momentOf(others)));
  return [...jobs, ...updates];
}

/**
 * Draws groups of contenders that ask for a lock at the same time and repeatedly. Queues then grow long, and clients
 * use spare leases, which the release of one lock grants for the next.
 */
export function drawCrowds(
  random: Random,
  scaled: OperationDraw['scaled'],
  others: readonly Timed<KvOperation>[],
): Timed<KvOperation>[] {
  const dice = new Dice(random, others.length);
  return Array.from({ length: scaled(1) }, () => drawCrowd(dice, dice.momentOf(others))).flat();
}

/** Draws watches that mirror keys, and observers of a lock's holder. Both run until their client ends. */
export function drawCopies(
  random: Random,
  scaled: OperationDraw['scaled'],
  others: readonly Timed<KvOperation>[],
): Timed<KvOperation>[] {
  const dice = new Dice(random, others.length);
  return Array.from({ length: scaled(1) }, (): Timed<KvOperation>[] => [
    { at: dice.momentOf(others), client: dice.client(), type: 'mirror' },
    { at: dice.momentOf(others), client: dice.client(), type: 'observe', name: dice.oneOf(lockNames) },
  ]).flat();
}

/**
 * Draws, for each counter, six operations that raise it at about the same time. A count records each call in two bits
 * of a safe integer (see counters.ts), so a counter has room for 26 calls.
 */
export function drawCounts(
  random: Random,
  scaled: OperationDraw['scaled'],
  others: readonly Timed<KvOperation>[],
): Timed<KvOperation>[] {
  const dice = new Dice(random, others.length);
  const drawCall = (): CountCall => ({
    method: dice.oneOf(['increment', 'increment', 'increment', 'increment', 'update', 'update', 'throw']),
    isImpatient: random() < 0.15,
    hasTtl: random() < 0.3,
  });
  return Array.from({ length: scaled(4) }, (_, counter) => {
    const lastAt = dice.momentOf(others);
    return Array.from({ length: 6 }, (): Timed<KvOperation> => {
      const at = Math.max(0, lastAt - dice.upTo([0, 20, 500]));
      const calls = Array.from({ length: dice.oneOf([1, 1, 2, 4]) }, drawCall);
      return { at, client: dice.client(), type: 'count', key: `count/${counter}`, calls };
    });
  }).flat();
}

/** Draws the client of a large write. The writes share two keys, so that a compaction makes snapshots small again. */
export function drawLargePut(
  { at, number, bytes }: Parameters<DrawLarge<KvOperation>>[0],
  random: Random,
): Timed<KvOperation>[] {
  const client = new Dice(random, 0).client();
  return [{ at, client, type: 'put-large', key: `large/${number % 2}`, id: `large${number}`, bytes }];
}

/** A write that every watch must deliver before the calls of `eachKindOfCall`. Its id is just below theirs. */
export const firstWriteAfterHealing: KvOperation = { type: 'put', id: 'v999999999', key: 'data/2', client: 0 };

/**
 * Returns the calls with which a client is tested after the faults have ended. `round` numbers the tested clients, to
 * keep their ids apart.
 */
export function eachKindOfCall(round: number): KvOperation[] {
  // Start far above the ids of the drawn operations, so that these ids are unique.
  const firstId = (round + 1) * 1_000_000_000;
  const id = (index: number): string => `v${firstId + index}`;
  const waiting = { ttl: longTtl, waitMs: noLimit, holdMs: 0 };
  const actions: Action[] = [
    { type: 'watch' },
    { type: 'mirror' },
    { type: 'observe', name: lockNames[0]! },
    { type: 'get', id: id(0), key: 'data/1' },
    { type: 'put', id: id(1), key: 'data/2' },
    { type: 'swap', id: id(2), key: 'data/3' },
    { type: 'put-ttl', id: id(3), key: `ttl/${id(3)}`, ttl: longTtl },
    { type: 'move-ttl', id: id(4), key: `ttl/${id(4)}`, ttl: longTtl },
    { type: 'register-update', id: id(5), key: `service/${id(5)}`, ttl: longTtl },
    { type: 'lock', id: id(6), name: lockNames[0]!, permits: shared, ...waiting },
    { type: 'lock', id: id(7), name: lockNames[1]!, permits: 1, ...waiting, holdMs: 250 },
    { type: 'elect', id: id(8), name: lockNames[2]!, permits: 1, ...waiting },
    { type: 'run-once', id: id(9), name: 'healed', keep: forEver, throws: false, ...waiting },
    { type: 'count', key: 'count/healed-1', calls: [{ method: 'increment', isImpatient: false, hasTtl: true }] },
    { type: 'count', key: 'count/healed-2', calls: [{ method: 'update', isImpatient: false, hasTtl: false }] },
    { type: 'other-calls', name: `lock/other-${round}` },
  ];
  return actions.map((action) => ({ ...action, client: round }));
}

function drawAccess(dice: Dice, id: string): Action {
  const type = dice.oneOf(['get', 'get', 'put', 'swap']);
  const key = `data/${dice.oneOf([1, 2, 3, 4])}`;
  return { id, type, key };
}

function drawLock(dice: Dice, id: string): Action {
  const type = dice.oneOf(['lock', 'lock', 'lock', 'elect']);
  const name = dice.oneOf(lockNames);
  const mayShare = type === 'lock' && name === lockNames[0];
  const permits = mayShare ? dice.oneOf([shared, shared, 1, 2, 3]) : 1;
  const waitMs = dice.oneOf([noLimit, noLimit, 0, 3, 500, 5_000]);
  const holdMs = dice.upTo([0, 0, 50, 300, 3_000]);
  const ttl = dice.oneOf(ttls);
  return { id, type, name, permits, waitMs, holdMs, ttl };
}

/** Draws a fault, and the remote client that it hits. An embedded client suffers the faults of its server. */
function drawTrouble(dice: Dice): KvOperation {
  const ms = 10 ** (1.5 + 2 * dice.random()); // about 30 ms to 3 s
  const forMs = 10 ** (2 + 2.2 * dice.random()); // about 100 ms to 16 s
  const client = drawIndex(dice.random, remoteClients);
  const type = dice.oneOf(troubles);
  return { client, type, ms, forMs };
}

/**
 * Draws three simultaneous calls of `runOnce` for one name. Sometimes a random client then tampers with a key or lease
 * of their lock.
 */
function drawJob(dice: Dice, name: string, variant: JobVariant, at: number): Timed<KvOperation>[] {
  const calls = Array.from({ length: 3 }, (): Timed<KvOperation> => {
    const waitMs = dice.oneOf([noLimit, noLimit, noLimit, 0, 3_000]);
    const holdMs = dice.upTo([0, 300, 3_000]);
    const ttl = dice.oneOf(ttls);
    const keep = dice.oneOf([forEver, recordTtl]);
    const throws = dice.random() < 0.2;
    const options = { waitMs, holdMs, ttl, keep, throws, ...variant };
    return { at, type: 'run-once', client: dice.client(), id: dice.nextId(), name, ...options };
  });
  if (dice.random() < 0.6) return calls;
  const intrusion = { type: dice.oneOf(intrusions), name: oncePrefixes.lock + name, which: dice.random() };
  return [...calls, { at: at + 500 * dice.random(), client: dice.client(), ...intrusion }];
}

function drawUpdate(dice: Dice, at: number): Timed<KvOperation> {
  const id = dice.nextId();
  return { at, type: 'register-update', client: dice.client(), id, key: `service/${id}`, ttl: dice.oneOf(ttls) };
}

function drawCrowd(dice: Dice, at: number): Timed<KvOperation>[] {
  const name = dice.oneOf(lockNames);
  const ttl = dice.oneOf(ttls);
  const clients = [dice.client(), dice.client(), dice.client()];
  const mixes = [[2], [3], [shared, shared, 1], [shared, 1, 2, 3]];
  const mixOfPermits = name === lockNames[0] ? dice.oneOf(mixes) : [1];
  const contenders = Array.from({ length: 7 }, (): Timed<KvOperation> => {
    const ids = Array.from({ length: dice.oneOf([1, 2, 4]) }, () => dice.nextId());
    const waitMs = dice.oneOf([noLimit, noLimit, noLimit, 0, 200]);
    const holdMs = dice.upTo([0, 20, 400]);
    const pauseMs = dice.upTo([0, 0, 2_000]);
    const client = dice.oneOf(clients);
    const permits = dice.oneOf(mixOfPermits);
    return { at, type: 'lock-often', client, name, ids, ttl, permits, waitMs, holdMs, pauseMs };
  });
  const intrusion = { type: dice.oneOf(intrusions), client: dice.client(), name, which: dice.random() };
  return [...contenders, { at: at + 500 * dice.random(), ...intrusion }];
}
