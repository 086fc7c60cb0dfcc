import { spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import type { Message } from '../test/foreign-client.js';
import { Servers } from '../test/servers.js';

let servers: Servers;

/** The lines of the response to a POST. */
async function* curl(path: string, request: object = {}): AsyncGenerator<Message, undefined> {
  const child = spawn('curl', [
    '-sN',
    '--noproxy',
    '*',
    `${servers.endpoints[0]}/v3/${path}`,
    '-d',
    JSON.stringify(request),
  ]);
  try {
    for await (const line of createInterface(child.stdout)) yield JSON.parse(line) as Message;
  } finally {
    child.kill();
  }
}

const post = async (path: string, request?: object) => (await curl(path, request).next()).value!;

(spawnSync('curl', ['--version']).error ? describe.skip : describe)('curl, if it is installed (large)', () => {
  beforeAll(async () => void (servers = await Servers.start(1)));
  afterAll(() => servers?.close());

  test('locks and unlocks', async () => {
    await post('lease/grant', { ID: 255, TTL: 600 });
    const { key } = await post('lock/lock', { name: btoa('l'), lease: 255 });
    expect(key).toBe(btoa('l/ff'));
    await post('lock/unlock', { key });
    expect(Object.keys(await post('kv/range', { key }))).toEqual(['header']);
  });

  test('campaigns, observes, proclaims and resigns', async () => {
    const name = btoa('e');
    const { leader } = await post('election/campaign', { name, value: btoa('a') });
    const observed = curl('election/observe', { name });
    expect((await observed.next()).value).toMatchObject({ result: { kv: { value: btoa('a') } } });
    await post('election/proclaim', { leader, value: btoa('b') });
    expect((await observed.next()).value).toMatchObject({ result: { kv: { value: btoa('b') } } });
    await observed.return(undefined);
    await post('election/resign', { leader });
    expect(await post('election/leader', { name })).toMatchObject({ message: 'election: no leader' });
  });

  test('gets an empty list of roles', async () => {
    expect(await post('auth/role/list', {})).toEqual({ header: expect.any(Object) });
  });

  test('learns that authentication is off', async () => {
    expect(await post('auth/authenticate', { name: 'app', password: 'example' })).toMatchObject({
      code: 9,
      error: 'etcdserver: authentication is not enabled',
    });
  });

  test('hashes a past revision, and saves a snapshot with its checksum', async () => {
    const { hash, header } = await post('maintenance/hashkv');
    await post('kv/put', { key: btoa('k') });
    expect((await post('maintenance/hashkv')).hash).not.toBe(hash);
    expect((await post('maintenance/hashkv', { revision: header!.revision })).hash).toBe(hash);
    const parts: Buffer[] = [];
    for await (const { result } of curl('maintenance/snapshot'))
      parts.push(Buffer.from((result as { blob: string }).blob, 'base64'));
    const file = Buffer.concat(parts);
    expect(file.subarray(-32)).toEqual(createHash('sha256').update(file.subarray(0, -32)).digest());
  });
});
