import type { Random } from '@synod/kernel';
import { drawIndex, type OperationDraw, type Timed } from '@synod/simulator';
import { oncePrefixes } from '../client/once-call.js';

export const remoteClients = 4;
export const lockNames = ['lock/a', 'lock/b', 'lock/c'];
/** A lease with this TTL does not expire within a run, so only its client can end it. */
export const longTtl = 3_600;
/** The `keep` of a job, by which the lease of its record is recognised. */
export const recordTtl = 7_200;

/** What a client does. `client` is a remote one; a fraction selects the embedded client of a running server instead. */
export type KvOperation = { readonly client: number } & (
  | { readonly type: 'get' | 'put' | 'swap'; readonly key: string; readonly id: string }
  | { readonly type: 'put-ttl' | 'register'; readonly key: string; readonly id: string; readonly ttl: number }
  | { readonly type: 'move-ttl'; readonly key: string; readonly id: string; readonly ttl: number }
  /** Registers a key, and then writes it without a lease. */
  | { readonly type: 'register-update'; readonly key: string; readonly id: string; readonly ttl: number }
  | { readonly type: 'watch' }
  /** `permits` 0 is shared, and `waitMs` -1 is no limit. */
  | (Record<'ttl' | 'permits' | 'waitMs' | 'holdMs', number> &
      Record<'name' | 'id', string> & { type: 'lock' | 'elect' })
  /** Takes a lock once for each of `ids`, with a pause after each release. */
  | (Record<'ttl' | 'permits' | 'waitMs' | 'holdMs' | 'pauseMs', number> & {
      type: 'lock-often';
      name: string;
      ids: readonly string[];
    })
  /** `keep` 0 is for ever. If `throws`, its task fails. */
  | (Record<'ttl' | 'keep' | 'waitMs' | 'holdMs', number> &
      Record<'name' | 'id', string> & { type: 'run-once'; throws: boolean })
  /** Somebody else writes or deletes a contender's key, or revokes its lease. */
  | { readonly type: 'rewrite' | 'delete' | 'revoke'; readonly name: string; readonly which: number }
  | {
      readonly type: 'cut' | 'delay' | 'repeat' | 'stall' | 'reset' | 'crash';
      readonly ms: number;
      readonly forMs: number;
    }
);

const ttls = [2, 3, 5, longTtl, longTtl];
const troubles = ['cut', 'cut', 'delay', 'delay', 'repeat', 'repeat', 'stall', 'reset', 'crash'] as const;
const intrusions = ['rewrite', 'rewrite', 'delete', 'revoke'] as const;
export const operationTypes: readonly KvOperation['type'][] = [
  ...(['get', 'put', 'swap', 'put-ttl', 'move-ttl', 'register', 'watch', 'lock', 'elect'] as const),
  ...(['run-once', 'register-update', 'lock-often'] as const),
  ...new Set([...intrusions, ...troubles]),
];

export function drawOperations({ random, scaled, moment }: OperationDraw): Timed<KvOperation>[] {
  const oneOf = <T>(...items: readonly T[]): T => items[drawIndex(random, items.length)]!;
  let count = 0;
  const many = (times: number, draw: (client: number, id: string) => KvOperation): Timed<KvOperation>[] =>
    Array.from({ length: scaled(times) }, () => {
      const client = drawClient(random);
      return { at: moment(), ...draw(client, `v${++count}`) };
    });
  const ttl = (): number => oneOf(...ttls);
  return [
    ...many(146, (client, id) => ({
      client,
      id,
      type: oneOf('get', 'get', 'put', 'swap'),
      key: `data/${oneOf(1, 2, 3, 4)}`,
    })),
    ...many(12, (client, id) => ({ client, id, type: 'put-ttl', key: `ttl/${oneOf(1, 2, 3)}`, ttl: ttl() })),
    ...many(4, (client, id) => ({ client, id, type: 'move-ttl', key: `ttl/${id}`, ttl: ttl() })),
    ...many(2, (client, id) => ({ client, id, type: 'register', key: `service/${id}`, ttl: ttl() })),
    ...many(4, (client) => ({ client, type: 'watch' })),
    ...many(30, (client, id) => {
      const [type, name] = [oneOf('lock', 'lock', 'lock', 'elect'), oneOf(...lockNames)] as const;
      const permits = type === 'lock' && name === lockNames[0] ? oneOf(0, 0, 1, 2, 3) : 1;
      const [waitMs, holdMs] = [oneOf(-1, -1, 0, 3, 500, 5_000), oneOf(0, 0, 50, 300, 3_000) * random()];
      return { client, id, type, name, permits, waitMs, holdMs, ttl: ttl() };
    }),
    ...many(6, (client) => ({ client, type: oneOf(...intrusions), name: oneOf(...lockNames), which: random() })),
    ...many(drawIndex(random, 20), () => {
      const [ms, forMs] = [10 ** (1.5 + 2 * random()), 10 ** (2 + 2.2 * random())];
      return { client: drawIndex(random, remoteClients), type: oneOf(...troubles), ms, forMs };
    }),
  ];
}

