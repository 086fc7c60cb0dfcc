// The shutdown recipe of docs/guides/shutting-down.md, in the examples that use it.
import { once } from 'node:events';
import { mkdtempSync, rmSync, watch } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { until } from '@synod/kernel/testing';
import { Subprocess } from '@synod/server/internal/subprocess';
import { loopback } from '../network/places.mjs';
import { Service } from './service.mjs';

const processes = [];
let directory;
let place;

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'synod-shutdown-'));
  place = await loopback.make();
});

afterEach(async () => {
  await Promise.all(processes.splice(0).map((each) => each.kill()));
  rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
});

function launch(settings) {
  const service = new Service(join(directory, 'data'), place, settings);
  processes.push(service.process);
  return service;
}

/** The settings of an instance that discovers only itself. */
const loneInstance = () => ({ ADDRESS: place.address, DISCOVER: place.address });

/** Sends the headers of a write of four bytes, and resolves to the socket once the service waits for the body. */
async function beginWrite(service) {
  const headers = ['PUT /notes/a HTTP/1.1', 'Host: service', 'Content-Length: 4', 'Expect: 100-continue'];
  const socket = await service.connect(`${headers.join('\r\n')}\r\n\r\n`);
  await once(socket, 'data');
  return socket;
}

async function refusesConnections(service) {
  try {
    await service.connect('');
    return false;
  } catch {
    return true;
  }
}

describe.each(['SIGTERM', 'SIGINT'])('on %s', (signal) => {
  test('the service exits with 0 although clients keep their connections open', async () => {
    const service = launch();
    await service.ready();
    await service.holdConnections();
    await service.stop(signal);
  });

  test('the service completes a write in flight, even if the signal is repeated', async () => {
    const service = launch();
    await service.ready();
    const socket = await beginWrite(service);
    const answer = [];
    socket.on('data', (text) => answer.push(text));

    service.process.child.kill(signal);
    await until(() => refusesConnections(service));
    const stopped = service.stop(signal);
    socket.write('milk');
    await Promise.all([stopped, once(socket, 'close')]);

    expect(answer.join('')).toMatch(/saved$/);
    expect(await launch().notes()).toEqual([{ key: '/notes/a', value: 'milk' }]);
  });

  test('a service that is still opening its store exits with 0', async () => {
    const watcher = watch(directory);
    const service = launch(loneInstance());
    await service.process.whileRunning(once(watcher, 'change')).finally(() => watcher.close());
    await service.stop(signal);
  });

  test.each(['cron', 'live-config'])('the example %s exits with 0', async (name) => {
    const file = fileURLToPath(new URL(`../../examples/kv/${name}.mjs`, import.meta.url));
    const env = { KV: JSON.stringify({ dataDirectory: directory }) };
    const example = new Subprocess(process.execPath, [file], { env, stdio: ['ignore', 'pipe', 'pipe'] });
    processes.push(example);
    await example.whileRunning(once(example.child.stdout, 'data'));
    expect(await example.kill(signal)).toEqual({ code: 0, signal: null });
  });
});

test('the service gives up on a request whose body never comes, and exits with 0', async () => {
  const service = launch();
  await service.ready();
  await beginWrite(service);
  await service.stop();
});

test('a service that waits for its cluster exits with 0', async () => {
  const service = launch(loneInstance());
  await service.says(/^not ready/);
  await service.stop();
});

test('a service refuses its store under another name in CLUSTER, and starts again under the old one', async () => {
  const launchAs = (CLUSTER) => launch({ ...loneInstance(), VOTERS: '1', CLUSTER });
  const first = launchAs('staging');
  await first.ready();
  await first.stop();
  expect(await launchAs('production').process.ended).toContain('staging');
  await launchAs('staging').ready();
});
