import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { connect } from 'node:http2';
import { createInterface } from 'node:readline';
import { json } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { Servers } from '../test/servers.js';

const keys = 2_000;
const all = { key: btoa('k/'), range_end: btoa('k0') };
const fromStart = { create_request: { ...all, start_revision: 1 } };
const value = btoa('v'.repeat(10_000));

describe('a server with a heap of 128 MiB and 20 MB of values (large)', () => {
  let servers: Servers;
  const open = (path: string, body: object) =>
    request(`http://${servers.endpoints[0]}/v3/${path}`, { method: 'POST', agent: false })
      .on('error', () => {})
      .end(JSON.stringify(body));
  const responseTo = async (path: string, body: object) =>
    ((await once(open(path, body), 'response')) as [IncomingMessage])[0];
  const post = async (path: string, body: object) => json(await responseTo(path, body));

  beforeAll(async () => {
    servers = await Servers.start(1, { heapMiB: 128 });
    for (let first = 0; first < keys; first += 100) {
      const puts = Array.from({ length: 100 }, (_, i) => ({ request_put: { key: btoa(`k/${first + i}`), value } }));
      await post('kv/txn', { success: puts });
    }
  });
  afterAll(() => servers?.close());

  test('lists them over HTTP to two clients at once', async () => {
    const lists = await Promise.all([1, 2].map(() => post('kv/range', all)));
    for (const list of lists) expect(list).toMatchObject({ kvs: { length: keys } });
  });

  test('lets a watcher catch up while others read nothing', async () => {
    const stalled = await Promise.all(Array.from({ length: 20 }, () => responseTo('watch', fromStart)));
    const response = await responseTo('watch', fromStart);
    let events = 0;
    for await (const line of createInterface(response)) {
      events += (JSON.parse(line) as { result: { events?: unknown[] } }).result.events?.length ?? 0;
      if (events >= keys) break;
    }
    for (const each of [...stalled, response]) each.destroy();
    expect(events).toBe(keys);
  });

  test('outlives clients that ask for them and read nothing', async () => {
    const unread = Array.from({ length: 50 }, () => open('kv/range', all));
    await Promise.race(unread.map((each) => once(each, 'response')));
    expect(await post('kv/range', { key: btoa('k/1') })).toMatchObject({ kvs: [{ value }] });
    for (const each of unread) each.destroy();
  });

  test('refuses more open watches than its heap holds, until their client leaves', async () => {
    const session = connect(`http://${servers.endpoints[0]}`, { maxSessionMemory: 100 });
    const watch = async () => {
      const stream = session.request({ ':method': 'POST', ':path': '/v3/watch' }).on('error', () => {});
      const [headers] = (await once(stream.end('{"create_request":{"key":"aw=="}}'), 'response')) as [
        { ':status': number },
      ];
      return headers[':status'];
    };
    const statuses: number[] = [];
    try {
      while (statuses.length < 2_000) statuses.push(...(await Promise.all(Array.from({ length: 100 }, watch))));
      expect([...new Set(statuses)]).toEqual([200, 503]);
      expect(await post('kv/range', { key: 'aw==' })).toMatchObject({ code: 8 });
    } finally {
      session.destroy();
    }
    await until(async () => 'header' in ((await post('kv/range', { key: 'aw==' })) as object));
  });

  test('returns them as the previous values of a nested transaction', async () => {
    const nested = { success: [{ request_delete_range: { ...all, prev_kv: true } }] };
    expect(await post('kv/txn', { success: [{ request_txn: nested }] })).toMatchObject({
      responses: [{ response_txn: { responses: [{ response_delete_range: { prev_kvs: { length: keys } } }] } }],
    });
  });
});