/** Jobs and updated registrations, at the moments of other operations. With its own `random`, it changes none of those. */
export function drawServices(
  random: Random,
  scaled: OperationDraw['scaled'],
  others: readonly Timed<KvOperation>[],
): Timed<KvOperation>[] {
  const oneOf = <T>(...items: readonly T[]): T => items[drawIndex(random, items.length)]!;
  const moment = (): number => others[drawIndex(random, others.length)]?.at ?? 0;
  let count = others.length;
  // Three callers fire at the same time, as a scheduler's do. The name of each job begins with that of the last.
  const job = (index: number): Timed<KvOperation>[] => {
    const at = moment();
    const name = `job${'/1'.repeat(index)}`;
    const calls = Array.from({ length: 3 }, (): Timed<KvOperation> => {
      const times = { waitMs: oneOf(-1, -1, -1, 0, 3_000), holdMs: oneOf(0, 300, 3_000) * random() };
      const options = { ttl: oneOf(...ttls), keep: oneOf(0, recordTtl), throws: random() < 0.2 };
      return { at, type: 'run-once', client: drawClient(random), id: `v${++count}`, name, ...times, ...options };
    });
    if (random() < 0.6) return calls;
    const intrusion = { type: oneOf(...intrusions), name: oncePrefixes.lock + name, which: random() };
    return [...calls, { at: at + 500 * random(), client: drawClient(random), ...intrusion }];
  };
  const update = (): Timed<KvOperation> => {
    const id = `v${++count}`;
    return {
      at: moment(),
      type: 'register-update',
      client: drawClient(random),
      id,
      key: `service/${id}`,
      ttl: oneOf(...ttls),
    };
  };
  const jobs = Array.from({ length: scaled(4) }, (_, index) => job(index));
  return [...jobs.flat(), ...Array.from({ length: scaled(1) }, update)];
}

/** Contenders that come at once and come back, so that queues grow long and clients have leases granted ahead. */
export function drawCrowds(
  random: Random,
  scaled: OperationDraw['scaled'],
  others: readonly Timed<KvOperation>[],
): Timed<KvOperation>[] {
  const oneOf = <T>(...items: readonly T[]): T => items[drawIndex(random, items.length)]!;
  let count = others.length;
  const crowd = (): Timed<KvOperation>[] => {
    const at = others[drawIndex(random, others.length)]?.at ?? 0;
    const name = oneOf(...lockNames);
    const ttl = oneOf(...ttls);
    const clients = [drawClient(random), drawClient(random), drawClient(random)];
    const kinds = name === lockNames[0] ? oneOf([2], [3], [0, 0, 1], [0, 1, 2, 3]) : [1];
    const contenders = Array.from({ length: 7 }, (): Timed<KvOperation> => {
      const ids = Array.from({ length: oneOf(1, 2, 4) }, () => `v${++count}`);
      const times = {
        waitMs: oneOf(-1, -1, -1, 0, 200),
        holdMs: oneOf(0, 20, 400) * random(),
        pauseMs: oneOf(0, 0, 2_000) * random(),
      };
      return { at, type: 'lock-often', client: oneOf(...clients), name, ids, ttl, permits: oneOf(...kinds), ...times };
    });
    const intrusion = { type: oneOf(...intrusions), client: drawClient(random), name, which: random() };
    return [...contenders, { at: at + 500 * random(), ...intrusion }];
  };
  return Array.from({ length: scaled(1) }, crowd).flat();
}

function drawClient(random: Random): number {
  return random() < 0.25 ? 0.01 + 0.98 * random() : drawIndex(random, remoteClients);
}
