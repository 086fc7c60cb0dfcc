import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, expect, test } from '@jest/globals';
import { cleanup } from '@synod/rpc/testing';
import { Servers } from '../test/servers.js';

const opened = cleanup(afterEach);
const built = (path: string) => JSON.stringify(fileURLToPath(new URL(`../../../packages/${path}`, import.meta.url)));

/** Starts a server after a shell command, and returns it with a function that writes and returns the HTTP status. */
async function startAfter(servers: Servers, command: string) {
  const server = servers.spawnAfter(command, 'S1', '--client', servers.endpointOf('S1'));
  await server.logged('client-port-open');
  const put = (key: string, value = '') => {
    const body = JSON.stringify({ key: btoa(key), value: btoa(value) });
    return fetch(`http://${servers.endpointOf('S1')}/v3/kv/put`, { method: 'POST', body }).then(
      (response) => response.status,
      () => undefined,
    );
  };
  return { server, put };
}

test('an error in serving a request ends only that request, but a broken invariant ends the server', async () => {
  const servers = opened(await Servers.make(1));
  const faults = join(servers.directory, 'faults.mjs');
  // No entry point exports `KvNode`, so it comes from the file into which the build has joined it.
  await writeFile(
    faults,
    `import { invariant } from ${built('kernel/dist/index.js')};
     import { KvNode } from ${built('kv/dist/chunks/start-node.js')};
     const { call } = KvNode.prototype;
     KvNode.prototype.call = function (method, request, options) {
       if (String(request.key) === 'bug') throw new TypeError('a bug');
       invariant(String(request.key) !== 'broken', 'the store is whole');
       return call.call(this, method, request, options);
     };`,
  );
  const { server, put } = await startAfter(servers, `export NODE_OPTIONS='--import ${faults}'`);
  expect(await put('bug')).toBe(500);
  expect((await server.logged('request-failed')).msg).toContain('TypeError: a bug');
  expect(await put('fine')).toBe(200);
  expect(await put('broken')).not.toBe(200);
  expect(await server.exit).toEqual({ code: 1, signal: null });
  expect(server.stderr).toContain('invariant broken: the store is whole');
});

test("a client's write that the disk refuses ends the server", async () => {
  const { server, put } = await startAfter(opened(await Servers.make(1)), 'ulimit -f 600');
  expect(await put('small')).toBe(200);
  expect(await put('large', 'x'.repeat(1 << 20))).not.toBe(200);
  expect(await server.exit).toEqual({ code: 3, signal: null });
  expect(server.log.at(-1)).toMatchObject({ kind: 'fatal', code: 'storage_failed' });
});
