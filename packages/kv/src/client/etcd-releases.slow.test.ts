// What etcd 3.6 and 3.7 answer differently from earlier releases. A relay plays each difference.
import { status } from '@grpc/grpc-js';
import { describe, expect, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { failure, type Quirks } from '../../test/relay.js';
import { relayedStore, startServedStore } from '../../test/relayed-store.js';
import type { FullKv } from '../protocol/api.js';
import { importStore } from '../migration/import.js';
import { pb } from '../protocol/protocol.js';
import { runOnce } from '../run-once.js';

const { opened, connect } = relayedStore();
const many = <T>(length: number, make: (i: number) => T) => Array.from({ length }, (_, i) => make(i));
const long = { ttl: 600 };

function omittingLeases(omits: (request: pb.RangeRequest) => boolean): Quirks {
  return {
    async answer({ method, request }, forward) {
      const response = await forward();
      if (method !== 'Range' || !omits(request as pb.RangeRequest)) return response;
      for (const kv of (response as pb.RangeResponse).kvs) kv.lease = 0n;
      return response;
    },
  };
}

const etcd37 = omittingLeases(
  ({ keysOnly, sortTarget }) => keysOnly && sortTarget !== pb.RangeRequest_SortTarget.VALUE,
);

/** Puts the key that `etcdctl lock` would. */
async function contendAsEtcdctl(kv: FullKv, name: string) {
  const lease = await kv.lease(long);
  await kv.put(`${name}/${lease.id.toString(16)}`, '', { lease });
  return lease;
}

describe('where a range of keys never shows their leases', () => {
  const neverLeases = omittingLeases(({ keysOnly }) => keysOnly);

  test('a job keeps its lock when it begins to watch its key, and runs once', async () => {
    const { kv, callsOf } = await connect([neverLeases]);
    let starts = 0;
    const result = await runOnce(kv, 'invoices', async ({ signal }) => {
      starts++;
      await until(() => signal.aborted || callsOf('Watch').length > 0);
    });
    expect([result.ran, starts]).toEqual([true, 1]);
  });

  test.each([0, 40])('a lock that has %i keys of data below its name is busy while it is held', async (dataKeys) => {
    const { kv, direct, callsOf } = await connect([neverLeases]);
    const name = `busy-${dataKeys}`;
    await Promise.all(many(dataKeys, (i) => direct.put(`${name}/item-${i}`, '')));
    await contendAsEtcdctl(direct, name);
    let outcome: unknown;
    void Promise.allSettled([kv.lock(name, () => {}, { ...long, timeoutMs: 0 })]).then(
      ([result]) => (outcome = result),
    );
    // A contender that takes its own key for lost would queue again for ever.
    await until(() => outcome !== undefined || callsOf('Txn').length > 1);
    expect(outcome).toMatchObject({ reason: { busy: true } });
  });

  test('waiters enter in their order, and only after the holder has left', async () => {
    const { kv, direct, callsOf } = await connect([neverLeases]);
    const holder = await contendAsEtcdctl(direct, 'deploy');
    const tokens: number[] = [];
    const waits = many(12, () => kv.lock('deploy', ({ token }) => void tokens.push(token), long));
    await until(async () => (await direct.list('deploy/')).length === 13 && callsOf('Watch').length > 0);
    expect(tokens).toEqual([]);
    await holder.revoke();
    await Promise.all(waits);
    expect(tokens).toEqual(tokens.toSorted((a, b) => a - b));
  });
});

describe('on etcd 3.7', () => {
  test('a list of keys has their leases in each order and at a past revision, and gets no value', async () => {
    let valueBytes = 0;
    const counting: Quirks = {
      async answer(call, forward) {
        const response = await etcd37.answer!(call, forward);
        for (const { value } of (response as Partial<pb.RangeResponse>).kvs ?? []) valueBytes += value.length;
        return response;
      },
    };
    const { kv, direct } = await connect([counting]);
    const lease = await direct.lease(long);
    await Promise.all(many(50, (i) => direct.put(`list/${(i * 7) % 50}`, 'value', i % 3 === 0 ? { lease } : {})));
    const revision = await direct.revision();
    await direct.put('list/0', 'without its lease');
    for (const options of [
      {},
      { revision },
      { reverse: true, limit: 5 },
      { sortBy: 'modRevision', limit: 4 },
    ] as const) {
      const expected = await direct.list('list/', { ...options, keysOnly: true });
      expect(expected.some((entry) => entry.lease === lease.id)).toBe(true);
      expect(await kv.list('list/', { ...options, keysOnly: true })).toEqual(expected);
    }
    expect(valueBytes).toBe(0);
  });

  test('the lease of a `ttl` is revoked once its key has been replaced', async () => {
    const { kv, direct } = await connect([etcd37]);
    await kv.put('session', 'first', long);
    const { lease } = (await kv.get('session'))!;
    await kv.put('session', 'second', long);
    await kv.close();
    expect(await direct.timeToLive(lease!)).toBeUndefined();
  });

  test('an import keeps the leases of the keys', async () => {
    const { direct, endpoints } = await connect([etcd37]);
    const target = opened(await startServedStore());
    const lease = await direct.lease(long);
    await direct.put('imported', '', { lease });
    await importStore({ endpoints }, { endpoints: target.endpoint }, () => {});
    expect((await target.kv.get('imported'))?.lease).toBe(lease.id);
  });
});

describe('on etcd 3.6', () => {
  const denying = (denied: string): Quirks => ({
    answer({ method }, forward) {
      if (method === denied) throw failure(status.PERMISSION_DENIED, 'etcdserver: permission denied');
      return forward();
    },
  });

  test('a user who may not see the status gets a stale revision', async () => {
    const { kv, direct } = await connect([denying('Status')]);
    const revision = await direct.put('k', '');
    expect(await kv.revision({ stale: true })).toBe(revision);
  });

  test('a user who may not see the members does not ask for them after each call', async () => {
    const { kv, callsOf } = await connect([denying('MemberList')], { learnEndpoints: true });
    for (let i = 0; i < 20; i++) await kv.get('k');
    expect(callsOf('MemberList')).toHaveLength(1);
  });

  test('each call about a lease carries the token, and a renewal with an old one logs in again', async () => {
    let logins = 0;
    const refusal = ({ metadata }: Pick<Parameters<NonNullable<Quirks['answer']>>[0], 'metadata'>) =>
      metadata.get('token')[0] === `token-${logins}`
        ? undefined
        : failure(status.UNAUTHENTICATED, 'etcdserver: invalid auth token');
    let hasExpired = false;
    const guarded: Quirks = {
      answer(call, forward) {
        if (call.method === 'Authenticate') return { header: undefined, token: `token-${++logins}` };
        const error = refusal(call);
        if (error) throw error;
        return forward();
      },
      refuseStream(call) {
        if (hasExpired) return refusal(call);
        hasExpired = true;
        return failure(status.UNAUTHENTICATED, 'etcdserver: invalid auth token');
      },
    };
    const { kv, callsOf } = await connect([guarded], { user: 'app', password: 'example' });
    const lease = await kv.lease({ ttl: 2 });
    expect(await kv.leases()).toContain(lease.id);
    expect(await kv.timeToLive(lease)).toMatchObject({ ttl: 2 });
    await until(() => callsOf('LeaseKeepAlive').length > 0);
    await lease.revoke();
    expect(logins).toBe(2);
  });
});
